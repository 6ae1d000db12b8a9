// Package device finds the operating system in a User-Agent header. Redirect rules and visit statistics both use this
// package, so they classify a visitor in the same way.
//
// The package looks for single words instead of parsing the header, because apps follow no common format. For example,
// "(iPhone; CPU iPhone OS 18_1", "iPhone14,2", "iOS/18.1" and "com.example.ios" all name the same system.
package device

import "strings"

// Class is the kind of a device.
type Class int

// The classes. Other is for televisions, consoles and unknown devices.
const (
	Other Class = iota
	Mobile
	Desktop
)

// Device is what a User-Agent says about its device. The zero value is an unknown one.
type Device struct {
	System string // as statistics show it; in lower case, as rules name it
	Class  Class
}

var (
	android  = Device{"Android", Mobile}
	iOS      = Device{"iOS", Mobile}
	harmony  = Device{"Harmony", Mobile}
	windows  = Device{"Windows", Desktop}
	macOS    = Device{"macOS", Desktop}
	linux    = Device{"Linux", Desktop}
	chromeOS = Device{"ChromeOS", Desktop}
)

// clue is what a word suggests. The lowest rank wins, and among equal ranks the first word.
type clue struct {
	Device
	rank int
}

var clues = func() map[string]clue {
	all := map[string]clue{}
	for rank, devices := range []map[Device]string{
		// These also name the system that they imitate or are built on.
		{harmony: "openharmony", {"KaiOS", Mobile}: "kaios", {"Windows Phone", Mobile}: "iemobile"},
		{android: "android", iOS: "iphone ipad ipod ipodtouch iphoneos ipados"},
		// Phones and their apps have these names too. The devices themselves may name Windows
		// or Linux.
		{
			{"BlackBerry", Mobile}: "blackberry",
			{"Tizen", Other}:       "tizen",
			{"webOS", Other}:       "webos web0s",
			{"tvOS", Other}:        "appletv tvos",
			{"Xbox", Other}:        "xbox",
			{"PlayStation", Other}: "playstation",
			{"Nintendo", Other}:    "nintendo",
		},
		{windows: "windows", chromeOS: "cros"},
		// Browsers for iOS that ask for desktop pages call the device a Macintosh.
		{iOS: "crios edgios fxios opios fbios"},
		{macOS: "macintosh macos osx"},
		// Browsers for Android that ask for desktop pages call the system Linux.
		{android: "adr dalvik omdroid samsungbrowser miuibrowser huaweibrowser heytapbrowser vivobrowser edga silk", iOS: "ios"},
		{
			macOS:                "mac",
			linux:                "linux ubuntu",
			{"FreeBSD", Desktop}: "freebsd",
			{"OpenBSD", Desktop}: "openbsd",
			{"NetBSD", Desktop}:  "netbsd",
		},
		// Apple's HTTP library names no system. Apps for iOS far outnumber those for macOS.
		{iOS: "cfnetwork"},
		{macOS: "darwin"},
	} {
		for device, words := range devices {
			for word := range strings.FieldsSeq(words) {
				all[word] = clue{device, rank}
			}
		}
	}

	return all
}()

const (
	maxHeader = 512 // bytes that are read
	maxWord   = 16
)

// Of returns the device of a User-Agent. It does not allocate.
func Of(userAgent string) Device {
	userAgent = userAgent[:min(len(userAgent), maxHeader)]
	word, best := firstClue(userAgent)
	has := func(text string) bool { return strings.Contains(userAgent, text) }
	switch {
	case best == macOS && (has(" Mobile/") || has(" GSA/")): // an app on an iPad that asks for desktop pages
		return iOS
	case strings.EqualFold(word, "cfnetwork") && (has("x86_64") || has("(arm64)") || has("i386")): // only macOS adds the processor
		return macOS
	case best == harmony && has("(PC;"):
		return Device{harmony.System, Desktop}
	case word == "" && has("Android/"): // the end of an app's name
		return android
	case word == "" && has("iOS/"):
		return iOS
	}

	return best
}

// firstClue returns the word with the best clue.
func firstClue(text string) (word string, device Device) {
	var best clue
	var lower [maxWord]byte
	for start, end := 0, 0; start < len(text); start = end + 1 {
		for end = start; end < len(text) && inWord(text, end); end++ {
			lower[(end-start)%maxWord] = text[end] | 0x20
		}
		if end-start > maxWord {
			continue
		}
		if c, ok := clues[string(lower[:end-start])]; ok && (word == "" || c.rank < best.rank) {
			word, best = text[start:end], c
		}
	}

	return word, best.Device
}

// inWord accepts letters, and the zero with which LG spells Web0S.
func inWord(text string, at int) bool {
	c := text[at] | 0x20
	return 'a' <= c && c <= 'z' || strings.HasPrefix(text[at:], "0S")
}
