package importer

import (
	"reflect"
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/linkfile"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestEveryFieldIsComparedAndOverwritten(t *testing.T) {
	ignored := []string{
		"Domain", "Alias", "Key", "Keyspace", "Receipt", // they select the link
		"FindIfExists", "IdempotencyKey", "History", // they only matter when it is created
		"TTL", // rows have ExpiresAt instead
	}
	for field, row := range check.EachField[client.NewLink]() {
		fields := differences(client.Link{Redirect: 302}, *row)
		if got, want := fields == nil, slices.Contains(ignored, field); got != want {
			t.Errorf("only the row has %s: got the differences %q, want none: %t", field, fields, want)
		}
		if fields != nil && reflect.DeepEqual(changeTo(*row, fields), changeTo(client.NewLink{}, fields)) {
			t.Errorf("only the row has %s: the change does not set it", field)
		}
	}
}

func TestARowWithoutItsHistoryHasTheVisitsThatAreLeft(t *testing.T) {
	link := client.Link{Redirect: 302, MaxVisits: 10, Visits: 3}
	im := options{overwrite: true}.newImporter(previewStore{})

	got := im.settle(t.Context(), link, linkfile.Row{Link: client.NewLink{MaxVisits: 7}}, client.BatchResult{})
	if got.overwritten != nil {
		t.Errorf("got the differences %q, want none", got.overwritten)
	}
}

// A field that the request lacks would look like another password, see hasOtherPassword.
func TestTheRequestForALinkHasEveryField(t *testing.T) {
	for field, link := range check.EachField[client.Link]() {
		_, isWritable := reflect.TypeFor[client.NewLink]().FieldByName(field)
		if !isWritable || field == "Alias" || field == "PasswordHash" { // of a Link, these are a flag and a secret
			continue
		}

		if reflect.DeepEqual(requestFor(*link), client.NewLink{}) {
			t.Errorf("requestFor ignores %s", field)
		}
	}
}
