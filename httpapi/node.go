package httpapi

import (
	"reflect"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi/internal/adapter"
)

// node is what the handlers can rely on.
type node interface {
	Service
	adapter.Later
}

var _ node = (*cluster.Node)(nil)

// adapt returns a *cluster.Node as it is, and completes any other Service.
func adapt(s Service) node {
	if complete, ok := s.(node); ok {
		return complete
	}

	parts := []reflect.Type{
		reflect.TypeFor[KeyService](),
		reflect.TypeFor[LinkService](),
		reflect.TypeFor[ClusterService](),
		reflect.TypeFor[TokenService](),
		reflect.TypeFor[SnapshotService](),
		reflect.TypeFor[HealthService](),
	}
	return struct {
		Service
		adapter.Adapter
	}{s, adapter.New(s, parts)}
}
