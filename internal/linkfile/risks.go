package linkfile

import (
	"regexp"
	"strings"
	"unicode"
)

// risk is a way in which a column that is not imported could change where a link leads or who may follow it.
type risk struct {
	what  string // completes "the column may be"
	field string // for the advice; "": none fits
	// words matches the words of a name, see wordsOf.
	words *regexp.Regexp
	// passes reports whether a value, which is not blank, changes nothing.
	passes func(d *draft, value string) bool
}

var words = regexp.MustCompile

// The risks that code refers to.
var (
	riskPassword = &risk{"a password", fieldPassword,
		words(`passw|pass ?(code|phrase)|\b(pass|pwd?|pin)\b|secret|kennwort|contrase|mot de passe|senha|wachtwoord|hasło|парол|密码|パスワード`), passesUnset}
	riskCount = &risk{"the visits that count towards the limit", fieldVisits,
		words(`click|klick|visit|aufruf|\b(hits?|views?|count(er)?|used|uses|usage)\b`), (*draft).passesCount}
	riskDomain = &risk{"the domain of the link, which needs a name and not an id", fieldDomain, words(`domain|dominio|\bhost ?(name)?\b`), (*draft).passesDomain}
	riskCode   = &risk{"a short code", fieldCode,
		words(`^` + codeWords), (*draft).passesCode}
	riskTarget = &risk{"another target", "", nil, nil}
	riskStatus = &risk{"the status of the link", fieldEnabled, words(`(^|\. )((link|url|moderation|review|approval|publish) ?)?(status|estado|statut|stato)( id)?$`), passesLive}
	riskDate   = &risk{"when the link starts or ends", "", nil, nil}
	// everyday columns are judged by their values, but have no short codes.
	everyday = &risk{words: words(`campaign|kampagne|categor|kategorie|folder|group|channel|medium|source$|team|project|workspace|department|client|customer|\b(type|kind|text|topic|platform|region|color|priority|uuid)\b|\w id$`)}
)

const codeWords = `((` + codeFillers + `) ?)*((alias|slug|code|key|short|hash|half|path|vanity|custom|slashtag|kürzel|kurz)(e?s)? ?)+((` + codeFillers + `|\d+) ?)*$`

const codeFillers = `old|other|additional|extra|further|more|alt|alternate|alternative|second|secondary|previous|former|legacy|secure|back|url|link|id|name`

