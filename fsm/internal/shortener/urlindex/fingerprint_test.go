package urlindex

import (
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// The result is replicated: comparing one of the ignored fields needs a new version of the command set.
func TestIsEquivalentComparesEveryField(t *testing.T) {
	ignored := []string{"Title", "Alias", "WasGenerated", "Creator", "CreatedAt", "UpdatedAt", "UpdatedBy", "DeletedAt", "Version", "Visits"}
	for field, link := range check.EachField[pb.Link]() {
		same := slices.Contains(ignored, field)
		if got := isEquivalent(&pb.Link{}, link); got != same {
			t.Errorf("only the request has %s: got %t, want %t", field, got, same)
		}
		if got := slices.Equal(fingerprintKey(&pb.Link{}, "key"), fingerprintKey(link, "key")); got != same {
			t.Errorf("the fingerprint ignores %s: got %t, want %t", field, got, same)
		}
		if got, want := isEquivalent(link, link), field != "PasswordHash"; got != want {
			t.Errorf("both have %s: got %t, want %t", field, got, want)
		}
	}
}
