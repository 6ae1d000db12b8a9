package httpapi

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

// TokensRequired fails closed: it returns false, nil only if every node does.
func (nodes tokenRules) TokensRequired(ctx context.Context, change bool) (bool, error) {
	for _, n := range nodes {
		if required, err := n.TokensRequired(ctx, change); required || err != nil {
			return required, err
		}
	}
	return false, nil
}

// tokenRulesIn returns s if it has TokensRequired, and otherwise the nodes that s wraps, at any
// depth.
func tokenRulesIn(s Service) (nodes tokenRules) {
	seen := map[any]bool{} // pointers, which may form a cycle
	var search func(v reflect.Value)
	search = func(v reflect.Value) {
		if v.Kind() == reflect.Interface {
			v = v.Elem()
		}

		if v.Kind() == reflect.Pointer {
			if v.IsNil() || seen[v.Interface()] {
				return
			}
			seen[v.Interface()] = true
		}

		if !v.IsValid() {
			return
		}
		if n, ok := v.Interface().(tokenRule); ok {
			nodes = append(nodes, n)
			return
		}

		for _, field := range serviceFields(reflect.Indirect(v)) {
			search(field)
		}
	}

	search(reflect.ValueOf(s))
	return nodes
}

// serviceFields returns the fields of a struct that can hold a node, exported or not. It reads
// no others, because the wrapper may be changing them.
func serviceFields(v reflect.Value) (fields []reflect.Value) {
	if v.Kind() != reflect.Struct {
		return nil
	}

	if !v.CanAddr() {
		copied := reflect.New(v.Type()).Elem()
		copied.Set(v)
		v = copied
	}

	for _, field := range v.Fields() {
		pointer := reflect.NewAt(field.Type(), field.Addr().UnsafePointer()) // unlike field, readable if unexported
		if field.Kind() == reflect.Struct {
			fields = append(fields, pointer)
		} else if slices.ContainsFunc(serviceParts, field.Type().Implements) {
			fields = append(fields, pointer.Elem())
		}
	}
	return fields
}

var serviceParts = []reflect.Type{
	reflect.TypeFor[KeyService](), reflect.TypeFor[LinkService](), reflect.TypeFor[ClusterService](),
	reflect.TypeFor[TokenService](), reflect.TypeFor[SnapshotService](), reflect.TypeFor[HealthService](),
}
