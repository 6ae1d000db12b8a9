package rules

import (
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/text/language"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

const (
	maxLanguage       = 35  // bytes of a tag
	maxAcceptLanguage = 512 // bytes that are read of the header
)

// locale is what a language tag means, whatever its spelling: "iw" and "he" are the same locale.
type locale struct {
	base     string          // "" if the tag is invalid
	script   language.Script // the usual one if the tag names none, as Traditional Chinese for zh-TW
	region   language.Region // the usual one if the tag names none
	variants []language.Variant

	hasScript, hasRegion, hasExtensions bool // whether the tag names them
}

func parseLocale(text string) (l locale) {
	if len(text) > maxLanguage {
		return l
	}

	tag, _ := language.Default.Parse(text)              // after an error, it has the valid subtags
	if base, _, _ := tag.Raw(); base.String() != "nb" { // which would become "no", and so include Nynorsk
		tag, _ = language.Macro.Canonicalize(tag)
	}

	base, script, region := tag.Raw()
	if base == (language.Base{}) {
		return l
	}

	l = locale{
		base:          base.String(),
		variants:      tag.Variants(),
		hasScript:     script != language.Script{},
		hasRegion:     region != language.Region{},
		hasExtensions: len(tag.Extensions()) > 0,
	}

	l.script, _ = tag.Script()
	l.region, _ = tag.Region()
	if l.base == "zh" && !l.hasScript && l.region.String() == "MY" { // the library's data is older than this correction
		l.script = language.MustParseScript("Hans")
	}
	return l
}

// alsoIncludes lists the languages that a language includes besides itself. Browsers send "no"
// for Bokmål.
var alsoIncludes = map[string][]string{"no": {"nb", "nn"}, "nb": {"no"}, "zh": {"yue"}}

func includesBase(base, other string) bool {
	return base != "" && base == other || slices.Contains(alsoIncludes[base], other)
}

// includes reports whether a visitor's locale has everything that the tag of a rule names.
func (l locale) includes(v locale) bool {
	switch {
	case !includesBase(l.base, v.base) || l.hasExtensions:
		return false
	case (l.hasScript || l.hasRegion && l.base == "zh") && l.script != v.script: // people write zh-TW for the script
		return false
	case l.hasRegion && !((v.hasRegion || v.hasScript) && l.region.Contains(v.region)): // zh-Hant implies Taiwan, but pt no country
		return false
	}
	return !slices.ContainsFunc(l.variants, func(variant language.Variant) bool {
		return !slices.Contains(v.variants, variant)
	})
}

// localeCache has the parsed tags of rules, of which a link can have hundreds. Visitors cannot
// add to it.
type localeCache struct {
	mu    sync.RWMutex
	known map[string]locale
}

const maxLocales = 4096

var ruleLocales localeCache

func (c *localeCache) of(tag string) locale {
	c.mu.RLock()
	l, ok := c.known[tag]
	c.mu.RUnlock()
	if ok {
		return l
	}

	l = parseLocale(tag)
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.known == nil || len(c.known) >= maxLocales {
		c.known = map[string]locale{}
	}

	c.known[strings.Clone(tag)] = l
	return l
}

// preference is the first choice of a visitor.
type preference struct {
	text string
	locale
}

// prefers reports whether a rule's tag includes the visitor's language: by its spelling, as
// "de" does "de-AT", or by its meaning.
func (p *preference) prefers(tag string) bool {
	n := len(tag)
	return (len(p.text) == n || len(p.text) > n && p.text[n] == '-') && strings.EqualFold(p.text[:n], tag) ||
		p.base != "" && ruleLocales.of(tag).includes(p.locale)
}

// firstChoice returns the visitor's preferred language, given the lines of an Accept-Language header. That is the
// language with the highest weight, or the first of them in a tie. The other languages are ignored, because many
// browsers add English to every list.
func firstChoice(lines []string) preference {
	choice, best, left := "", 0.0, maxAcceptLanguage
	for _, line := range lines {
		if left <= 0 {
			break
		}

		whole := len(line)
		if whole > left { // half an item would have another language or weight
			line = line[:max(strings.LastIndexByte(line[:left], ','), 0)]
		}

		left -= whole + 1
		for item := range strings.SplitSeq(line, ",") {
			tag, parameter, weighted := strings.Cut(item, ";")
			weight := 1.0
			if weighted {
				_, number, _ := strings.Cut(parameter, "=")
				weight, _ = strconv.ParseFloat(strings.TrimSpace(number), 64) // 0 if invalid
			}

			tag = strings.TrimSpace(tag)
			if weight > best && weight <= 1 && tag != "" && tag != "*" {
				choice, best = tag, weight
			}
			if best == 1 {
				left = 0
				break
			}
		}
	}

	choice = strings.ReplaceAll(choice, "_", "-")
	return preference{choice, parseLocale(choice)}
}

// languageTag checks the syntax of a tag, and returns its usual spelling.
func languageTag(text string) (string, error) {
	if len(text) <= maxLanguage {
		tag, err := language.Raw.Parse(text)
		// Three letters after the language are another language, so en-USA would become Usarufa.
		first, _, _ := strings.Cut(strings.ReplaceAll(text, "_", "-"), "-")
		if named, meant := parseLocale(first).base, parseLocale(text).base; err == nil &&
			!tag.IsRoot() &&
			(named == "" || includesBase(named, meant)) {
			return tag.String(), nil
		}
	}
	return "", problem.Invalidf("language %.40q: want a code such as de or pt-BR", text).About("languages")
}

// CheckLanguages returns an error if one of a link's redirect rules names a language that could never match a visitor.
//
// Earlier releases accepted such languages, so a link may already have one. CheckLanguages lets the link keep it,
// because otherwise nobody could edit the link's other rules. The callback "stored" returns the link's current rules
// for that purpose. The callback may be nil, and is called only if such a language is found.
func CheckLanguages(list []*pb.Rule, stored func() ([]*pb.Rule, error)) error {
	if stored != nil {
		stored = sync.OnceValues(stored)
	}

	for i, rule := range list {
		for _, tag := range rule.Languages {
			why := whyNever(tag)
			if why == "" {
				continue
			}

			if stored != nil {
				old, err := stored()
				if err != nil {
					return err
				}
				if slices.ContainsFunc(old, func(r *pb.Rule) bool { return slices.Contains(r.Languages, tag) }) {
					continue
				}
			}

			p := problem.Invalidf("rule %d: language %q: it would never match, because %s; want a code such as de, pt-BR or zh-Hant", i+1, tag, why)
			p.Rule = i + 1
			return p.About("languages")
		}
	}

	return nil
}

// whyNever returns why no browser sends a tag, or "".
func whyNever(text string) string {
	l := parseLocale(text)
	switch {
	case l.base == "" ||
		slices.Contains([]string{"mis", "mul", "zxx"}, l.base) ||
		len(l.base) == 3 && "qaa" <= l.base && l.base <= "qtz":
		return "it names no language"
	case l.hasExtensions:
		return "browsers send no extensions"
	case l.hasRegion && !l.region.IsCountry() && !l.region.IsGroup():
		return l.region.String() + " is no country"
	case l.hasScript && (l.script.IsPrivateUse() || strings.HasPrefix(l.script.String(), "Z")):
		return l.script.String() + " is no script"
	}

	return ""
}
