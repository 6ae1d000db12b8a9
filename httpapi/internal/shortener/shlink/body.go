package shlink

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/linkjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// nullable are the fields that null removes. In other fields, null means absent.
var nullable = map[string]bool{
	"title": true, "validSince": true, "validUntil": true, "maxVisits": true,
	"baseUrlRedirect": true, "invalidShortUrlRedirect": true, "regular404Redirect": true,
}

// These limits are far above what any field needs, because a body may also have unknown members and empty elements.
const (
	maxParameters = 200  // of a form
	maxValues     = 2000 // of JSON, at all depths; the longest valid rules have about 1,500
)

// decodeBody decodes a JSON object or a form into fields, as leniently as Shlink does. It ignores unknown
// members, because Shlink's releases differ in their members, and clients send the same body to every
// release. It also accepts a number or a boolean inside a string, such as "5" or "true".
func decodeBody(body []byte, r *http.Request, null strictjson.Nulls, fields ...strictjson.Field) error {
	members, err := bodyMembers(body, r, fields)
	if err != nil {
		return err
	}

	for _, f := range fields {
		raw, ok := members[f.Name]
		if !ok {
			continue
		}

		raw = convert(f.Into, raw)
		if string(raw) == "null" && !nullable[f.Name] {
			continue
		}
		if err := f.Set(raw, null); err != nil {
			return err
		}
	}

	return nil
}

func bodyMembers(body []byte, r *http.Request, fields []strictjson.Field) (members map[string]json.RawMessage, err error) {
	body = bytes.TrimSpace(body)
	isJSON := bytes.HasPrefix(body, []byte("{")) || bytes.HasPrefix(body, []byte("["))
	switch {
	case !utf8.Valid(body):
		return nil, problem.Invalidf("the body is not valid UTF-8")
	case request.MediaType(r.Header) == request.FormType && !isJSON:
		return formMembers(string(body), fields)
	case strictjson.HasLoneSurrogate(body):
		return nil, problem.Invalidf("the JSON contains an unpaired surrogate")
	case string(body) == "[]": // an empty object, as PHP writes it
		return nil, nil
	case isJSON && body[0] == '[':
		return nil, problem.Invalidf("want a JSON object")
	}

	if _, n := strictjson.Count(body); n > maxValues {
		return nil, problem.Invalidf("the JSON has %d values: at most %d", n, maxValues)
	}
	if err := json.Unmarshal(body, &members); err != nil {
		return nil, strictjson.SyntaxError(err)
	}
	return members, nil
}

// parseForm parses a form or a query string that has the parameter longUrl. known names the other parameters
// that the caller expects.
//
// Some clients forget to escape the URL. In "longUrl=https://a.example/?x=1&y=2", y belongs to the URL but
// parses as a form parameter. To avoid storing a truncated URL, parseForm rejects unknown parameters after an
// unescaped longUrl.
func parseForm(form string, known ...string) (url.Values, error) {
	if n := strings.Count(form, "&") + 1; n > maxParameters {
		return nil, problem.Invalidf("there are %d parameters: at most %d", n, maxParameters)
	}

	values, err := url.ParseQuery(form)
	if err != nil {
		return nil, problem.Invalidf("%v: escape each parameter (encodeURIComponent)", err)
	}

	afterURL := false
	for pair := range strings.SplitSeq(form, "&") {
		text, _ := url.QueryUnescape(pair) // checked above
		name, _, _ := strings.Cut(text, "=")
		name, _, _ = strings.Cut(name, "[")
		switch {
		case !utf8.ValidString(text):
			return nil, problem.Invalidf("parameter %.80q is not valid UTF-8", name).About(problem.Truncate(name))
		case afterURL && pair != "" && !slices.Contains(known, name):
			return nil, problem.Invalidf("longUrl: escape the URL (encodeURIComponent), or its parameter %.80q is lost", name).About("longUrl")
		}
		afterURL = afterURL || name == "longUrl" && strings.Contains(pair, "://")
	}

	return values, nil
}

func formMembers(form string, fields []strictjson.Field) (map[string]json.RawMessage, error) {
	known := []string{"validateUrl", "deviceLongUrls"} // from earlier releases of Shlink
	for _, f := range fields {
		if f.Name != "longUrl" {
			known = append(known, f.Name)
		}
	}

	values, err := parseForm(form, known...)
	if err != nil {
		return nil, err
	}

	members := map[string]json.RawMessage{}
	for _, f := range fields {
		if list := listOf(values, f.Name); list != nil {
			members[f.Name], _ = json.Marshal(list) // never fails for strings
		} else if values.Has(f.Name) {
			members[f.Name] = jsonText(values.Get(f.Name))
		}
	}
	return members, nil
}

