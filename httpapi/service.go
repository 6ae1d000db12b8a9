package httpapi

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// Service is the node as this package uses it, implemented by *cluster.Node. All methods are safe for
// concurrent use. They return soon after the context is done, with an error of package cluster or fsm.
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

// LinkService stores links. CreateLinks returns outcomes in the order of its argument. Visits and Link also
// return the key as it is stored, which may differ in case from the requested one.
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

// TokenService manages tokens. If authentication is on, Authenticate is called for every request, so it must
// nearly always answer from memory.
type TokenService interface {
	Authenticate(ctx context.Context, token string) (fsm.Bearer, error)
	CreateToken(ctx context.Context, r cluster.TokenRequest) (cluster.CreatedToken, error)
	RevokeToken(ctx context.Context, id string, idem *cluster.Idempotency) cluster.Outcome
	Tokens(ctx context.Context, l cluster.Level) ([]fsm.IdentifiedToken, error)
}

// SnapshotService writes and restores backups. The context of Backup limits only the time until its first
// byte.
type SnapshotService interface {
	Backup(ctx context.Context, w io.Writer) error
	RestoreBackup(ctx context.Context, r io.Reader, request cluster.RestoreRequest) (cluster.RestoreResult, error)
}

// HealthService answers from memory and never blocks.
type HealthService interface {
	Ready() []cluster.Check
	// Age returns how old this node's answers may be, and whether it is the leader.
	Age() (age time.Duration, leading bool)
}

// fullService adds the methods that *cluster.Node gained after the first release. Adding them to Service
// would break its other implementations.
type fullService interface {
	Service
	// FindLinks calls found for each key, with a nil link if there is none.
	FindLinks(ctx context.Context, keys []string, found func(i int, at string, link *pb.Link)) error
	// Now returns the time by which links expire. This machine's clock may be wrong.
	Now() time.Time
	SetClock(ctx context.Context, now time.Time, from string) (cluster.ClockSet, error)
	Readmit(ctx context.Context, id string) error
	ChangeKeyspace(ctx context.Context, c cluster.KeyspaceChange, idem *cluster.Idempotency) (cluster.CreatedKeyspace, error)
}

// complete implements the missing methods of s.
func complete(s Service) fullService {
	if full, ok := s.(fullService); ok {
		return full
	}
	return earlierService{s}
}

type earlierService struct{ Service }

func (earlierService) Now() time.Time { return time.Now() }

func (earlierService) SetClock(context.Context, time.Time, string) (cluster.ClockSet, error) {
	return cluster.ClockSet{}, refusef(kindNotFound, "this node has no replicated clock that can be set")
}

func (earlierService) Readmit(context.Context, string) error {
	return refusef(kindNotFound, "this node does not support readmission")
}

func (s earlierService) ChangeKeyspace(ctx context.Context, c cluster.KeyspaceChange, idem *cluster.Idempotency) (cluster.CreatedKeyspace, error) {
	if c.RequireReceipt != nil {
		return cluster.CreatedKeyspace{}, refusef(kindNotFound, "this node has no key spaces that require receipts")
	}
	if c.Floor != 0 {
		return cluster.CreatedKeyspace{}, refusef(kindNotFound, "this node cannot raise floors")
	}
	return s.UpdateKeyspace(ctx, c.Name, c.Grow, idem)
}

func (s earlierService) FindLinks(ctx context.Context, keys []string, found func(i int, at string, link *pb.Link)) error {
	for i, key := range keys {
		at, link, err := s.Link(ctx, cluster.Linearizable, key)
		if err != nil && !errors.Is(err, fsm.ErrLinkNotFound) {
			return err
		}
		found(i, at, link)
	}
	return nil
}
