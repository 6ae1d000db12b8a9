package openapi

import (
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// Generators for Java and C# give an integer without a format 32 bits. The number of keys that a
// new node has left needs more.
func TestIntegersHave64Bits(t *testing.T) {
	walk(parse(t, string(document)), func(n *yaml.Node) {
		if format := member(n, "format"); isInteger(n) && (format == nil || format.Value != "int64") {
			t.Errorf("openapi.yaml:%d: the integer needs format: int64", n.Line)
		}
	})
}

// oapi-codegen makes a type of each schema and each parameter, and refuses two with one name.
func TestNoParameterHasTheNameOfASchema(t *testing.T) {
	components := member(parse(t, string(document)), "components")
	for pair := range slices.Chunk(member(components, "parameters").Content, 2) {
		name := pair[0]
		if member(member(components, "schemas"), name.Value) != nil {
			t.Errorf("openapi.yaml:%d: %s is also a schema; rename the parameter", name.Line, name.Value)
		}
	}
}

func TestReferencesLeadSomewhere(t *testing.T) {
	doc := parse(t, string(document))
	walk(doc, func(n *yaml.Node) {
		ref := member(n, "$ref")
		if ref == nil {
			return
		}

		target := doc
		for name := range strings.SplitSeq(strings.TrimPrefix(ref.Value, "#/"), "/") {
			target = member(target, name)
		}
		if target == nil {
			t.Errorf("openapi.yaml refers to %s, which does not exist", ref.Value)
		}
	})
}

// walk calls visit for n and everything in it.
func walk(n *yaml.Node, visit func(*yaml.Node)) {
	visit(n)
	for _, child := range n.Content {
		walk(child, visit)
	}
}

func isInteger(schema *yaml.Node) bool {
	kind := member(schema, "type")
	if schema.Kind != yaml.MappingNode || kind == nil {
		return false
	}
	return kind.Value == "integer" || kind.Kind == yaml.SequenceNode && slices.Contains(texts(kind), "integer")
}
