package clients

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
)

// withoutMajority answers as a node without a majority does.
func withoutMajority(w http.ResponseWriter, _ *http.Request, _ func() response) {
	const body = `{"status":503,"code":"no_leader","title":"The cluster has no leader","detail":"the cluster has no leader"}`
	response{http.StatusServiceUnavailable, http.Header{"Content-Type": {"application/problem+json"}}, []byte(body)}.write(w)
}

var isLate = regexp.MustCompile(`does not respond|no response in time|timed out`)

// messages checks that an error says each cause once.
func (s subject) messages(cases *group, front *proxy) {
	cases.run("message of a refusal", func(t *testing.T) {
		links := newLinks(s.name+"-message", 0, 1)
		links[0].Alias = "v1"

		r := s.want(t, order{Op: "create", Links: links}, failed, "invalid_alias")
		if r.Outcome == failed { // after a stall, the message also says that the outcome is unknown
			check.Equal(t, r.Message, `invalid_alias: "v1" is reserved`)
		}
	})

	cases.run("message without a majority", func(t *testing.T) {
		absent := []string{"http://" + ports.Reserve(t), "http://" + ports.Reserve(t)}
		addrs := append(absent, front.script(withoutMajority).addrs...)

		var r result
		check.Until(t, patience, func() (bool, string) { // on a stalled machine, the call can end before any response
			r = s.do(t, order{Op: "get", Key: "a", Addrs: addrs, TimeoutMS: inVainMS})
			return r.Code == "no_leader" && !isLate.MatchString(r.Message), r.Message
		})
		check.Equal(t, r.Outcome, failed)

		start := "no_leader: the cluster has no leader; " + strings.Join(absent, ", ") + ": "
		if rest, ok := strings.CutPrefix(r.Message, start); !ok || strings.Contains(rest, "127.0.0.1") {
			t.Errorf("got %q, want %q and one cause", r.Message, start)
		}
	})
}