// listOf returns the elements of a list in a form or query. It accepts both tags[]=a&tags[]=b and PHP's notation
// tags[0]=a&tags[1]=b. It leaves out empty elements. The result is nil only if values has no list of that name.
func listOf(values url.Values, name string) (list []string) {
	keys := slices.DeleteFunc(slices.Collect(maps.Keys(values)), func(key string) bool {
		return !strings.HasPrefix(key, name+"[") || !strings.HasSuffix(key, "]")
	})
	slices.SortFunc(keys, func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) }) // 2 before 10
	for _, key := range keys {
		list = append(list, values[key]...)
	}
	return slices.DeleteFunc(list, func(element string) bool { return element == "" })
}

// convert converts a value to the type that into points to, where Shlink does. Other values are
// returned unchanged.
func convert(into any, raw json.RawMessage) json.RawMessage {
	var text string
	isText := raw[0] == '"' && json.Unmarshal(raw, &text) == nil
	text = strings.TrimSpace(text)
	switch into.(type) {
	case **string:
		if isText {
			return jsonText(text)
		}
		if isNumber(raw) {
			return jsonText(string(raw))
		}
	case **int:
		if isText && text == "" {
			return json.RawMessage("null")
		}
		if n, err := strconv.Atoi(text); err == nil {
			return strconv.AppendInt(nil, int64(n), 10)
		}
	case **bool:
		switch strings.Trim(string(raw), `"`) {
		case "1", "true":
			return json.RawMessage("true")
		case "0", "false", "":
			return json.RawMessage("false")
		}
	case **[]string:
		return convertList(raw)
	}

	return raw
}

// convertList also accepts an object, because PHP writes a list as one if it has gaps.
func convertList(raw json.RawMessage) json.RawMessage {
	if string(raw) == `""` {
		return json.RawMessage("null")
	}
	if raw[0] != '[' && raw[0] != '{' {
		return raw
	}

	list := []json.RawMessage{}
	d := json.NewDecoder(bytes.NewReader(raw))
	_, _ = d.Token() // the value is valid JSON
	for d.More() {
		if raw[0] == '{' {
			_, _ = d.Token()
		}
		var element json.RawMessage
		_ = d.Decode(&element)
		var text *string
		element = convert(&text, element)
		if string(element) != `""` {
			list = append(list, element)
		}
	}

	converted, err := json.Marshal(list)
	if err != nil {
		return raw
	}
	return converted
}

func isNumber(raw json.RawMessage) bool { return raw[0] == '-' || raw[0] >= '0' && raw[0] <= '9' }

func jsonText(text string) json.RawMessage {
	data, _ := json.Marshal(text) // never fails for a string
	return data
}

// slugOf replaces what Shlink replaces in a custom slug.
func slugOf(text string) string { return strings.NewReplacer(" ", "-", "/", "-").Replace(text) }

// titleOf shortens a title to the maximum length, and turns line breaks into spaces. Clients
// copy titles from web pages without checking them.
func titleOf(text string) string {
	text = text[:min(len(text), utf8.UTFMax*linkjson.MaxTitle)] // a character that is cut here is beyond the maximum
	text = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, text)
	if runes := []rune(text); len(runes) > linkjson.MaxTitle {
		text = string(runes[:linkjson.MaxTitle])
	}
	return strings.TrimSpace(text)
}

// timeLayouts are the notations of a time, besides those of the native API, that Shlink's
// clients use. Without a time zone, it is UTC.
var timeLayouts = []string{"2006-01-02T15:04:05-0700", "2006-01-02T15:04:05", "2006-01-02 15:04:05", "2006-01-02T15:04", "2006-01-02 15:04"}

// parseTime parses a time: nil if absent, 0 if "".
func parseTime(name string, text *string) (*int64, error) {
	if text == nil {
		return nil, nil
	}

	given := *text
	if strings.Contains(given, "T") {
		given = strings.Replace(given, " ", "+", 1) // an unescaped + in a query
	}

	for _, layout := range timeLayouts {
		if at, err := time.Parse(layout, given); err == nil {
			given = at.Format(time.RFC3339Nano)
			break
		}
	}
	return strictjson.ParseTime(name, &given)
}

// formatTime formats a time as Shlink does. PHP's format for RFC 3339 has no fractions of a second.
func formatTime(ms int64) string {
	return time.UnixMilli(min(max(ms, 0), strictjson.LastTime)).UTC().Format("2006-01-02T15:04:05-07:00")
}
