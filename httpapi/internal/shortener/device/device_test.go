package device

import (
	"strings"
	"testing"
)

func TestOf(t *testing.T) {
	const (
		webKit = " AppleWebKit/605.1.15 (KHTML, like Gecko) "
		blink  = " AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36"
		mac    = "Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7)"
		x11    = "Mozilla/5.0 (X11; Linux x86_64)"
		nt     = "Mozilla/5.0 (Windows NT 10.0; Win64; x64)"
	)
	for want, agents := range map[Device][]string{
		iOS: {
			"Mozilla/5.0 (iPod touch; CPU iPhone OS 15_7 like Mac OS X)" + webKit + "Mobile/15E148",
			"Mozilla/5.0 (iPad; CPU OS 18_1 like Mac OS X)" + webKit + "Outlook-iOS-Android/1.0",
			"Mozilla/5.0 (iPhone15,2; U; CPU OS 18_1 like Mac OS X)", "Shop/4.1 (com.example.shop; build:7; iOS 18.1.0) Alamofire/5.9.1",
			"Shop/41 CFNetwork/1568.200.51 Darwin/24.1.0", "Shop/4.1 iPadOS/18.1", "ShopiOS/4.1",
			"Mozilla/5.0 (iPhone; CPU iPhone OS 18_1 like Mac OS X)" + webKit + "Mobile/15E148 PlayStation App/25.1",
			mac + webKit + "CriOS/140 Version/11.1.1 Safari/605.1.15", mac + webKit + "EdgiOS/140", mac + webKit + "Mobile/15E148",
		},
		android: {
			"Mozilla/5.0 (Linux; Android 10; K)" + blink, "Mozilla/5.0 (Android 15; Mobile; rv:140.0) Gecko/140.0 Firefox/140.0",
			"Mozilla/5.0 (Linux; Android 12; HarmonyOS; NOH-AN00)" + blink, "Dalvik/2.1.0", "Shop/4.1 android/35 okhttp/4.12.0", x11 + blink + " SamsungBrowser/28.0",
			"Mozilla/5.0 (Linux; Android 8.1.0; BlackBerry KEY2)" + blink, "com.nintendo.znca/2.10.0 (Android/14)", "TwitterAndroid/10.1.0",
		},
		windows:                   {nt + blink, nt + blink + " SamsungBrowser/29.0", "Microsoft Office/16.0 (Windows NT 10.0; Microsoft Outlook 16.0)"},
		macOS:                     {mac + webKit + "Version/18.1 Safari/605.1.15", "Shop/41 CFNetwork/1568.200.51 Darwin/24.1.0 (x86_64)", "Shop/4.1 (macOS 15.1)", "Shop/4.1 (Mac OS/15.1)"},
		linux:                     {x11 + blink, "Mozilla/5.0 (X11; Ubuntu; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0"},
		chromeOS:                  {"Mozilla/5.0 (X11; CrOS x86_64 14541.0.0)" + blink, "Mozilla/5.0 (X11; CrOS armv8l 14541.0.0)" + blink},
		harmony:                   {"Mozilla/5.0 (Phone; OpenHarmony 5.0; Android 10)" + blink},
		{"Harmony", Desktop}:      {"Mozilla/5.0 (PC; OpenHarmony 5.0)" + blink},
		{"Tizen", Other}:          {"Mozilla/5.0 (SMART-TV; Linux; Tizen 8.0)" + blink + " SamsungBrowser/7.0"},
		{"webOS", Other}:          {"Mozilla/5.0 (Web0S; Linux/SmartTV)" + blink},
		{"Xbox", Other}:           {"Mozilla/5.0 (Windows NT 10.0; Win64; x64; Xbox; Xbox One)" + blink},
		{"Windows Phone", Mobile}: {"Mozilla/5.0 (Mobile; Windows Phone 8.1; Android 4.0; IEMobile/11.0) like iPhone OS 7_0_3"},
		{}:                        {"", "curl/8.9.1", "Microsoft Studios Radios/1", strings.Repeat("x", maxHeader) + " iPhone", "\xff\x00"},
	} {
		for _, agent := range agents {
			if got := Of(agent); got != want {
				t.Errorf("%s: got %v, want %v", agent, got, want)
			}
		}
	}
	if n := testing.AllocsPerRun(10, func() { Of(nt + blink) }); n > 0 {
		t.Errorf("%v allocations, want 0", n)
	}
}
