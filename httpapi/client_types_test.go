package httpapi

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Types with times or cursors are declared in the server and in package client. Both must have the same members, of the
// same JSON types.
func TestClientTypesAreInStep(t *testing.T) {
	for _, pair := range []struct {
		server, client string
		unread         []string // members that the client does not need
	}{
		{"links.linkPage", "client.LinkPage", []string{"reserved"}},
		{"links.tagPageJSON", "client.TagPage", nil},
		{"links.BulkResult", "client.BulkResult", []string{"keys"}},
		{"visitreports.statsJSON", "client.LinkStats", nil},
		{"keys.keyJSON", "client.KeyState", nil},
		{"keys.rowPage", "client.KeyRowPage", nil},
		{"codes.updatedBatchJSON", "client.UpdatedTake", nil},
		{"members.statusJSON", "client.ClusterStatus", nil},
		{"backup.restoredJSON", "client.Restored", nil},
		{"backup.restoreJobJSON", "client.RestoreJob", nil},
		{"domains.certificateJSON", "client.Certificate", nil},
		{"tokens.tokenJSON", "client.Token", nil},
		{"webhooks.webhookJSON", "client.Webhook", nil},
		{"webhooks.webhookTestJSON", "client.WebhookTest", nil},
		{"problem.Body", "client.Error", []string{
			"type", "link", "existing", "invalidElements", "shortCode", "customSlug", "domain",
			"field", "hint", "rule", "due", "more_due", "message", // for forms
		}},
	} {
		written, read := jsonShape(t, pair.server).(map[string]any), jsonShape(t, pair.client)
		for _, name := range pair.unread {
			delete(written, name)
		}
		if diff := check.Diff[any](read, written); diff != "" {
			t.Errorf("the members differ (-%s +%s):\n%s", pair.server, pair.client, diff)
		}
	}
}

// jsonShape describes the JSON of a type such as "client.Link", including the types nested in it.
func jsonShape(t *testing.T, name string) any {
	pkg, _, _ := strings.Cut(name, ".")
	var shape func(ast.Expr) any
	shape = func(e ast.Expr) any {
		switch e := e.(type) {
		case *ast.StarExpr:
			return shape(e.X)
		case *ast.ArrayType:
			return []any{shape(e.Elt)}
		case *ast.StructType:
			members := map[string]any{}
			for _, field := range e.Fields.List {
				switch member, options := jsonTag(field); {
				case options == "string":
					members[member] = "string"
				case member != "-" && (field.Names == nil || field.Names[0].IsExported()):
					members[member] = shape(field.Type)
				}
			}
			return members
		}
		switch name := types.ExprString(e); {
		case name == "time.Time":
			return "string"
		case strings.HasPrefix(strings.TrimPrefix(name, "u"), "int"):
			return "integer"
		case types.Universe.Lookup(name) != nil:
			return name
		case strings.Contains(name, "."):
			return jsonShape(t, name)
		default:
			return jsonShape(t, pkg+"."+name)
		}
	}
	return shape(declaredType(t, name))
}

func jsonTag(field *ast.Field) (name, options string) {
	if field.Tag != nil {
		name, options, _ = strings.Cut(reflect.StructTag(strings.Trim(field.Tag.Value, "`")).Get("json"), ",")
	}
	return name, options
}

// declaredType returns the declaration of a type such as "keys.keyJSON". It reads the source, because most types of
// responses are not exported.
func declaredType(t *testing.T, name string) ast.Expr {
	t.Helper()
	pkg, local, _ := strings.Cut(name, ".")
	for _, file := range sourceFiles(t) {
		if file.Name.Name != pkg {
			continue
		}
		for n := range ast.Preorder(file) {
			if spec, ok := n.(*ast.TypeSpec); ok && spec.Name.Name == local {
				return spec.Type
			}
		}
	}
	t.Fatalf("there is no type %s", name)
	return nil
}

// sourceFiles returns the client, linkfile and the internal packages, without their tests.
func sourceFiles(t *testing.T) []*ast.File {
	t.Helper()
	files, err := parsedSource()
	check.NoError(t, err)
	return files
}

var parsedSource = sync.OnceValues(func() (files []*ast.File, err error) {
	for _, pattern := range []string{"client/*.go", "linkfile/*.go", "internal/*/*.go", "internal/*/*/*.go"} {
		names, _ := filepath.Glob(pattern) // fails only for a bad pattern
		for _, name := range names {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
			if err != nil {
				return nil, err
			}
			files = append(files, file)
		}
	}
	return files, nil
})

func TestClientHasEveryCode(t *testing.T) {
	file, err := parser.ParseFile(token.NewFileSet(), "client/error_codes.go", nil, 0)
	check.NoError(t, err)
	constants := map[string]string{} // names by value
	for node := range ast.Preorder(file) {
		if c, ok := node.(*ast.ValueSpec); ok {
			constants[strings.Trim(c.Values[0].(*ast.BasicLit).Value, `"`)] = c.Names[0].Name
		}
	}
	for _, k := range problem.Kinds {
		if !strings.EqualFold(constants[k.Code], "Code"+strings.ReplaceAll(k.Code, "_", "")) {
			t.Errorf("client/error_codes.go lacks a constant named after %q: run make reference", k.Code)
		}
		delete(constants, k.Code)
	}
	if len(constants) > 0 {
		t.Errorf("the server never sends %v", constants)
	}
}
