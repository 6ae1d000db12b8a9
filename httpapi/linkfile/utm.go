package linkfile

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode"
)

// utmPrefix starts the fields that are named after a parameter of the URL.
const utmPrefix = "utm_"

// addUTM adds the parameters that the URL lacks, and leaves the rest of it as it is.
func (d *draft) addUTM() error {
	for _, at := range d.c.used {
		field := d.c.fields[at]
		if !strings.HasPrefix(field, utmPrefix) {
			continue
		}

		value := strings.TrimPrefix(strings.TrimLeft(d.c.cell(d.cells, field), "?&"), field+"=") // some sheets join such cells
		if isBlank(value) {
			continue
		}

		page, _, _ := strings.Cut(d.link.URL, "#")
		if _, rest, has := strings.Cut(strings.ToLower(strings.ReplaceAll(d.link.URL, "?", "&")), "&"+field+"="); has {
			if own := rest[:strings.IndexAny(rest+"&", "&#")]; letters(own) != letters(value) {
				return advise(fmt.Errorf("%s %q: the URL has %s=%s: correct one of them", clip(d.c.label(at)), clip(value), field, clip(own)),
					ignoreAdvice(d.c.label(at)))
			}
			continue
		}

		separator := "&"
		if !strings.Contains(page, "?") {
			separator = "?"
		} else if strings.HasSuffix(page, "?") || strings.HasSuffix(page, "&") {
			separator = ""
		}

		d.link.URL = page + separator + field + "=" + url.QueryEscape(unescaped(value)) + d.link.URL[len(page):]
		d.addNote(field + " is added to the URL")
	}
	return nil
}

// passesUTM passes a value or parameters that the query of the URL has. A part does not count:
// mail is not email.
func (d *draft) passesUTM(value string) bool {
	_, query, _ := strings.Cut(d.link.URL, "?")
	parts := strings.FieldsFunc(query, func(r rune) bool { return strings.ContainsRune("&=#", r) })
	return slices.ContainsFunc(parts, func(part string) bool { return letters(part) == letters(value) }) ||
		strings.ContainsAny(value, "&=#") && strings.Contains(letters(query), letters(value))
}

// letters returns the letters and digits of a value in lower case. The formulas that build URLs
// change the rest.
func letters(value string) string {
	isOther := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }
	return strings.Join(strings.FieldsFunc(strings.ToLower(unescaped(value)), isOther), "")
}

// unescaped decodes the escapes of a URL, unless a % starts none.
func unescaped(text string) string {
	if plain, err := url.PathUnescape(text); err == nil {
		return plain
	}
	return text
}
