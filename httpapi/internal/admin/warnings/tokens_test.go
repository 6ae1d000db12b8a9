package warnings

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestOpenNodes(t *testing.T) {
	checkCases(t, []findCase{
		{"only one requires tokens", func(w *world) { w.n2.Report.RequiresTokens = true }, "KgsNodeOpen n1, KgsNodeOpen n3"},
		{"the cluster overrides the others", func(w *world) { w.n2.Report.RequiresTokens, w.Status.TokensRequired = true, true }, ""},
		{"an untrusted network", func(w *world) { w.n3.Report.Process.Exposed = true }, "KgsNodeOpen n3"},
		{"a silent node may require them", func(w *world) {
			w.n1.Report.RequiresTokens, w.n2.Report.RequiresTokens = true, true
			silence(w.n3)
		}, "KgsNodeDown n3, incomplete"},
	})
}

func TestOnlyAdminsSeeTokensAndSettings(t *testing.T) {
	w := newWorld()
	token := fsm.IdentifiedToken{ID: "secret1", Token: &pb.Token{Name: "secret shop", ExpiresAt: now.Add(day).UnixMilli()}}
	w.EndingTokens = slices.Repeat([]fsm.IdentifiedToken{token}, 8)
	w.n2.Report.Process.SettingFaults = "cannot open /secret"
	list := Find(w.Facts)

	got := list.For(admin)
	check.Contains(t, got[0].Message, "expires at 2027-03-02T12:00:00Z, as the first of 8")
	check.Contains(t, got[0].Message, `"secret shop" with id secret1, and 3 more`)
	check.Contains(t, got[1].Message, "/secret")

	check.Equal(t, summary(list, Viewer{}), "KgsTokenEnds, KgsSettingWrong n2")
	check.Equal(t, strings.Count(string(check.Must(json.Marshal(list.For(Viewer{})))), "secret"), 0)
	check.Equal(t, summary(list, Viewer{Bearer: fsm.Bearer{Keyspaces: []string{"pins"}}}), "")
}

// At an open node, the holder of a limited token could escape its limit.
func TestLimitedTokensDoNotSeeOpenNodes(t *testing.T) {
	w := newWorld()
	w.n3.Report.Process.Exposed = true
	list := Find(w.Facts)

	check.Equal(t, summary(list, Viewer{}), "KgsNodeOpen n3")
	check.Equal(t, summary(list, Viewer{Bearer: fsm.Bearer{Keyspaces: []string{"pins"}}}), "")
	check.Equal(t, summary(list, Viewer{Bearer: fsm.Bearer{Domain: "go.example"}}), "")
}
