package remote

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestAdviceWhileANodeCatchesUp(t *testing.T) {
	for name, c := range map[string]struct{ state, report, want string }{
		"a new node":       {"running", "[-]cluster any words", AdviceSentState},
		"a failed attempt": {"retrying", "[-]caught-up any words", adviceSentAgain},
		"no leader":        {"running", "[-]leader none\n[-]caught-up any words", AdviceNoMajority},
		"a silent leader":  {"running", "[-]cluster any words\n[-]leader-contact none", ""},
	} {
		t.Run(name, func(t *testing.T) {
			node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("X-Kgs-Catch-Up", c.state)
				w.WriteHeader(http.StatusServiceUnavailable)
				io.WriteString(w, c.report)
			}))
			defer node.Close()

			err := CheckReady(t.Context(), node.Client(), node.URL, time.Minute)
			check.Equal(t, nextStep(NotReady([]string{node.URL}, []error{err})), c.want)
		})
	}
}
