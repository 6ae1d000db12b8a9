package optional

import (
	"context"
	"errors"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
)

var (
	errRead    = errors.New("the read has failed")
	errCatchUp = errors.New("catching up has failed")
)

type olderService struct{}

func (olderService) Keyspace(context.Context, cluster.Level, string) (cluster.KeyspaceStats, error) {
	return cluster.KeyspaceStats{}, errRead
}

type newerService struct{ olderService }

func (newerService) CatchUp(context.Context, cluster.Level) error { return errCatchUp }

func TestCatchUpReadsOnlyIfTheMethodIsMissing(t *testing.T) {
	check.ErrorIs(t, CatchUp(t.Context(), newerService{}, cluster.Linearizable), errCatchUp)
	check.ErrorIs(t, CatchUp(t.Context(), olderService{}, cluster.Linearizable), errRead)
}
