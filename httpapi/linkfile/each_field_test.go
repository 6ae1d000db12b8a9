package linkfile

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// notValues are the fields of a new link that select it, or only matter when it is created.
var notValues = []string{"Domain", "Alias", "Key", "Keyspace", "Receipt", "FindIfExists", "IdempotencyKey", "History", "TTL"}

func TestEachFieldMakesTwoRowsDiffer(t *testing.T) {
	for field, link := range check.EachField[client.NewLink]() {
		if !slices.Contains(notValues, field) && hashLink(*link) == hashLink(client.NewLink{}) {
			t.Errorf("hashLink ignores %s", field)
		}
	}
}

func TestAFileMayLeaveOutEachField(t *testing.T) {
	known := []string{"url", "password_hash"} // each row has a URL, and "password" stands for its hash
	for _, o := range origins {
		known = append(known, o.field)
	}

	for field := range reflect.TypeFor[client.NewLink]().Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if !slices.Contains(notValues, field.Name) && !slices.Contains(known, name) {
			t.Errorf("origins lacks %s, so --overwrite clears it if the file has no such column", name)
		}
	}
}
