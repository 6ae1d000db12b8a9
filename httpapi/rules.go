package httpapi

import (
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/rules"
)

const wantRules = `a list of rules like {"device": "ios", "url": "https://example.com/"}`

// ruleJSON is a redirect rule in requests and responses.
type ruleJSON struct {
	URL       string   `json:"url"`
	Device    string   `json:"device,omitempty"`
	Languages []string `json:"languages,omitempty"`
	Countries []string `json:"countries,omitempty"`
	Query     []string `json:"query,omitempty"`
	From      string   `json:"from,omitempty"`
	Before    string   `json:"before,omitempty"`
}

func newRulesJSON(list []*pb.Rule) (all []ruleJSON) {
	for _, r := range list {
		j := ruleJSON{URL: r.Url, Device: r.Device, Languages: r.Languages, Countries: r.Countries, Query: r.Query}
		if r.From != 0 {
			j.From = timestamp(r.From)
		}
		if r.Before != 0 {
			j.Before = timestamp(r.Before)
		}
		all = append(all, j)
	}
	return all
}

func decodeRule(raw json.RawMessage) (*pb.Rule, error) {
	rule := &pb.Rule{}
	var from, before *string
	err := decodeObject(raw, nullIsAbsent,
		field{"url", &rule.Url, wantString},
		field{"device", &rule.Device, wantString},
		field{"languages", &rule.Languages, wantStrings},
		field{"countries", &rule.Countries, wantStrings},
		field{"query", &rule.Query, wantStrings},
		field{"from", &from, wantTime},
		field{"before", &before, wantTime})
	if err != nil {
		return nil, err
	}
	start, err := readTime("from", from)
	if err != nil {
		return nil, err
	}
	end, err := readTime("before", before)
	rule.From, rule.Before = value(start), value(end)
	return rule, err
}

// readRules decodes and checks the rules of a link.
func readRules(raw []json.RawMessage, decode func(json.RawMessage) (*pb.Rule, error), own ownOrigins, r *http.Request) (list []*pb.Rule, err error) {
	if len(raw) > fsm.MaxRules {
		return nil, invalidf("rules: at most %d", fsm.MaxRules)
	}
	for i := range raw {
		rule, err := decode(raw[i])
		if err != nil {
			return nil, inRule(i, err)
		}
		if err := own.checkURL(rule.Url, r); err != nil {
			return nil, refusef(kindInvalidURL, "rule %d: URL: %s", i+1, classify(err).detail)
		}
		list = append(list, rule)
	}
	if values, _ := fsm.MeasureRules(list); values > fsm.MaxRuleValues {
		return nil, invalidf("rules: at most %d languages, countries and query parameters in all rules together, not %d", fsm.MaxRuleValues, values)
	}
	for i, rule := range list {
		if err := rules.Normalize(rule); err != nil {
			return nil, inRule(i, invalidf("%v", err))
		}
	}
	if _, bytes := fsm.MeasureRules(list); bytes > fsm.MaxRuleBytes {
		return nil, invalidf("rules: at most %d bytes together, not %d: use fewer rules or shorter URLs", fsm.MaxRuleBytes, bytes)
	}
	return list, nil
}

// inRule adds the number of a rule to its problem.
func inRule(i int, err error) error {
	p := *classify(err)
	p.detail = fmt.Sprintf("rule %d: %s", i+1, p.detail)
	return &p
}

// destination returns the URL of the first rule that applies to the request, or else that of the link.
func (s *Server) destination(r *http.Request, link *pb.Link) string {
	if len(link.Rules) > 0 {
		if rule := rules.First(link.Rules, r, s.service.Now().UnixMilli(), s.country); rule != nil {
			return rule.Url
		}
	}
	return link.Url
}

// privateHour keeps a redirect out of shared caches, because many of them ignore Vary or the query.
var privateHour = []string{"private, max-age=3600"}

// setCaching says who may store the redirect of a link, and for which requests.
func setCaching(header http.Header, link *pb.Link, status int) {
	control := cachedHour
	if len(link.Rules) > 0 {
		needs := rules.NeedsOf(link.Rules)
		if vary := needs.Vary(); vary != "" {
			header["Vary"] = []string{vary}
		}
		if control = privateHour; needs.Country || needs.Time { // Vary cannot name these
			control = noStore
		}
	}
	if isLimited(link) || status != http.StatusMovedPermanently && status != http.StatusPermanentRedirect {
		control = noStore
	}
	header["Cache-Control"] = control
}
