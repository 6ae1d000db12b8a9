package httpapi

import (
	"context"
	"io"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Service is the node as this package uses it. Pass a *cluster.Node. To log, measure or refuse
// requests, wrap the [Server], which is an [net/http.Handler], in middleware.
//
// Other implementations work with limits. All their methods must be safe for concurrent use, and
// return soon after the context is done, with an error of package cluster or fsm. Features that
// came after the first release, such as domains and webhooks, need further methods of
// *cluster.Node, so a wrapper should embed that type. Without those methods, their routes answer
// like a cluster that is not upgraded yet.
//
// A wrapper requires tokens whenever its node does, if the node is in a field whose type
// implements Service or one of its parts when New is called. A Service that reaches its node in
// another way, such as a closure or a network, must forward cluster.Node.TokensRequired or set
// Config.Auth.
type Service interface {
	KeyService
	LinkService
	ClusterService
	TokenService
	SnapshotService
	HealthService
}

// KeyService issues keys and shows the key tables.
type KeyService interface {
	TakeKeys(ctx context.Context, r cluster.TakeRequest) (cluster.Keys, error)
	ReturnKeys(ctx context.Context, as string, receipt []byte, keys []string, idem *cluster.Idempotency) cluster.Outcome
	Key(ctx context.Context, l cluster.Level, space, key string) (fsm.KeyState, error)
	Keyspaces(ctx context.Context, l cluster.Level) ([]cluster.KeyspaceStats, error)
	Keyspace(ctx context.Context, l cluster.Level, name string) (cluster.KeyspaceStats, error)
	CreateKeyspace(ctx context.Context, r cluster.KeyspaceRequest, idem *cluster.Idempotency) (cluster.CreatedKeyspace, error)
	UpdateKeyspace(ctx context.Context, name string, grow *bool, idem *cluster.Idempotency) (cluster.CreatedKeyspace, error)
	KeyRows(ctx context.Context, l cluster.Level, used bool, space string, from cluster.KeyPlace, limit int) ([]cluster.KeyRow, error)
}

// LinkService stores links. CreateLinks returns outcomes in the order of its argument. Visits
// and Link also return the key as it is stored, which may differ in case from the requested
// one.
type LinkService interface {
	CreateLinks(ctx context.Context, rs []cluster.CreateRequest) []cluster.Outcome
	UpdateLink(ctx context.Context, u *pb.UpdateLink, idem *cluster.Idempotency) cluster.Outcome
	DeleteLink(ctx context.Context, as, key string, idem *cluster.Idempotency) cluster.Outcome
	VisitLink(ctx context.Context, key string) cluster.Outcome
	AddVisits(ctx context.Context, v *pb.AddVisits) error
	Visits(ctx context.Context, l cluster.Level, key string) (at string, v *pb.Visits, err error)
	Link(ctx context.Context, l cluster.Level, key string) (at string, link *pb.Link, err error)
	Links(ctx context.Context, l cluster.Level, q fsm.LinkQuery) (cluster.LinkPage, error)
	WatchLinks(ctx context.Context, after fsm.ChangeID) (*fsm.LinkWatch, error)
	Tags(ctx context.Context, l cluster.Level, after string, limit int) ([]string, error)
	Counts(ctx context.Context, l cluster.Level) (cluster.Counts, error)
}

// ClusterService shows and changes the cluster's membership.
type ClusterService interface {
	ID() string
	Status(ctx context.Context) (cluster.Status, error)
	Join(ctx context.Context, r cluster.JoinRequest) error
	Remove(ctx context.Context, id string, force bool) error
	Transfer(ctx context.Context, to string) error
}

// TokenService manages tokens. If authentication is on, Authenticate is called for every
// request, so it must nearly always answer from memory.
type TokenService interface {
	Authenticate(ctx context.Context, token string) (fsm.Bearer, error)
	CreateToken(ctx context.Context, r cluster.TokenRequest) (cluster.CreatedToken, error)
	RevokeToken(ctx context.Context, id string, idem *cluster.Idempotency) cluster.Outcome
	Tokens(ctx context.Context, l cluster.Level) ([]fsm.IdentifiedToken, error)
}

// SnapshotService writes and restores backups. The context of Backup limits only the time until
// its first byte.
type SnapshotService interface {
	Backup(ctx context.Context, w io.Writer) error
	RestoreBackup(ctx context.Context, r io.Reader, request cluster.RestoreRequest) (cluster.RestoreResult, error)
}

// HealthService answers from memory and never blocks.
type HealthService interface {
	// Ready returns the checks that /readyz shows.
	Ready() []cluster.Check

	// Age returns how old this node's answers may be, and whether it is the leader.
	Age() (age time.Duration, leading bool)
}
