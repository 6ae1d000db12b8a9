package adapter

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

// Service are the methods of httpapi.Service that the fallback builds on.
type Service interface {
	UpdateKeyspace(ctx context.Context, name string, grow *bool, idem *cluster.Idempotency) (cluster.CreatedKeyspace, error)
	UpdateLink(ctx context.Context, u *pb.UpdateLink, idem *cluster.Idempotency) cluster.Outcome
	DeleteLink(ctx context.Context, as, key string, idem *cluster.Idempotency) cluster.Outcome
	Visits(ctx context.Context, l cluster.Level, key string) (at string, v *pb.Visits, err error)
	Link(ctx context.Context, l cluster.Level, key string) (at string, link *pb.Link, err error)
	Links(ctx context.Context, l cluster.Level, q fsm.LinkQuery) (cluster.LinkPage, error)
	Counts(ctx context.Context, l cluster.Level) (cluster.Counts, error)
	Authenticate(ctx context.Context, token string) (fsm.Bearer, error)
	RestoreBackup(ctx context.Context, r io.Reader, request cluster.RestoreRequest) (cluster.RestoreResult, error)
}

// fallback builds the later methods of a node on those of Service. Where it cannot, it
// answers like a cluster that is not upgraded yet. It has no TokensRequired on purpose; see
// tokenRulesIn.
type fallback struct{ Service }

var (
	errNoDomains   = needsUpgrade("this node has only the default domain")
	errNoIndexes   = needsUpgrade("this node has neither indexes for lists nor versions of links")
	errNoVisitSums = needsUpgrade("this node has only the visits of single links by day")
	errNoJournal   = needsUpgrade("this node has no journal of visits")
	errNoCodes     = needsUpgrade("this node has no redeemable key spaces")
	errNoWebhooks  = needsUpgrade("this node has no webhooks")
)

func needsUpgrade(why string) error {
	return fmt.Errorf("%w: %s", cluster.ErrUpgrade, why)
}

// FindLinks reads the links one by one, and calls found for each key. i is the index in keys, and
// at is the spelling under which the link is stored. link is nil if the key has none.
func (s fallback) FindLinks(ctx context.Context, keys []string, found func(i int, at string, link *pb.Link)) error {
	for i, key := range keys {
		at, link, err := s.Link(ctx, cluster.Linearizable, key)
		if err != nil && !errors.Is(err, fsm.ErrLinkNotFound) {
			return err
		}
		found(i, at, link)
	}
	return nil
}

func (fallback) Now() time.Time { return time.Now() }

func (fallback) SetClock(context.Context, time.Time, string) (cluster.ClockSet, error) {
	return cluster.ClockSet{}, problem.NotFound.Errorf("this node has no replicated clock that can be set")
}

func (fallback) Readmit(context.Context, string) error {
	return problem.NotFound.Errorf("this node does not support readmission")
}

// ChangeKeyspace can only change whether a key space grows.
func (s fallback) ChangeKeyspace(ctx context.Context, c cluster.KeyspaceChange, idem *cluster.Idempotency) (cluster.CreatedKeyspace, error) {
	if err := refuseNewerChanges(c); err != nil {
		return cluster.CreatedKeyspace{}, err
	}
	return s.UpdateKeyspace(ctx, c.Name, c.Grow, idem)
}

// refuseNewerChanges refuses the fields that Service.UpdateKeyspace does not have.
func refuseNewerChanges(c cluster.KeyspaceChange) error {
	switch {
	case c.RequireReceipt != nil:
		return problem.NotFound.Errorf("this node has no key spaces that require receipts")
	case c.Restricted != nil:
		return problem.NotFound.Errorf("this node cannot restrict key spaces")
	case c.Retired != nil:
		return problem.NotFound.Errorf("this node cannot retire key spaces")
	case c.AcceptLostRedemptions:
		return errNoCodes
	case c.Floor != 0:
		return problem.NotFound.Errorf("this node cannot raise floors")
	}
	return nil
}

