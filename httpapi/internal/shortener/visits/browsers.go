package visits

import (
	"strings"

	"github.com/mileusna/useragent"
)

// webView is the name of a browser inside an unknown app.
const webView = "Web view"

// apps have a browser inside. The parser knows a few more.
var apps = []struct{ mark, name string }{
	{"LinkedInApp", "LinkedIn App"}, {"Snapchat", "Snapchat App"}, {"Pinterest", "Pinterest App"}, {"Twitter", "X App"},
	{"MicroMessenger", "WeChat App"}, {" Line/", "LINE App"}, {"KAKAOTALK", "KakaoTalk App"}, {"Viber", "Viber App"},
	{"Telegram", "Telegram App"}, {"musical_ly", useragent.TiktokApp}, {" GSA/", "Google App"},
}

// browserOf returns the family of a browser. If the parser knows none, it takes any word of the
// header, which for a web view is the name of the device.
func browserOf(header string, parsed useragent.UserAgent) string {
	for _, app := range apps {
		if strings.Contains(header, app.mark) {
			return app.name
		}
	}

	platform, _, _ := strings.Cut(header, ")")
	switch name := parsed.Name; {
	case name == useragent.Chrome && strings.HasSuffix(platform, "; wv"),
		strings.Contains(header, " AppleWebKit/") &&
			strings.Contains(platform, "(") &&
			(name == header || strings.Contains(platform, name)) &&
			name != useragent.BlackBerry:
		return webView
	default:
		return strings.ToValidUTF8(name, "") // the log accepts only valid UTF-8
	}
}
