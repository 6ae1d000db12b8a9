package linkjson

import (
	"net/http"
	"slices"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/site"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/weburl"
)

// CheckNewTargets refuses a target with two schemes, unless the stored link has it already: many
// clients send all fields to change one. stored is nil for a new link.
func CheckNewTargets(url string, rules []*pb.Rule, stored *pb.Link) error {
	if err := weburl.CheckOneScheme(url); err != nil && url != stored.GetUrl() {
		return problem.InvalidURL.Errorf("%v", err)
	}

	for i, rule := range rules {
		isSame := func(old *pb.Rule) bool { return old.Url == rule.Url }
		if err := weburl.CheckOneScheme(rule.Url); err != nil && !slices.ContainsFunc(stored.GetRules(), isSame) {
			return inRule(i, invalidTarget(problem.InvalidURL.Errorf("%v", err)))
		}
	}
	return nil
}

// CheckRestoredTargets refuses a target that is the short URL of its own link, which has this ID. A
// restore accepts all other addresses of this service, but such a link could only redirect forever.
func CheckRestoredTargets(own *site.Site, id, url string, rules []*pb.Rule, r *http.Request) error {
	const isOwn = "the URL is the short URL of this link, which would redirect to itself"

	if own.IsShortURLOf(id, url, r) {
		return problem.InvalidURL.Errorf(isOwn)
	}
	for i, rule := range rules {
		if own.IsShortURLOf(id, rule.Url, r) {
			return inRule(i, invalidTarget(problem.InvalidURL.Errorf(isOwn)))
		}
	}
	return nil
}
