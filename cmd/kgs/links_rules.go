package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

const rulesHelp = `

A rule sends the visitors who meet all its conditions to another URL. The first rule that
applies wins. Write the conditions and then the URL, separated by spaces:

  device=ios          android, ios, mobile, windows, macos, linux, chromeos or desktop
  language=de,pt-BR   the visitor's first language is one of these
  country=DE,AT       the visitor is in one of these; the nodes need a GeoIP file
  query=NAME[=VALUE]  the short link has this parameter; write a space as %20
  from=TIME           from this time on, such as 2027-01-31 (0:00 UTC) or 2027-01-31T12:00:00Z
  before=TIME         before this time`

// ruleList is a repeatable flag with redirect rules.
type ruleList []client.Rule

func (*ruleList) Type() string { return "RULE" }

// CollectsAll implements cli.Collector.
func (*ruleList) CollectsAll() {}

func (l *ruleList) String() string {
	var texts []string
	for _, rule := range *l {
		texts = append(texts, formatRule(rule))
	}
	return strings.Join(texts, "; ")
}

func (l *ruleList) Set(text string) error {
	words := strings.Fields(text)
	if len(words) == 0 {
		return nil
	}

	rule := client.Rule{URL: words[len(words)-1]}
	if len(words) < 2 || !strings.Contains(rule.URL, "://") {
		return errors.New("want conditions and then a URL, such as 'device=ios https://example.com/app'")
	}

	seen := map[string]bool{}
	for _, word := range words[:len(words)-1] {
		name, value, _ := strings.Cut(word, "=")
		if seen[name] && name != "query" {
			return fmt.Errorf("%s is given twice: use one rule for each", name)
		}
		seen[name] = true
		if err := setCondition(&rule, name, value); err != nil {
			return fmt.Errorf("%s: %w", word, err)
		}
	}

	*l = append(*l, rule)
	return nil
}

func setCondition(rule *client.Rule, name, value string) (err error) {
	if value == "" {
		return errors.New("want a condition such as device=ios")
	}

	switch name {
	case "device":
		rule.Device = value
	case "language":
		rule.Languages = strings.Split(value, ",")
	case "country":
		rule.Countries = strings.Split(value, ",")
	case "query":
		if value, err = url.QueryUnescape(value); err != nil {
			return errors.New("write % as %25")
		}
		rule.Query = append(rule.Query, value)
	case "from":
		return (*timeFlag)(&rule.From).Set(value)
	case "before":
		return (*timeFlag)(&rule.Before).Set(value)
	default:
		return errors.New("want device, language, country, query, from or before")
	}

	return nil
}

// formatRule returns a rule as --rule accepts it.
func formatRule(rule client.Rule) string {
	var text strings.Builder
	add := func(name, value string) {
		if value != "" {
			text.WriteString(name + "=" + value + " ")
		}
	}

	add("device", rule.Device)
	add("language", strings.Join(rule.Languages, ","))
	add("country", strings.Join(rule.Countries, ","))
	for _, parameter := range rule.Query {
		add("query", strings.ReplaceAll(url.QueryEscape(parameter), "%3D", "="))
	}

	add("from", cellTime(rule.From))
	add("before", cellTime(rule.Before))
	return text.String() + rule.URL
}

// warnWithoutGeoIP says so if a rule of the link depends on countries that the node cannot know.
func warnWithoutGeoIP(ctx context.Context, s *remote.Session, link client.Link) {
	at := slices.IndexFunc(link.Rules, func(r client.Rule) bool { return len(r.Countries) > 0 })
	if at < 0 {
		return
	}
	if status, err := s.ClusterStatus(ctx); err == nil && status.NoGeoIP {
		fmt.Fprintf(s.Stderr, "warning: rule %d names a country, so it never applies until the nodes run with 'kgs serve --geoip FILE'\n", at+1)
	}
}
