package optional

import (
	"context"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
)

type freshener interface {
	CatchUp(ctx context.Context, level cluster.Level) error
}

// keyspaceReader is a part of every httpapi.Service.
type keyspaceReader interface {
	Keyspace(ctx context.Context, level cluster.Level, name string) (cluster.KeyspaceStats, error)
}

// CatchUp waits until the node's state is as fresh as the level requires. A handler calls it before
// it reads the state machine directly.
func CatchUp(ctx context.Context, node any, level cluster.Level) error {
	if own, err := Part[freshener](node, "catch up"); err == nil {
		return own.CatchUp(ctx, level)
	}

	// A Service without that method still has to catch up for a read at this level.
	reader, err := Part[keyspaceReader](node, "catch up")
	if err != nil {
		return err
	}
	_, err = reader.Keyspace(ctx, level, fsm.DefaultKeyspace)
	return err
}
