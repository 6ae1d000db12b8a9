// Package optional gives a handler the methods of *cluster.Node that an httpapi.Service may lack.
//
// Programs implement httpapi.Service, so that interface cannot grow. A handler that needs a newer
// method declares it in an interface of its own, and asks for that with [Part].
package optional

import (
	"fmt"

	"github.com/kgs-cluster/kgs/cluster"
)

// Adapter is a node that stands in for a Service, and so hides its further methods.
type Adapter interface {
	// Adapted returns the Service.
	Adapted() any
}

// Part returns the node as a T. If the node lacks a method of T, Part returns the error of a
// cluster that is not upgraded yet. action completes its text, "this node cannot ...".
func Part[T any](node any, action string) (T, error) {
	if adapter, ok := node.(Adapter); ok {
		node = adapter.Adapted()
	}

	part, ok := node.(T)
	if !ok {
		return part, fmt.Errorf("%w: this node cannot %s", cluster.ErrUpgrade, action)
	}
	return part, nil
}
