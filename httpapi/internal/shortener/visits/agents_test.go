package visits

import (
	"fmt"
	"testing"

	"golang.org/x/time/rate"
)

const (
	firefox   = "Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0"
	googlebot = "Mozilla/5.0 (compatible; Googlebot/2.1; +http://www.google.com/bot.html)"
	chat      = "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_11_1) AppleWebKit/601.2.4 (KHTML, like Gecko) Version/9.0.1 Safari/601.2.4 " +
		"facebookexternalhit/1.1 Facebot Twitterbot/1.0"
)

func TestAgents(t *testing.T) {
	const chrome = "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/131.0.0.0 Safari/537.36"
	for _, c := range []struct {
		header         string
		bot, uninvited bool
	}{
		{firefox, false, false}, {chrome, false, false}, {chrome + " Edg/131.0.0.0", false, false},
		{"Mozilla/5.0 (Linux; Android 13; CUBOT X70) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/131.0.0.0 Mobile Safari/537.36", false, false},
		{chat, true, true}, {googlebot, true, true}, {chrome + " bingbot/2.0", true, true},
		{"Mozilla/5.0 (Windows NT 6.1; WOW64) SkypeUriPreview Preview/0.5 skype-url-preview@microsoft.com", true, true},
		{"WhatsApp/2.23.20.0", true, true}, {"TelegramBot (like TwitterBot)", true, true}, {"Slackbot-LinkExpanding 1.0 (+https://api.slack.com/robots)", true, true},
		{"FastmailUA/1.0", true, true},
		{"Mozilla/5.0 (X11; Ubuntu; Linux i686; rv:24.0) Gecko/20100101 Firefox/24.0", true, true},
		{"Mozilla/5.0 (X11; Ubuntu; Linux i686; rv:124.0) Gecko/20100101 Firefox/124.0", false, false},
		{"kube-probe/1.31", true, true}, {"ELB-HealthChecker/2.0", true, true}, {"LinkedInBot/1.0 (compatible; Mozilla/5.0; Apache-HttpClient +http://www.linkedin.com)", true, true},
		{"Mozilla/5.0 (compatible; Bluesky Cardyb/1.1; +mailto:support@bsky.app)", true, true}, {"Mozilla/4.0 (compatible; ms-office; MSOffice 16)", true, true},
		{"python-requests/2.32.3 (ExampleBot/1.0)", true, true}, {"okhttp/4.12.0 Twitterbot/1.0", true, true},
		{"Mozilla/5.0 (compatible; MSIE 10.0; Windows NT 6.1; Trident/6.0)", false, false},
		// Somebody runs these to follow the link.
		{"curl/8.9.1", true, false}, {"Wget/1.21.3", true, false}, {"python-requests/2.32.3", true, false}, {"Go-http-client/1.1", true, false}, {"", true, false},
		{"Lynx/2.9.0 libwww-FM/2.14", true, false}, {"RestSharp/110.2.0.0", true, false}, {"PycURL/7.45.3 libcurl/8.9.1", true, false},
		{"Java/17.0.1", true, false}, {"node-fetch/1.0 (+https://github.com/bitinn/node-fetch)", true, false}, {"got (https://github.com/sindresorhus/got)", true, false},
		{"Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) HeadlessChrome/131.0.0.0 Safari/537.36", true, false},
		{"Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) HeadlessChrome/131.0.0.0 Safari/537.36 Googlebot/2.1", true, true},
	} {
		if got := new(agents).of(c.header, true); got.bot != c.bot || got.uninvited != c.uninvited {
			t.Errorf("%s: got %+v, want bot = %v and uninvited = %v",
				c.header, got, c.bot, c.uninvited)
		}
	}
}

func TestSystemsOfPeople(t *testing.T) {
	const blink = " AppleWebKit/537.36 (KHTML, like Gecko) SamsungBrowser/29.0 Chrome/136.0.0.0 Safari/537.36"
	for header, want := range map[string]string{
		"Mozilla/5.0 (iPod touch; CPU iPhone OS 15_7 like Mac OS X) AppleWebKit/605.1.15 (KHTML, like Gecko) Mobile/15E148": "iOS",
		"Shop/4.1 (com.example.shop; build:7; iOS 18.1.0)":                                                                  "iOS",
		"Mozilla/5.0 (Windows NT 10.0; Win64; x64)" + blink:                                                                 "Windows",
		"Mozilla/5.0 (X11; CrOS armv8l 14541.0.0)" + blink:                                                                  "ChromeOS",
	} {
		if got := new(agents).of(header, true); got.bot || got.system != want {
			t.Errorf("%s: got %+v, want bot = false and system = %q", header, got, want)
		}
	}
	if got := new(agents).of("deploy/1.0 linux-amd64", true); !got.bot {
		t.Errorf("got %+v, want bot = true", got)
	}
}

