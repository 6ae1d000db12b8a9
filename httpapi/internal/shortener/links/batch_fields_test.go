package links

import (
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestIsRequestedComparesEveryField(t *testing.T) {
	ignored := []string{"Alias", "WasGenerated", "Owner", "Creator", "CreatedAt", "UpdatedAt", "UpdatedBy", "DeletedAt", "Version", "Visits"}
	for field, link := range check.EachField[pb.Link]() {
		if got, want := isRequested(&pb.Link{}, &pb.CreateLink{Link: link}), slices.Contains(ignored, field); got != want {
			t.Errorf("only the request has %s: got %t, want %t", field, got, want)
		}
		if !isRequested(link, &pb.CreateLink{Link: link}) {
			t.Errorf("a link with %s differs from its own request", field)
		}
	}
}