func (fallback) Codes(context.Context, cluster.Level, string) (fsm.CodeReader, error) {
	return nil, errNoCodes
}

func (fallback) VerifyCode(context.Context, string, string) (fsm.CodeState, error) {
	return fsm.CodeState{}, errNoCodes
}

func (fallback) ChangeCode(context.Context, *pb.ChangeCode, *cluster.Idempotency) (*pb.CodeChange, cluster.Outcome) {
	return nil, cluster.Outcome{Err: errNoCodes}
}

func (fallback) RevokeTake(context.Context, *pb.RevokeTake, *cluster.Idempotency) cluster.Outcome {
	return cluster.Outcome{Err: errNoCodes}
}

func (s fallback) AuthenticateChange(ctx context.Context, token string) (fsm.Bearer, error) {
	return s.Authenticate(ctx, token)
}

func (fallback) Remembers(string) bool { return false }

func (fallback) Voters() []string { return nil }

func (fallback) Machine() *fsm.Machine { return nil }

func (fallback) DomainSet() *fsm.DomainSet { return nil }

// Domains returns the default domain, which has all links.
func (s fallback) Domains(ctx context.Context, l cluster.Level) ([]*pb.Domain, error) {
	counts, err := s.Counts(ctx, l)
	return []*pb.Domain{{Name: fsm.DefaultDomain, Links: counts.Links}}, err
}

func (fallback) PutDomain(context.Context, *pb.PutDomain, *cluster.Idempotency) (*pb.Domain, cluster.Outcome) {
	return nil, cluster.Outcome{Err: errNoDomains}
}

func (fallback) DeleteDomain(context.Context, string, *cluster.Idempotency) cluster.Outcome {
	return cluster.Outcome{Err: errNoDomains}
}

// List can only list links by key. It filters each page after reading it, so a page may be short.
func (s fallback) List(ctx context.Context, level cluster.Level, q fsm.ListQuery) (fsm.List, error) {
	if q.Order != fsm.ByKey || q.Window.Order != fsm.ByKey || q.WithTotal || q.WithVisits {
		return fsm.List{}, errNoIndexes
	}

	// Service.Links filters by one tag and one text. That text leaves q, so that no link is searched
	// for it twice. The tag stays, because checking it again is cheap.
	plain := fsm.LinkQuery{After: q.After, Limit: q.Limit}
	if len(q.Tags) > 0 {
		plain.Tag = q.Tags[0]
	}
	if len(q.Texts) > 0 {
		plain.Text = q.Texts[0]
		q.Texts = q.Texts[1:]
	}

	page, err := s.Links(ctx, level, plain)

	// The other filters apply here, to a copy, because the page belongs to the Service.
	links := slices.DeleteFunc(slices.Clone(page.Links), func(l fsm.KeyedLink) bool {
		return !q.Matches(l.Key, l.Link)
	})
	return fsm.List{Links: links, Next: page.Next, Index: page.Index}, err
}

func (fallback) TagCounts(context.Context, cluster.Level, fsm.TagQuery) ([]fsm.NamedCount, string, error) {
	return nil, "", errNoIndexes
}

func (fallback) Retention(context.Context, cluster.Level) (fsm.Retention, error) {
	return fsm.DefaultRetention, nil
}

func (fallback) SetRetention(context.Context, *pb.SetRetention, *cluster.Idempotency) cluster.Outcome {
	err := problem.UpgradePending.Errorf("this node cannot keep expired links longer")
	return cluster.Outcome{Err: err}
}

// ChangeLinks applies the changes one by one. It refuses a deletion with IfVersion, because
// Service.DeleteLink cannot check the version of a link.
func (s fallback) ChangeLinks(ctx context.Context, changes []cluster.LinkChange) []cluster.Outcome {
	outcomes := make([]cluster.Outcome, len(changes))
	for i, c := range changes {
		switch {
		case c.Update != nil:
			outcomes[i] = s.UpdateLink(ctx, c.Update, c.Idempotency)
		case c.Delete.IfVersion == nil:
			outcomes[i] = s.DeleteLink(ctx, c.Delete.As, c.Delete.Key, c.Idempotency)
		default:
			outcomes[i].Err = errNoIndexes
		}
	}
	return outcomes
}

