package httpapi

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// redirectRulesJSON contains the target and the rules of a link in Shlink's format.
type redirectRulesJSON struct {
	DefaultLongURL string           `json:"defaultLongUrl"`
	RedirectRules  []shlinkRuleJSON `json:"redirectRules"`
}

type shlinkRuleJSON struct {
	LongURL    string          `json:"longUrl"`
	Priority   int             `json:"priority"` // ignored in requests
	Conditions []conditionJSON `json:"conditions"`
}

// conditionJSON has one value. Several languages or countries are joined with commas, so that they survive an edit
// with a Shlink client.
type conditionJSON struct {
	Type  string  `json:"type"`
	Key   *string `json:"matchKey"`
	Value *string `json:"matchValue"`
}

// redirectRules is GET /rest/v3/short-urls/{key}/redirect-rules.
func (s *Server) redirectRules(ctx context.Context, c echo.Context) error {
	_, link, err := s.find(ctx, c)
	if err != nil {
		return err
	}
	return respondJSON(c, http.StatusOK, newRedirectRulesJSON(link))
}

// setRedirectRules is POST /rest/v3/short-urls/{key}/redirect-rules.
func (s *Server) setRedirectRules(ctx context.Context, c echo.Context) error {
	_, link, err := s.update(ctx, c, (*Server).decodeRedirectRules)
	if err != nil {
		return err
	}
	return respondJSON(c, http.StatusOK, newRedirectRulesJSON(link))
}

func newRedirectRulesJSON(link *pb.Link) redirectRulesJSON {
	j := redirectRulesJSON{link.GetUrl(), []shlinkRuleJSON{}}
	for i, rule := range link.GetRules() {
		j.RedirectRules = append(j.RedirectRules, shlinkRuleJSON{rule.Url, i + 1, conditionsOf(rule)})
	}
	return j
}

func conditionsOf(rule *pb.Rule) (list []conditionJSON) {
	for _, c := range []conditionJSON{
		{Type: "device", Value: orNull(rule.Device)},
		{Type: "language", Value: orNull(strings.Join(rule.Languages, ","))},
		{Type: "geolocation-country-code", Value: orNull(strings.Join(rule.Countries, ","))},
		{Type: "after-date", Value: timeOrNull(rule.From)},
		{Type: "before-date", Value: timeOrNull(rule.Before)},
	} {
		if c.Value != nil {
			list = append(list, c)
		}
	}
	for _, parameter := range rule.Query {
		name, text, exact := strings.Cut(parameter, "=")
		c := conditionJSON{"query-param", &name, orNull(text)}
		if !exact {
			c.Type = "any-value-query-param"
		} else if text == "" {
			c.Type = "valueless-query-param"
		}
		list = append(list, c)
	}
	return list
}

func (s *Server) decodeRedirectRules(body []byte, r *http.Request) (*pb.UpdateLink, error) {
	var raw []json.RawMessage
	if err := decodeShlink(body, r, nullIsAbsent, field{"redirectRules", &raw, "a list of rules"}); err != nil {
		return nil, err
	}
	if raw == nil {
		return nil, invalidf("redirectRules is missing; an empty list removes all rules").of("redirectRules")
	}
	list, err := readRules(raw, decodeShlinkRule, s.own, r)
	if err != nil {
		return nil, classify(err).of("redirectRules")
	}
	return &pb.UpdateLink{SetRules: true, Rules: list}, nil
}

func decodeShlinkRule(raw json.RawMessage) (*pb.Rule, error) {
	var j shlinkRuleJSON
	if json.Unmarshal(raw, &j) != nil {
		return nil, invalidf("want longUrl and a list of conditions, each with the strings type, matchKey and matchValue")
	}
	rule, seen := &pb.Rule{Url: strings.TrimSpace(j.LongURL)}, map[string]bool{}
	for _, c := range j.Conditions {
		if seen[c.Type] && !strings.HasSuffix(c.Type, "query-param") {
			return nil, invalidf("two conditions of the type %s: use one rule for each", c.Type)
		}
		seen[c.Type] = true
		if err := c.addTo(rule); err != nil {
			return nil, err
		}
	}
	return rule, nil
}

func (c conditionJSON) addTo(rule *pb.Rule) (err error) {
	name, text := value(c.Key), value(c.Value)
	if strings.Contains(name, "=") {
		return invalidf("matchKey %.80q: want a name without =", name)
	}
	var at *int64
	switch c.Type {
	case "any-value-query-param":
		rule.Query = append(rule.Query, name)
		return nil
	case "valueless-query-param":
		rule.Query = append(rule.Query, name+"=")
		return nil
	case "query-param":
		rule.Query = append(rule.Query, name+"="+text)
	case "device":
		rule.Device = text
	case "language":
		rule.Languages = strings.Split(strings.ReplaceAll(text, " ", ""), ",")
	case "geolocation-country-code":
		rule.Countries = strings.Split(strings.ReplaceAll(text, " ", ""), ",")
	case "after-date":
		at, err = readShlinkTime("matchValue", &text)
		rule.From = value(at)
	case "before-date":
		at, err = readShlinkTime("matchValue", &text)
		rule.Before = value(at)
	default:
		return invalidf("condition %.40q: kgs has conditions for the device, language, country, query parameters and date", c.Type)
	}
	if text == "" {
		return invalidf("condition %s: matchValue is missing", c.Type)
	}
	return err
}
