package oracle

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// A node logs a short receipt in place of a long one, but never none.
func TestALinkMatchesItsRequestWithAnotherReceipt(t *testing.T) {
	asked := Op{Kind: Create, TakenKey: "abcdef", URL: "https://example.com/", Receipt: strings.Repeat("A", 200)}
	for receipt, want := range map[string]bool{"short": true, "": false} {
		create := &pb.CreateLink{TakenKey: asked.TakenKey, Link: &pb.Link{Url: asked.URL}, Receipt: []byte(receipt)}
		logged := signature(&pb.Command{Op: &pb.Command_CreateLink{CreateLink: create}})
		if got := logged == asked.signature(); got != want {
			t.Errorf("with the receipt %q, the command matches: got %v; want %v",
				receipt, got, want)
		}
	}
}