// risks is ordered: the first match decides. So max_clicks is a limit, mobile_clicks is harmless, and geo.enabled is
// about countries and not a status. Those with passesAll are harmless. A name that matches none is judged by its values.
var risks = []*risk{
	riskPassword,
	{"when the link ends", fieldExpires, words(`expir|\b(ttl|exp|ends?|ending|until|till|deadline|sunset|closes)\b|cut ?off|life ?(time|span)( days| hours| seconds)?$|end ?(date|time|at)|validity|not ?after|time to live|` +
		`(valid|active|available|live|good) ?(to|thr|for|until|till)|(delete|destroy|purge|remove|burn|disable|deactivate) ?(at|on|after|date)|self ?destruct|ablauf|läuft ab|gültig bis|verfall|caduc|vencim|validade|scadenz|过期|有効期限`), passesUnset},
	{"the visits that are left", fieldLimit, words(`remaining|\bleft\b`), func(_ *draft, value string) bool { return isUnset(value) && !isZero(value) }},
	{"a visit limit", fieldLimit, words(`limit|l[ií]mite|quota|threshold|\bmax|\b(cap|once|burn)\b|one ?time|single ?use|allowed ?(click|visit|use)|(click|visit|use)s? ?allowed`), passesUnset},
	{words: words(`(uniq|bot|human|top|last|first|recent|today|daily|week|month|mobile|desktop).*(click|visit|hit|view|access|used)|\b(stats?|statistics?|utm|og|qr|seo|top|bots?)\b|analytic|track|conversion|` +
		`image|picture|photo|logo|icon|avatar|thumb|video|screenshot|preview|qrcode|index|crawl|pixel|webhook|(^|\. )referr?er( url)?$|` +
		`note|comment|descri|remark|memo|notiz|bemerkung|kommentar|beschreibung`), passes: passesAll},
	{"whether the link is disabled", fieldDisabled, words(`disabl|deactivat|inactiv|delet|\bban(ned)?\b|block|paus|suspend|revok|trash|remov|archiv|unsafe|flagged|malicious|phish|spam|abuse|quarantin|` +
		`draft|unpublish|offline|retired|cancel|gesperrt|deaktiv|inaktiv|gelöscht|desactiv|désactiv`), passesUnset},
	riskCount,
	riskDomain,
	{"a target for some devices", "", words(`\b(ios|mac ?os|apple)\b|iphone|ipad|android|mobile|desktop|tablet|device|deep ?link|app ?store|play ?store|gerät`), passesUnset},
	{"a target for some countries or languages", "", words(`\bgeo|countr(y|ies)|language|\b(lang|locales?|land|país|pays)\b`), passesUnset},
	{"when the link starts", fieldStarts, words(`\b(starts?|starting|begins?|since)\b|start ?(date|time|at)|not ?before|schedul|embargo|go ?live|launch ?(date|at|time)|` +
		`(valid|active|available|live) ?(from|after)|(activat|publish)\w* ?(at|on|date|time)|gültig ab|beginn|inicio|début`), (*draft).passesStart},
	{"who may follow the link", "", words(`protect|private|restrict|permission|visibility|encrypt|captcha|(white|black|allow|deny) ?list|\b(auth|login|acl|access|allowed|locked|sso)\b|internal( only)?$|require|geschützt`), passesUnset},
	{"whether the link is active", fieldEnabled, words(`(^|\. )((is|link|url|redirect) ?)*(active|activated|enabled?|published|live|public|approved|valid|online|aktiv|activo|actif|ativo)$`), passesLive},
	riskStatus,
	{"another way to redirect", "", words(`redirect|fallback|split|variant|rotat|targeting|routing|regex|wildcard|pass ?through|forward|\bhas ?rules`), (*draft).passesRedirect},
	riskCode,
	{words: words(`summary|excerpt|\b(notas?|title|titel|self|api|ip|e ?mail|user|author|creator|owner|created|updated|modified|edited)\b|` +
		`^links \. (\w+ \. )?href$`), passes: passesAll},
	everyday,
	{riskCode.what, fieldCode, words(`\. ` + codeWords), riskCode.passes}, // not that of a user or a folder
}

// riskOf returns the risk that a name suggests, or nil.
func (m *mapping) riskOf(name string) *risk {
	found, cached := m.risks[name]
	if cached {
		return found
	}
	text := wordsOf(name)
	for _, r := range risks {
		if r.words.MatchString(text) {
			found = r
			break
		}
	}
	if len(m.risks) < maxTallies && len(name) <= maxPath {
		m.risks[name] = found
	}
	return found
}

// wordsOf returns the words of a name in lower case: meta.maxURLVisits2 becomes "meta . max url visits 2".
func wordsOf(name string) string {
	var text strings.Builder
	runes := []rune(name[max(0, len(name)-maxPath):])
	for i, r := range runes {
		before, after := runes[max(i-1, 0)], runes[min(i+1, len(runes)-1)]
		isPlural := after == 's' && (i+2 >= len(runes) || !unicode.IsLower(runes[i+2])) // URLs
		switch {
		case r == '.':
			text.WriteString(" . ")
			continue
		case !unicode.IsLetter(r) && !unicode.IsDigit(r):
			r = ' '
		case unicode.IsDigit(r) != unicode.IsDigit(before), unicode.IsUpper(r) && (unicode.IsLower(before) || unicode.IsLower(after) && !isPlural):
			text.WriteByte(' ')
		}
		text.WriteRune(unicode.ToLower(r))
	}
	return strings.Replace(strings.Join(strings.Fields(text.String()), " "), "i os", "ios", 1)
}

func passesAll(*draft, string) bool           { return true }
func passesUnset(_ *draft, value string) bool { return isUnset(value) }
func passesLive(_ *draft, value string) bool  { return isLive(value) }