// A flood of new User-Agents skips the slow list of crawlers, except where a visit could be used up.
func TestSearchesAreLimited(t *testing.T) {
	a := agents{searches: rate.NewLimiter(0, 1)}
	for i := range 3 {
		if got := a.of(fmt.Sprint(firefox, i), false); got.bot || got.browser != "Firefox" || len(a.known) != 1 {
			t.Errorf(`%+v after %d searches; want got.bot = false, got.browser = "Firefox" and len(a.known) = 1`,
				got, len(a.known))
		}
	}
	a.of(chat, false)
	if !a.of(googlebot, false).bot || !a.of(chat, true).uninvited {
		t.Error("a bot was not recognized")
	}
}

func TestPreviewsOfChats(t *testing.T) {
	const android = "Mozilla/5.0 (Linux; Android 14; Pixel 8 Build/UQ1A; wv) AppleWebKit/537.36 (KHTML, like Gecko) Version/4.0 Chrome/131.0.0.0 Mobile Safari/537.36"
	for header, want := range map[string]bool{
		"Viber": true, "Tumblr/15.2": true, "meta-externalfetcher/1.1": true, "Valve/Steam HTTP Client 1.0 (SteamChatURLLookup)": true,
		"Mozilla/5.0 AppleWebKit/537.36 (KHTML, like Gecko; compatible; Bluesky Cardyb/1.1) Chrome/131.0.0.0 Safari/537.36": true,
		"http.rb/5.2.0 (Mastodon/4.3.1; +https://social.example/)":                                                          true,
		"Java/17.0.1 Pingdom": true, "curl/8.9.1 Nagios": true, // the list knows what these are used for
		android + " Viber/24.0": false, "Apache-HttpClient/4.5.14 (Java/17.0.1)": false, "Python/3.12 aiohttp/3.10.5": false,
		"GuzzleHttp/6.5.5 curl/7.74.0 PHP/8.1.2": false, "rest-client/2.1.0 (linux x86_64) ruby/3.2.2p53": false, "Symfony HttpClient/Curl": false,
		"Faraday v2.9.0": false, "Dart/3.5 (dart:io)": false, "go-resty/2.16.2 (https://github.com/go-resty/resty)": false,
		"Symfony HttpClient (Curl)": false, "libcurl/8.5.0 r-curl/5.2.1 httr/1.4.7": false, "Wget2/2.1": false, "http.rb/5.2.0": false,
		"ReactorNetty/1.1.20": false, "Jersey/3.1 (HttpUrlConnection 17)": false, "Typhoeus - https://github.com/typhoeus/typhoeus": false,
		"Python-urllib/3.12 (+https://corpus.example/about)": true,
	} {
		if got := new(agents).of(header, true); got.uninvited != want {
			t.Errorf("%s: got %+v, want uninvited = %v", header, got, want)
		}
	}
}

func TestNamesOfWebViews(t *testing.T) {
	const (
		webKit  = " AppleWebKit/605.1.15 (KHTML, like Gecko)"
		iPhone  = "Mozilla/5.0 (iPhone; CPU iPhone OS 17_5 like Mac OS X)" + webKit
		android = "Mozilla/5.0 (Linux; Android 14; Pixel 8 Build/UQ1A; wv) AppleWebKit/537.36 (KHTML, like Gecko) Version/4.0 Chrome/131.0.0.0 Mobile Safari/537.36"
	)
	for header, want := range map[string]string{
		iPhone + " Mobile/15E148": webView, android: webView,
		"Mozilla/5.0 (iPad; CPU OS 17_5 like Mac OS X)" + webKit + " Mobile/15E148": webView,
		"Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7)" + webKit:                  webView,
		iPhone + " Mobile/15E148 [LinkedInApp]/9.30":                                "LinkedIn App",
		iPhone + " Mobile/15E148 Instagram 340.0.0.22.93":                           "Instagram App",
		android + " [FB_IAB/FB4A;FBAV/470.0.0.61.82;]":                              "Facebook App",
		iPhone + " Version/17.5 Mobile/15E148 Safari/604.1":                         "Safari",
	} {
		if got := new(agents).of(header, true); got.bot || got.browser != want {
			t.Errorf("%s: got %+v, want bot = false and browser = %q", header, got, want)
		}
	}
}
