package clients

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// excludeIssuedCodes excludes a code that kgs has issued: as a dry run, as usual, and with its revocation.
func (s subject) excludeIssuedCodes(t *testing.T) {
	space := "printed-" + s.name
	_, err := s.admin.CreateKeyspace(t.Context(), client.NewKeyspace{Name: space, Alphabet: "digits", Length: 16, Standalone: true, Redeemable: true})
	check.NoError(t, err)
	issued, err := s.admin.Take(t.Context(), space, 1)
	check.NoError(t, err)

	for _, step := range []struct {
		revoke, dryRun     bool
		leftAlone, revoked int
	}{
		{revoke: true, dryRun: true, revoked: 1},
		{leftAlone: 1},
		{revoke: true, revoked: 1},
		{},
	} {
		exclude := order{Op: "exclude", Keyspace: space, Keys: issued.Keys, RevokeIssued: step.revoke, DryRun: step.dryRun}
		got := s.want(t, exclude, ok, "").Exclusion
		if len(got.LeftAlone) != step.leftAlone || got.Revoked != step.revoked {
			t.Errorf("got %+v, want %+v", got, step)
		}
	}
}

// refuseRevokeIssued answers like a node of a release that revokes issued codes unasked.
func refuseRevokeIssued(w http.ResponseWriter, r *http.Request, forward func() response) {
	body, _ := io.ReadAll(r.Body)
	if !bytes.Contains(body, []byte("revoke_issued")) {
		pass(w, r, forward)
		return
	}

	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(http.StatusBadRequest)
	fmt.Fprint(w, `{"status":400,"code":"invalid_request","title":"Invalid request","detail":"unknown field \"revoke_issued\""}`)
}
