package shlink

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/linkjson"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// redirectRulesJSON contains the target and the rules of a link in Shlink's format.
type redirectRulesJSON struct {
	DefaultLongURL string     `json:"defaultLongUrl"`
	RedirectRules  []ruleJSON `json:"redirectRules"`
}

type ruleJSON struct {
	LongURL    string          `json:"longUrl"`
	Priority   float64         `json:"priority"` // ignored in requests, which may write 1.0
	Conditions []conditionJSON `json:"conditions"`
}

// conditionJSON has one value. Several languages or countries are joined with commas, so that
// they survive an edit with a Shlink client.
type conditionJSON struct {
	Type  string  `json:"type"`
	Key   *string `json:"matchKey"`
	Value *string `json:"matchValue"`
}

// Rules is GET /rest/v3/short-urls/{key}/redirect-rules.
func (h *Handler) Rules(ctx context.Context, c echo.Context) error {
	_, link, err := h.links.Find(ctx, c)
	if err != nil {
		return err
	}
	return respond.JSON(c, http.StatusOK, newRedirectRulesJSON(link))
}

// SetRules is POST /rest/v3/short-urls/{key}/redirect-rules.
func (h *Handler) SetRules(ctx context.Context, c echo.Context) error {
	_, link, err := h.links.UpdateWith(ctx, c, h.decodeRedirectRules)
	if err != nil {
		return err
	}
	return respond.JSON(c, http.StatusOK, newRedirectRulesJSON(link))
}

func newRedirectRulesJSON(link *pb.Link) redirectRulesJSON {
	j := redirectRulesJSON{link.GetUrl(), []ruleJSON{}}
	for i, rule := range link.GetRules() {
		j.RedirectRules = append(j.RedirectRules, ruleJSON{rule.Url, float64(i + 1), conditionsOf(rule)})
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

func (h *Handler) decodeRedirectRules(body []byte, r *http.Request) (*pb.UpdateLink, error) {
	var raw []json.RawMessage
	if err := decodeBody(body, r, strictjson.NullIsAbsent, strictjson.Custom("redirectRules", &raw, "a list of rules")); err != nil {
		return nil, err
	}
	if raw == nil {
		return nil, problem.Invalidf("redirectRules is missing; an empty list removes all rules").About("redirectRules")
	}
	list, err := linkjson.DecodeRules(raw, decodeRule, h.site, r)
	if err != nil {
		return nil, problem.From(err).About("redirectRules")
	}
	return &pb.UpdateLink{SetRules: true, Rules: list}, nil
}

func decodeRule(raw json.RawMessage) (*pb.Rule, error) {
	var j ruleJSON
	if json.Unmarshal(raw, &j) != nil {
		return nil, problem.Invalidf("want longUrl and a list of conditions, each with the strings type, matchKey and matchValue")
	}

	rule, seen := &pb.Rule{Url: strings.TrimSpace(j.LongURL)}, map[string]bool{}
	for _, c := range j.Conditions {
		if seen[c.Type] && !strings.HasSuffix(c.Type, "query-param") {
			return nil, problem.Invalidf("two conditions of the type %s: use one rule for each", c.Type)
		}
		seen[c.Type] = true
		if err := c.addTo(rule); err != nil {
			return nil, err
		}
	}

	return rule, nil
}

func (c conditionJSON) addTo(rule *pb.Rule) (err error) {
	name, text := strictjson.Value(c.Key), strictjson.Value(c.Value)
	if strings.Contains(name, "=") {
		return problem.Invalidf("matchKey %.80q: want a name without =", name)
	}
	if len(name)+len(text) > fsm.MaxRuleBytes {
		return problem.Invalidf("condition %.40q: matchKey and matchValue have more than %d bytes", c.Type, fsm.MaxRuleBytes)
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
		at, err = parseTime("matchValue", &text)
		rule.From = strictjson.Value(at)
	case "before-date":
		at, err = parseTime("matchValue", &text)
		rule.Before = strictjson.Value(at)
	default:
		return problem.Invalidf("condition %.40q: kgs has conditions for the device, language, country, query parameters and date", c.Type)
	}

	if text == "" {
		return problem.Invalidf("condition %s: matchValue is missing", c.Type)
	}
	return err
}
