package adapter

import (
	"context"
	"io"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/core/codes"
)

// Later are the methods of *cluster.Node that came after the first release, and that the handlers
// rely on.
//
// This list is closed. A handler gets any further method with optional.Part, which needs no
// fallback.
type Later interface {
	basics
	tokenRule
	changeAuthenticator
	replayMemory
	stateReader
	codeStore
	domainStore
	linkLister
	tagCounter
	retainer
	linkChanger
	unlocker
	visitSums
	visitReporter
	visitRecorder
	restoreJobs
	webhookStore
	webhookLeader
	voterLister
}

// The parts of Later. A Service may have any of them, but each only as a whole.
type (
	basics interface {
		FindLinks(ctx context.Context, keys []string, found func(i int, at string, link *pb.Link)) error
		Now() time.Time
		SetClock(ctx context.Context, now time.Time, from string) (cluster.ClockSet, error)
		Readmit(ctx context.Context, id string) error
		ChangeKeyspace(ctx context.Context, c cluster.KeyspaceChange, idem *cluster.Idempotency) (cluster.CreatedKeyspace, error)
	}

	tokenRule interface {
		TokensRequired(ctx context.Context, change bool) (bool, error)
	}

	changeAuthenticator interface {
		AuthenticateChange(ctx context.Context, token string) (fsm.Bearer, error)
	}

	replayMemory interface {
		Remembers(idempotencyKey string) bool
	}

	stateReader interface {
		Machine() *fsm.Machine
	}

	codeStore interface {
		codes.Store
	}

	domainStore interface {
		DomainSet() *fsm.DomainSet
		Domains(ctx context.Context, l cluster.Level) ([]*pb.Domain, error)
		PutDomain(ctx context.Context, put *pb.PutDomain, idem *cluster.Idempotency) (*pb.Domain, cluster.Outcome)
		DeleteDomain(ctx context.Context, name string, idem *cluster.Idempotency) cluster.Outcome
	}

	linkLister interface {
		List(ctx context.Context, l cluster.Level, q fsm.ListQuery) (fsm.List, error)
	}

	tagCounter interface {
		TagCounts(ctx context.Context, l cluster.Level, q fsm.TagQuery) (page []fsm.NamedCount, next string, err error)
	}

	retainer interface {
		Retention(ctx context.Context, l cluster.Level) (fsm.Retention, error)
		SetRetention(ctx context.Context, op *pb.SetRetention, idem *cluster.Idempotency) cluster.Outcome
	}

	linkChanger interface {
		ChangeLinks(ctx context.Context, changes []cluster.LinkChange) []cluster.Outcome
	}

	unlocker interface {
		VisitUnlocked(ctx context.Context, key, passwordHash string) cluster.Outcome
	}

	visitSums interface {
		SumVisits(ctx context.Context, l cluster.Level, domain, tag string) (*pb.Visits, error)
		TagTotals(ctx context.Context, l cluster.Level, domain string, tags []string) ([]fsm.TagTotal, error)
		UnknownVisits(ctx context.Context, l cluster.Level, domain string) (*pb.Visits, error)
		DeleteVisits(ctx context.Context, d *pb.DeleteVisits, idem *cluster.Idempotency) (uint64, cluster.Outcome)
		CountsHours() error
	}

	visitReporter interface {
		ReportVisits(ctx context.Context, l cluster.Level, q fsm.VisitQuery) (fsm.VisitReport, error)
		VisitedLinks(ctx context.Context, l cluster.Level, q fsm.VisitedQuery) (fsm.VisitedLinks, error)
	}

	visitRecorder interface {
		RecordVisits(ctx context.Context, batch *pb.RecordVisits) error
		KeepVisits(batches []*pb.RecordVisits) error
	}

	restoreJobs interface {
		StartRestore(ctx context.Context, r io.Reader, request cluster.RestoreRequest) (cluster.StartedRestore, error)
		Restores(ctx context.Context, l cluster.Level) ([]cluster.RestoreJob, error)
		CancelRestore(ctx context.Context, id string) (found bool, err error)
	}

	webhookStore interface {
		Webhooks(ctx context.Context, l cluster.Level) ([]*pb.Webhook, error)
		PutWebhook(ctx context.Context, op *pb.PutWebhook, idem *cluster.Idempotency) (*pb.Webhook, cluster.Outcome)
		DeleteWebhook(ctx context.Context, id string, idem *cluster.Idempotency) cluster.Outcome
	}

	webhookLeader interface {
		AwaitLeading(ctx context.Context) (context.Context, error)
		RecordDelivery(ctx context.Context, op *pb.RecordDelivery) error
	}

	voterLister interface {
		Voters() []string
	}
)
