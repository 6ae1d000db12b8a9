package openapi

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"go.yaml.in/yaml/v3"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// expand replaces the abbreviations used in the source.
func expand(n *yaml.Node) {
	for i := 0; i+1 < len(n.Content) && n.Kind == yaml.MappingNode; i += 2 {
		value := n.Content[i+1]
		switch key := n.Content[i].Value; {
		case (key == "schema" || key == "items") && value.Kind == yaml.ScalarNode:
			set(n, key, reference("schemas", value.Value))
		case key == "headers" && value.Kind == yaml.SequenceNode:
			headers := map[string]any{}
			for _, name := range value.Content {
				headers[name.Value] = reference("headers", name.Value)
			}
			set(n, key, headers)
		case key == "parameters" && value.Kind == yaml.SequenceNode:
			set(n, key, respond.List(texts(value), func(name string) any { return reference("parameters", name) }))
		}
	}
	for _, child := range n.Content {
		expand(child)
	}
}

// copied returns n with aliases replaced by copies, so that an addition to one operation does
// not show up in others.
func copied(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	c := *n
	c.Content = make([]*yaml.Node, len(n.Content))
	for i, child := range n.Content {
		c.Content[i] = copied(child)
	}
	return &c
}

// member returns the value of a member, or nil if there is none. n may be nil.
func member(n *yaml.Node, name string) *yaml.Node {
	if n == nil {
		return nil
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == name {
			return n.Content[i+1]
		}
	}
	return nil
}

// texts returns the elements of a list of strings. n may be nil.
func texts(n *yaml.Node) []string {
	if n == nil {
		return nil
	}
	return respond.List(n.Content, func(element *yaml.Node) string { return element.Value })
}

// nodeOf converts a string, an int, or a list or map of such values to a YAML node. The members of a map are sorted by
// name. yaml.Node.Encode could do the same, but it writes the value as text and parses that text, which takes ten times
// as long.
func nodeOf(value any) *yaml.Node {
	n := &yaml.Node{Kind: yaml.SequenceNode}
	switch value := value.(type) {
	case string:
		n.Kind = yaml.ScalarNode
		n.Tag = "!!str"
		n.Value = value
	case int:
		n.Kind, n.Tag, n.Value = yaml.ScalarNode, "!!int", strconv.Itoa(value)
	case []string:
		for _, element := range value {
			n.Content = append(n.Content, nodeOf(element))
		}
	case []any:
		for _, element := range value {
			n.Content = append(n.Content, nodeOf(element))
		}
	case map[string]any:
		n.Kind = yaml.MappingNode
		for _, name := range slices.Sorted(maps.Keys(value)) {
			set(n, name, value[name])
		}
	default:
		panic(fmt.Sprintf("openapi: no node for a %T", value))
	}

	return n
}

// set replaces a member, or appends it.
func set(n *yaml.Node, name string, value any) {
	if old := member(n, name); old != nil {
		*old = *nodeOf(value)
	} else {
		n.Content = append(n.Content, nodeOf(name), nodeOf(value))
	}
}

// add appends to a list, which it creates if necessary.
func add(n *yaml.Node, name string, value any) {
	if member(n, name) == nil {
		set(n, name, []any{})
	}
	list := member(n, name)
	list.Content = append(list.Content, nodeOf(value))
}

// setHeaders adds headers to a response.
func setHeaders(response *yaml.Node, names []string) {
	if member(response, "headers") == nil {
		set(response, "headers", map[string]any{})
	}
	for _, name := range names {
		set(member(response, "headers"), name, reference("headers", name))
	}
}

// writeJSON writes a node as JSON.
func writeJSON(buf *bytes.Buffer, n *yaml.Node) error {
	switch n.Kind {
	case yaml.MappingNode, yaml.SequenceNode:
		brackets, step := "[]", 1
		if n.Kind == yaml.MappingNode {
			brackets, step = "{}", 2
		}
		buf.WriteByte(brackets[0])
		for i, child := range n.Content {
			if i > 0 {
				buf.WriteByte(",:"[i%step])
			}
			if step == 2 && i%2 == 0 { // names such as '201' are strings
				child = nodeOf(child.Value)
			}
			if err := writeJSON(buf, child); err != nil {
				return err
			}
		}
		return buf.WriteByte(brackets[1])
	case yaml.ScalarNode:
		var value any = n.Value
		if n.Tag != "!!str" {
			if err := n.Decode(&value); err != nil {
				return err
			}
		}
		if err := strictjson.Encode(buf, value); err != nil {
			return err
		}
		buf.Truncate(buf.Len() - len("\n"))
		return nil
	}
	return fmt.Errorf("openapi.yaml:%d: neither a mapping nor a list nor a value", n.Line)
}
