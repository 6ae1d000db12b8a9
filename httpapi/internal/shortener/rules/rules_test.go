package rules

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

func withLanguage(tag string) []*pb.Rule { return []*pb.Rule{{Languages: []string{tag}}} }

func accepting(lines ...string) *http.Request {
	return &http.Request{Header: http.Header{"Accept-Language": lines}}
}

func TestLanguagesMatchByMeaning(t *testing.T) {
	for _, c := range [][3]string{ // a tag, visitors who meet it, and others
		{"zh-Hant", "zh-TW zh-HK zh-mo zh-Hant-CN zh-Hant-MY zh_TW", "zh zh-CN zh-MY zh-Hans-TW ja"},
		{"zh-Hans", "zh zh-CN zh-SG zh-Hans-HK cmn", "zh-TW zh-Hant"},
		{"zh-TW", "zh-Hant-TW zh-Hant", "zh zh-HK zh-Hant-HK zh-Hans-TW"},
		{"zh-CN", "zh-Hans-CN zh-Hans", "zh zh-SG"},
		{"zh", "zh-TW yue-HK", "za"},
		{"no", "nb-NO nn nb no-NO", "da"},
		{"nb", "no nb-NO", "nn nn-NO"},
		{"nn", "nn-NO", "no nb"},
		{"he", "iw iw-IL", "yi"}, {"iw", "he-IL", "ar"}, {"id", "in-ID", "ms"}, {"tl", "fil-PH", "en-PH"}, {"fil", "tl", "es"},
		{"sr-Latn", "sr-Latn-RS sr-ME sh", "sr sr-RS hr"},
		{"sr-RS", "sr-Latn-RS", "sr-BA"},
		{"es-419", "es-MX es-AR es-419", "es es-ES pt-BR"},
		{"es-MX", "es-mx", "es-419"},
		{"pt-BR", "pt-Latn-BR", "pt pt-PT"},
		{"en-UK", "en-GB", "en en-US"},
		{"en", "en-US-POSIX en-u-ca-gregory", "und * x-en enm"},
		{"deu", "de-AT", "gsw"}, {"ger", "de", "nl"},
		{"ca-valencia", "ca-ES-valencia", "ca ca-ES"},
	} {
		rules := withLanguage(c[0])
		if err := errors.Join(Normalize(rules[0]), CheckLanguages(rules, nil)); err != nil {
			t.Error(err)
		}
		for want, visitors := range map[bool]string{true: c[1], false: c[2]} {
			for visitor := range strings.FieldsSeq(visitors) {
				if got := First(rules, accepting(visitor+",en;q=0"), 0, nil) != nil; got != want {
					t.Errorf("%s includes %s: got %t, want %t", c[0], visitor, got, want)
				}
			}
		}
	}
}

func TestLanguagesThatNeverMatch(t *testing.T) {
	for tag := range strings.FieldsSeq("jp en-EN en-USA zh-CHS de-AUT und und-DE x-shop mul zxx qaa en-XX en-ZZ de-Zzzz de-u-co-phonebk en-x-shop") {
		rules := withLanguage(tag)
		if Normalize(rules[0]) == nil && CheckLanguages(rules, nil) == nil {
			t.Errorf("%s is accepted as %s", tag, rules[0].Languages)
		}
	}
	for tag := range strings.FieldsSeq("gsw haw ckb ast kok ceb hmn sq-XK en-001 eo la zh-yue") {
		rules := withLanguage(tag)
		if err := errors.Join(Normalize(rules[0]), CheckLanguages(rules, nil)); err != nil {
			t.Error(err)
		}
	}
	for _, tag := range []string{"en-x-shop", "x-shop", "usa", "und-DE"} {
		stored := withLanguage(tag)
		read := func() ([]*pb.Rule, error) { return stored, nil }
		if Normalize(stored[0]) != nil ||
			CheckLanguages(withLanguage(tag), read) != nil ||
			CheckLanguages(withLanguage("mul"), read) == nil {
			t.Errorf("%s: a link must keep the tags that it has, and get no others", tag)
		}
		if First(stored, accepting(tag), 0, nil) == nil || First(stored, accepting("en"), 0, nil) != nil {
			t.Errorf("%s must match only its own spelling", tag)
		}
	}
}

func TestLongAcceptLanguage(t *testing.T) {
	rules, filler := withLanguage("fr"), strings.Repeat("de;q=0.5,", maxAcceptLanguage/9)
	if First(rules, accepting("de;q=0.5", "fr"), 0, nil) == nil ||
		First(rules, accepting(filler+"     fr;q=0.1"), 0, nil) != nil {
		t.Error("each line counts, but no item that is cut")
	}
	allocations := func(r *http.Request) float64 { return testing.AllocsPerRun(10, func() { First(rules, r, 0, nil) }) }
	if short, long := allocations(accepting("de;q=0.5")), allocations(accepting(slices.Repeat([]string{filler}, 1000)...)); long > short {
		t.Errorf("%v allocations for a long header, %v for a short one", long, short)
	}
}
