package adapter

import (
	"context"
	"reflect"
	"slices"
)

// A wrapper such as struct{ Service } hides the TokensRequired of its node. No method of
// Service can answer in its place, and the answer "no" would make everybody an admin. So New
// looks inside the wrapper, once.
//
// It takes only this question to the wrapped node. Any other call would bypass the methods of
// the wrapper.

// tokenRules are the nodes inside a Service.
type tokenRules []tokenRule

// TokensRequired reports whether any of the nodes inside a Service requires a token. change says
// whether the request is a write. If a node cannot answer, TokensRequired returns its error instead
// of asking the next one, because a wrong "no" would make everybody an admin.
func (nodes tokenRules) TokensRequired(ctx context.Context, change bool) (bool, error) {
	for _, n := range nodes {
		required, err := n.TokensRequired(ctx, change)
		if required || err != nil {
			return required, err
		}
	}
	return false, nil
}

// tokenRulesIn returns s if it has TokensRequired, and otherwise the nodes that s wraps, at any
// depth.
func tokenRulesIn(s Service, holders []reflect.Type) tokenRules {
	search := nodeSearch{holders: holders, seen: map[any]bool{}}
	search.visit(reflect.ValueOf(s))
	return search.found
}

// nodeSearch walks through the wrappers of a Service, depth first.
type nodeSearch struct {
	holders []reflect.Type // see New
	found   tokenRules

	// seen holds the pointers that the search has followed, because they may form a cycle.
	seen map[any]bool
}

// visit adds v to s.found if v has the method TokensRequired, as *cluster.Node does. Otherwise it
// searches those fields of v that can hold a node. A program may wrap its node in a Service that
// lacks the method, and the server must still learn whether that node requires tokens.
func (s *nodeSearch) visit(v reflect.Value) {
	if v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	if !v.IsValid() {
		// The interface was nil.
		return
	}

	if v.Kind() == reflect.Pointer {
		if v.IsNil() || s.seen[v.Interface()] {
			return
		}
		s.seen[v.Interface()] = true
	}

	if n, ok := v.Interface().(tokenRule); ok {
		s.found = append(s.found, n)
		return
	}
	for _, field := range s.serviceFields(reflect.Indirect(v)) {
		s.visit(field)
	}
}

// serviceFields returns the fields of a struct that can hold a node, exported or not. These are
// nested structs, and fields whose type implements one of s.holders. It reads no other field,
// because that could race with a goroutine of the wrapper that writes it.
func (s *nodeSearch) serviceFields(v reflect.Value) (fields []reflect.Value) {
	if v.Kind() != reflect.Struct {
		return nil
	}

	for _, field := range addressable(v).Fields() {
		// Package reflect does not hand out an unexported field, but it does follow a new pointer
		// to the field's address.
		pointer := reflect.NewAt(field.Type(), field.Addr().UnsafePointer())

		if field.Kind() == reflect.Struct {
			fields = append(fields, pointer)
		} else if slices.ContainsFunc(s.holders, field.Type().Implements) {
			fields = append(fields, pointer.Elem())
		}
	}
	return fields
}

// addressable returns v if it has an address, and otherwise a copy that has one.
func addressable(v reflect.Value) reflect.Value {
	if v.CanAddr() {
		return v
	}

	copied := reflect.New(v.Type()).Elem()
	copied.Set(v)
	return copied
}
