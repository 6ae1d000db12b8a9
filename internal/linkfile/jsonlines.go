package linkfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"time"
	"unicode/utf8"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// jsonLines reads links in the format of kgs, one JSON object per line.
type jsonLines struct {
	lines *lineReader
	keep  keeping
}

func (j jsonLines) next() (Row, error) {
	for {
		row, err := j.lines.nextRow(func(text []byte) (client.NewLink, error) { return parseLink(text, j.keep) })
		if row.Fault != errOnlyReason {
			return row, err
		}
	}
}

// nextRow returns the next line that is not blank as a row, converted by parse.
func (l *lineReader) nextRow(parse func(text []byte) (client.NewLink, error)) (Row, error) {
	text, err := l.nextText()
	row := Row{Line: l.line, Source: bytes.Clone(text)}
	switch {
	case err == errLongLine:
		row.Fault = err
	case err != nil:
		return row, err
	case !utf8.Valid(text): // a JSON request cannot contain it unchanged
		row.Fault = errNotUTF8
	default:
		row.Link, row.Fault = parse(text)
	}
	return row, nil
}

// importedLink is a link to import. If it comes from an export it keeps its key, and the members that only
// the service sets are ignored.
type importedLink struct {
	URL      string          `json:"url"`
	Alias    json.RawMessage `json:"alias"` // a string; in an export, whether Key is an alias
	Domain   string          `json:"domain"`
	Title    string          `json:"title"`
	Tags     []string        `json:"tags"`
	Redirect jsonCount       `json:"redirect"`

	ExpiresAt jsonTime  `json:"expires_at"`
	NotBefore jsonTime  `json:"not_before"`
	MaxVisits jsonCount `json:"max_visits"`

	ForwardQuery bool `json:"forward_query"`

	Rules        []importedRule  `json:"rules"`
	Password     json.RawMessage `json:"password"` // a string, or whether there is one
	PasswordHash string          `json:"password_hash"`
	HasPassword  bool            `json:"has_password"`

	Key        string          `json:"key"`
	ShortURL   json.RawMessage `json:"short_url"`
	CreatedAt  json.RawMessage `json:"created_at"`
	UpdatedAt  json.RawMessage `json:"updated_at"`
	Visits     jsonCount       `json:"visits"`
	Owner      json.RawMessage `json:"owner"`
	Version    json.RawMessage `json:"version"`
	AllVisits  json.RawMessage `json:"total_visits"`
	VisitsLeft json.RawMessage `json:"visits_left"`
	Reason     json.RawMessage `json:"reason"` // why an earlier import refused the link
}

// jsonTime and jsonCount accept the same forms as the cells of a table.
type (
	jsonTime  time.Time
	jsonCount int
)

func (t *jsonTime) UnmarshalJSON(data []byte) (err error) {
	if cell := cellOf(data); cell != "" {
		*(*time.Time)(t), err = timeOf(cell)
	}
	return err
}

func (c *jsonCount) UnmarshalJSON(data []byte) error {
	err := json.Unmarshal(data, (*int)(c))
	if err != nil {
		if n, invalid := countOf(cellOf(data)); invalid == nil {
			*c, err = jsonCount(n), nil
		}
	}
	return err
}

func parseLink(text []byte, keep keeping) (client.NewLink, error) {
	if text = withoutReason(text); text == nil {
		return client.NewLink{}, errOnlyReason
	}
	var in importedLink
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields()
	var wrong *json.UnmarshalTypeError
	if err := decoder.Decode(&in); errors.As(err, &wrong) && wrong.Field != "" {
		return client.NewLink{}, fmt.Errorf("not a JSON link: %s is a %s", wrong.Field, wrong.Value)
	} else if err != nil {
		return client.NewLink{}, fmt.Errorf("not a JSON link: %w", err)
	}
	if _, err := decoder.Token(); err != io.EOF {
		return client.NewLink{}, errors.New("not a JSON link: there is more text after it on the line")
	}
	link := client.NewLink{URL: in.URL, Alias: in.Key, Domain: in.Domain, Title: in.Title, Tags: in.Tags, Redirect: int(in.Redirect),
		ExpiresAt: time.Time(in.ExpiresAt), NotBefore: time.Time(in.NotBefore), MaxVisits: int(in.MaxVisits), ForwardQuery: in.ForwardQuery,
		Rules: plainRules(in.Rules), PasswordHash: in.PasswordHash}
	if len(in.Password) > 0 && json.Unmarshal(in.Password, &link.Password) != nil && string(in.Password) != "false" {
		in.HasPassword = true
	}
	if in.Domain != "" && !keep.domains && !isExported(in.Alias) { // such a domain in the first line only gets a note
		return client.NewLink{}, errors.New("the link has a domain: use --keep-domains, or remove it")
	}
	if err := checkLocked(link, in.HasPassword); err != nil {
		return client.NewLink{}, err
	}
	if err := checkVisits(link, int(in.Visits)); err != nil {
		return client.NewLink{}, err
	}
	if in.Key == "" {
		if err := checkScheme(in.URL); err != nil {
			return client.NewLink{}, err
		}
	}
	switch string(in.Alias) {
	case "", "null", "true", "false":
		return link, nil
	}
	if in.Key != "" {
		return client.NewLink{}, errors.New("give either key or alias, not both")
	}
	if err := json.Unmarshal(in.Alias, &link.Alias); err != nil {
		return client.NewLink{}, errors.New("alias: want a string")
	}
	return link, nil
}

func (jsonLines) Header() []byte { return nil }

// Reject inserts the reason as the first member of the line. If the line is not an object with members, the
// reason gets a line of its own before it.
func (jsonLines) Reject(row Row, reason string) []byte {
	line := jsonLine(map[string]string{ReasonColumn: reason})
	text := withoutReason(row.Source)
	if members := bytes.TrimPrefix(text, []byte("{")); len(members) < len(text) && json.Valid(text) && !bytes.HasPrefix(bytes.Trim(members, blanks), []byte("}")) {
		line = append(line[:len(line)-len("}\n")], ',')
		text = members
	}
	return append(append(line, text...), '\n')
}

var (
	reasonMember  = regexp.MustCompile(`^\{"` + ReasonColumn + `":"(?:[^"\\]|\\.)*",?`)
	errOnlyReason = errors.New("the row only has a reason")
)

// withoutReason undoes Reject. It returns nil if the line contains only a reason.
func withoutReason(text []byte) []byte {
	member := reasonMember.Find(text)
	switch {
	case member == nil:
		return text
	case member[len(member)-1] != ',' && string(text[len(member):]) == "}":
		return nil
	case member[len(member)-1] != ',': // Reject did not write it, or it is truncated
		return text
	}
	return append([]byte{'{'}, text[len(member):]...)
}

// jsonLine returns v as a line of JSON. It panics if v cannot be encoded.
func jsonLine(v any) []byte {
	var line bytes.Buffer
	encoder := json.NewEncoder(&line)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(v); err != nil {
		panic(err)
	}
	return line.Bytes()
}
