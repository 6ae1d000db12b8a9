package httpapi

import (
	"go/ast"
	"go/parser"
	"go/token"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
)

// Types with times or cursors are declared here and in package client. Both must have the same members, of the
// same JSON types.
func TestClientTypesAreInStep(t *testing.T) {
	for _, pair := range []struct {
		server, client any
		unread         []string // members that the client does not need
	}{
		{linkPage{}, client.LinkPage{}, nil},
		{tagPageJSON{}, client.TagPage{}, nil},
		{bulkJSON{}, client.BulkResult{}, nil},
		{statsJSON{}, client.LinkStats{}, nil},
		{keyJSON{}, client.KeyState{}, nil},
		{rowPage{}, client.KeyRowPage{}, nil},
		{statusJSON{}, client.ClusterStatus{}, nil},
		{restoredJSON{}, client.Restored{}, nil},
		{restoreJobJSON{}, client.RestoreJob{}, nil},
		{tokenJSON{}, client.Token{}, nil},
		{webhookJSON{}, client.Webhook{}, nil},
		{webhookTestJSON{}, client.WebhookTest{}, nil},
		{problemJSON{}, client.Error{}, []string{"type", "link", "invalidElements", "shortCode", "customSlug"}},
	} {
		written, read := jsonShape(reflect.TypeOf(pair.server)).(map[string]any), jsonShape(reflect.TypeOf(pair.client))
		for _, name := range pair.unread {
			delete(written, name)
		}
		if !reflect.DeepEqual(written, read) {
			t.Errorf("%T has\n%v\n%T has\n%v", pair.server, written, pair.client, read)
		}
	}
}

// jsonShape describes the JSON of a type, including the types nested in it.
func jsonShape(t reflect.Type) any {
	switch zero := reflect.Zero(t); {
	case t == reflect.TypeFor[time.Time]():
		return "string"
	case zero.CanInt() || zero.CanUint():
		return "integer"
	case t.Kind() == reflect.Pointer:
		return jsonShape(t.Elem())
	case t.Kind() == reflect.Slice:
		return []any{jsonShape(t.Elem())}
	case t.Kind() != reflect.Struct:
		return t.Kind().String()
	}
	members := map[string]any{}
	for f := range t.Fields() {
		switch name, options, _ := strings.Cut(f.Tag.Get("json"), ","); {
		case options == "string":
			members[name] = "string"
		case f.IsExported() && name != "-":
			members[name] = jsonShape(f.Type)
		}
	}
	return members
}

func TestClientHasEveryCode(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "client/codes.go", nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	constants := map[string]string{} // names by value
	for node := range ast.Preorder(file) {
		if c, ok := node.(*ast.ValueSpec); ok {
			constants[strings.Trim(c.Values[0].(*ast.BasicLit).Value, `"`)] = c.Names[0].Name
		}
	}
	for _, k := range kinds {
		if !strings.EqualFold(constants[k.code], "Code"+strings.ReplaceAll(k.code, "_", "")) {
			t.Errorf("client/codes.go needs a constant named after %q", k.code)
		}
		delete(constants, k.code)
	}
	if len(constants) > 0 {
		t.Errorf("the server never sends %v", constants)
	}
}
