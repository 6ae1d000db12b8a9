package openapi

import (
	"slices"
	"testing"

	"go.yaml.in/yaml/v3"
)

// Generators for Java and C# give an integer without a format 32 bits. The number of keys that a
// new node has left needs more.
func TestIntegersHave64Bits(t *testing.T) {
	var visit func(n *yaml.Node)
	visit = func(n *yaml.Node) {
		if isInteger(n) {
			if format := member(n, "format"); format == nil || format.Value != "int64" {
				t.Errorf("openapi.yaml:%d: the integer needs format: int64", n.Line)
			}
		}

		for _, child := range n.Content {
			visit(child)
		}
	}
	visit(parse(t, string(document)))
}

func isInteger(schema *yaml.Node) bool {
	kind := member(schema, "type")
	if schema.Kind != yaml.MappingNode || kind == nil {
		return false
	}
	return kind.Value == "integer" || kind.Kind == yaml.SequenceNode && slices.Contains(texts(kind), "integer")
}
