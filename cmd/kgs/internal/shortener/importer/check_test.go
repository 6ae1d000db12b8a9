package importer

import (
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestMatchesRowComparesEveryField(t *testing.T) {
	ignored := []string{
		"Domain", "Alias", "Key", "Keyspace", "Receipt", // they select the link
		"FindIfExists", "IdempotencyKey", "History", // they only matter when it is created
		"TTL", // rows have ExpiresAt instead
	}
	for field, row := range check.EachField[client.NewLink]() {
		if got, want := matchesRow(client.Link{Redirect: 302}, *row), slices.Contains(ignored, field); got != want {
			t.Errorf("only the row has %s: got %t, want %t", field, got, want)
		}
	}
}
