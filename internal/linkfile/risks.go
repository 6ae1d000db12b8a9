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
		words(`passw|pass ?(code|phrase)|\b(pass|pwd?|psw|pin|heslo)\b|^clave$|secret($|[^a])|(unlock|zugangs) ?code|kennwort|contrase|mot de passe|senha|wachtwoord|hasło|lösenord|passord|adgangskode|salasana|şifre|` +
			`парол|密码|密碼|パスワード|비밀번호`), passesPassword}
	riskCount = &risk{"the visits that count towards the limit", fieldVisits,
		words(`click|klick|visit|aufruf|\b(hits?|views?|count(er)?|used|uses|usage|scans|redemptions|redeemed|downloads)\b`), (*draft).passesCount}
	riskDomain = &risk{"the domain of the link, which needs a name and not an id", fieldDomain, words(`domain|dom[ií]nio|domäne|domein|domena|домен|域名|ドメイン|\bhost ?(name)?\b`), (*draft).passesDomain}
	riskCode   = &risk{"a short code", fieldCode,
		words(`^` + codeWords), (*draft).passesCode}
	riskTarget  = &risk{"another target", "", nil, nil}
	riskStatus  = &risk{"the status of the link", fieldEnabled, words(`(^|\. )((link|url|moderation|review|approval|publish) ?)?(status|estado|statut|stato|durum|статус|状态|状態|상태)( id)?$`), passesLive}
	riskSetting = &risk{"a setting of the link", "", nil, nil}
	riskDate    = &risk{"when the link starts or ends", "", nil, nil}
	// everyday columns are judged by their values, but have no short codes.
	everyday = &risk{words: words(`campaign|kampagne|categor|kategorie|folder|group|channel|medium|source$|team|project|workspace|department|client|customer|\b(type|kind|text|topic|platform|region|color|priority|uuid)\b|\w id$`)}
)

const codeWords = `(((` + codeFillers + `) ?)*((alias|slug|code|key|short|hash|half|path|vanity|custom|slashtag|kürzel|kurz)(e?s)? ?)+((` + codeFillers + `|\d+) ?)*|` +
	`synonyms?|aka|also known as|shortcuts?|(old|other|alt|alternate|alternative|previous|former) keywords?)$`

const codeFillers = `old|other|additional|extra|further|more|alt|alternate|alternative|second|secondary|previous|former|legacy|secure|back|url|link|id|name|list`

// risks is ordered: the first match decides. So max_clicks is a limit, mobile_clicks is harmless, and geo.enabled is
// about countries and not a status. Those with passesAll are harmless. A name that matches none is judged by its values.
var risks = []*risk{
	riskPassword,
	{"when the link ends", fieldExpires, words(`expir|\b(ttl|exp|eol|ends?|ended|ending|until|till|deadline|sunset|closes)\b|cut ?off|life ?(time|span)( days| hours| seconds)?$|end ?(date|time|at)|validity|not ?after|time to live|` +
		`(valid|active|available|live|good) ?(to|thr|for|until|till|days|hours)|(delete|destroy|purge|remove|burn|disable|deactivate|stop|kill) ?(at|on|after|date|time)|self ?destruct|` +
		`(^|\. )(link )?(time ?out|duration|laufzeit)( days| hours| minutes| seconds)?$|` +
		`ablauf|läuft ab|\b(ende|bis)$|enddatum|verfall|caduc|vencim|validade|scadenz|(date|fecha|data) (de )?(fin|fim|fine)\b|(v[aá]lid[oa]|valable) (hasta|até|fino|jusqu)|` +
		`geldig tot|verval|einddatum|ważn\S* do|wygas|срок|истека|过期|到期|有效期|有効期限|만료`), passesUnset},
	{"the visits that are left", fieldLimit, words(`remaining|\bleft\b`), func(_ *draft, value string) bool { return isUnset(value) && !isZero(value) }},
	{"a visit limit", fieldLimit, words(`limit|l[ií]mite|quota|threshold|\bmax|\b(cap|once|burn)\b|one ?time|single ?use|allowed ?(click|visit|use|view)|(click|visit|use|view)s? ?(allowed|budget)|höchst|máx|лимит|上限`), passesUnset},
	{riskCount.what, fieldVisits, words(`\b(stats?|statistics?|analytics?) (\. )?(total ?)?(total|count|clicks|visits|hits|views)$`), riskCount.passes},
	{words: words(`(uniq|bot|human|top|last|first|recent|today|daily|week|month|mobile|desktop).*(click|visit|hit|view|access|used)|\b(stats?|statistics?|utm|og|qr|seo|top)\b|\bbots?$|analytic|track|conversion|` +
		`\bcover\b|image|picture|photo|logo|icon|avatar|thumb|video|screenshot|preview|qrcode|index|crawl|pixel|webhook|(^|\. )referr?er( url)?$|` +
		`note|comment|descri|remark|memo|notiz|bemerkung|kommentar|beschreibung`), passes: passesAll},
	{"whether the link is disabled", fieldDisabled, words(`disabl|deactivat|inactiv|delet|\bban(ned)?\b|block|paus|suspend|revok|trash|remov|archiv|unsafe|flagged|malicious|phish|spam|abuse|quarantin|` +
		`draft|unpublish|offline|retired|cancel|discard|obsolete|take ?down|\b(hidden|dead|killed|stopped|closed|frozen)( at)?$|` +
		`sperr|deaktiv|inaktiv|gelöscht|des?ac?tiv|désactiv|disattiv|deshabilit|bloque|supprim|eliminad|borrad|verwijderd|uitgeschakeld|usunię|отключ|удал[её]н|禁用|删除|無効|削除`), passesUnset},
	riskCount,
	riskDomain,
	{"a target for some devices", "", words(`\b(ios|mac ?os|apple|os|windows)\b|user ?agent (target|rule)|iphone|ipad|android|mobile|desktop|tablet|device|deep ?link|app ?store|play ?store|gerät`), passesUnset},
	{"a target for some countries or languages", "", words(`\bgeo|countr(y|ies)|language|\b(lang|locales?|land|länder|sprachen?|pa[ií]s(es)?|pays|paese|idioma|langue)\b|страна|国家`), passesUnset},
	{"when the link starts", fieldStarts, words(`\b(starts?|starting|begins?|since)\b|start ?(date|time|at)|not ?before|schedul|embargo|go ?live|launch ?(date|at|time)|` +
		`(valid|active|available|live) ?(from|after)|(activat|publish)\w* ?(at|on|date|time)|gültig ab|beginn|inicio|début`), (*draft).passesStart},
	{"who may follow the link", "", words(`protect|private|restrict|permission|visibility|encrypt|captcha|(white|black|allow|deny) ?list|\b(auth|login|acl|access|allowed|locked|sso)\b|\bips? (filter|range|rule)|cidr|internal( only)?$|require|geschützt`), passesUnset},
	{"whether the link is active", fieldEnabled, words(`(^|\. )((is|link|url|redirect|still|currently) ?)*(active|activated|enabled?|published|live|public|approved|valid|online|visible|in use|` +
		`aktiv(iert)?|a[ct]?tiv[oa]|actif|activée?|habilitad[oa]|actief|aktywn[ya]|актив(ен|на|но)|启用|有効)$`), passesLive},
	riskStatus,
	{riskStatus.what, fieldEnabled, words(`(\b(state|status( code)?|zustand)|état)$`), (*draft).passesState},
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

// passesPassword does not take 0000 for an unset PIN.
func passesPassword(_ *draft, value string) bool {
	return isUnset(value) && !strings.HasPrefix(value, "00")
}