func (fallback) VisitUnlocked(context.Context, string, string) cluster.Outcome {
	err := problem.UpgradePending.Errorf("this node cannot limit the visits of a link with a password")
	return cluster.Outcome{Err: err}
}

func (fallback) SumVisits(context.Context, cluster.Level, string, string) (*pb.Visits, error) {
	return nil, errNoVisitSums
}

func (fallback) TagTotals(context.Context, cluster.Level, string, []string) ([]fsm.TagTotal, error) {
	return nil, errNoVisitSums
}

func (fallback) UnknownVisits(context.Context, cluster.Level, string) (*pb.Visits, error) {
	return nil, errNoVisitSums
}

func (fallback) DeleteVisits(context.Context, *pb.DeleteVisits, *cluster.Idempotency) (uint64, cluster.Outcome) {
	return 0, cluster.Outcome{Err: errNoVisitSums}
}

func (fallback) CountsHours() error { return errNoVisitSums }

// ReportVisits computes the report from all visits that the query is about.
func (s fallback) ReportVisits(ctx context.Context, l cluster.Level, q fsm.VisitQuery) (fsm.VisitReport, error) {
	visits, err := s.visitsFor(ctx, l, q)
	return q.Of(visits), err
}

// visitsFor reads the visits of one link, of keys without a link (q.Unknown), or of all links of
// a domain or tag.
func (s fallback) visitsFor(ctx context.Context, l cluster.Level, q fsm.VisitQuery) (*pb.Visits, error) {
	if q.Link != "" {
		_, visits, err := s.Visits(ctx, l, q.Link)
		return visits, err
	}

	// A Service without ReportVisits may still have the methods of visitSums. If not, those of
	// fallback answer that the node must be upgraded.
	sums := partOr[visitSums](s.Service, s)
	if q.Unknown {
		return sums.UnknownVisits(ctx, l, q.Domain)
	}
	return sums.SumVisits(ctx, l, q.Domain, q.Tag)
}

func (fallback) VisitedLinks(context.Context, cluster.Level, fsm.VisitedQuery) (fsm.VisitedLinks, error) {
	return fsm.VisitedLinks{}, errNoVisitSums
}

func (fallback) RecordVisits(context.Context, *pb.RecordVisits) error { return errNoJournal }

func (fallback) KeepVisits([]*pb.RecordVisits) error { return errNoJournal }

// StartRestore completes the restore within its request, so there are never any jobs.
func (s fallback) StartRestore(ctx context.Context, r io.Reader, request cluster.RestoreRequest) (cluster.StartedRestore, error) {
	result, err := s.RestoreBackup(ctx, r, request)
	return cluster.StartedRestore{Result: &result}, err
}

func (fallback) Restores(context.Context, cluster.Level) ([]cluster.RestoreJob, error) {
	return nil, nil
}

func (fallback) CancelRestore(context.Context, string) (bool, error) { return false, nil }

func (fallback) Webhooks(context.Context, cluster.Level) ([]*pb.Webhook, error) { return nil, nil }

func (fallback) PutWebhook(context.Context, *pb.PutWebhook, *cluster.Idempotency) (*pb.Webhook, cluster.Outcome) {
	return nil, cluster.Outcome{Err: errNoWebhooks}
}

func (fallback) DeleteWebhook(context.Context, string, *cluster.Idempotency) cluster.Outcome {
	return cluster.Outcome{Err: errNoWebhooks}
}

func (fallback) AwaitLeading(context.Context) (context.Context, error) {
	return nil, errNoWebhooks
}

func (fallback) RecordDelivery(context.Context, *pb.RecordDelivery) error { return errNoWebhooks }
