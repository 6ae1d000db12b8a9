package openapi

import (
	"bytes"
	"errors"
	"fmt"

	"go.yaml.in/yaml/v3"

	"github.com/kgs-cluster/kgs/httpapi/internal/strictjson"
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
			list := []any{}
			for _, name := range value.Content {
				list = append(list, reference("parameters", name.Value))
			}
			set(n, key, list)
		}
	}
	for _, child := range n.Content {
		expand(child)
	}
}

// copied returns n with aliases replaced by copies, so that an addition to one operation does not show up in
// others.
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

// set replaces a member, or appends it.
func set(n *yaml.Node, name string, value any) {
	var node yaml.Node
	if err := node.Encode(value); err != nil {
		panic(err) // only called with values that can be encoded
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == name {
			n.Content[i+1] = &node
			return
		}
	}
	n.Content = append(n.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: name}, &node)
}

// add appends to a list, which it creates if necessary.
func add(n *yaml.Node, name string, value any) {
	var list []any
	if old := member(n, name); old != nil {
		_ = old.Decode(&list)
	}
	set(n, name, append(list, value))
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

// appendYAML appends a node as JSON.
func appendYAML(dst []byte, n *yaml.Node) (_ []byte, err error) {
	switch n.Kind {
	case yaml.MappingNode, yaml.SequenceNode:
		brackets, step := "[]", 1
		if n.Kind == yaml.MappingNode {
			brackets, step = "{}", 2
		}
		dst = append(dst, brackets[0])
		for i, child := range n.Content {
			if i > 0 {
				dst = append(dst, ",:"[i%step])
			}
			if step == 2 && i%2 == 0 { // names such as '201' are strings
				child = &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: child.Value}
			}
			if dst, err = appendYAML(dst, child); err != nil {
				return nil, err
			}
		}
		return append(dst, brackets[1]), nil
	case yaml.ScalarNode:
		var value any
		var buf bytes.Buffer
		if err := errors.Join(n.Decode(&value), strictjson.Encode(&buf, value)); err != nil {
			return nil, err
		}
		return append(dst, bytes.TrimRight(buf.Bytes(), "\n")...), nil
	}
	return nil, fmt.Errorf("openapi.yaml:%d: neither a mapping nor a list nor a value", n.Line)
}
