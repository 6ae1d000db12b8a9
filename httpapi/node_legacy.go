package httpapi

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

// legacyService builds the later methods of a node on those of Service. Where it cannot, it
// answers like a cluster that is not upgraded yet. It has no TokensRequired on purpose; see
// tokenRulesIn.
type legacyService struct{ Service }

var (
	errNoDomains   = fmt.Errorf("%w: this node has only the default domain", cluster.ErrUpgrade)
	errNoIndexes   = fmt.Errorf("%w: this node has neither indexes for lists nor versions of links", cluster.ErrUpgrade)
	errNoVisitSums = fmt.Errorf("%w: this node has only the visits of single links by day", cluster.ErrUpgrade)
	errNoJournal   = fmt.Errorf("%w: this node has no journal of visits", cluster.ErrUpgrade)
	errNoCodes     = fmt.Errorf("%w: this node has no redeemable key spaces", cluster.ErrUpgrade)
	errNoWebhooks  = fmt.Errorf("%w: this node has no webhooks", cluster.ErrUpgrade)
)

func (s legacyService) FindLinks(ctx context.Context, keys []string, found func(i int, at string, link *pb.Link)) error {
	for i, key := range keys {
		at, link, err := s.Link(ctx, cluster.Linearizable, key)
		if err != nil && !errors.Is(err, fsm.ErrLinkNotFound) {
			return err
		}
		found(i, at, link)
	}
	return nil
}

func (legacyService) Now() time.Time { return time.Now() }

func (legacyService) SetClock(context.Context, time.Time, string) (cluster.ClockSet, error) {
	return cluster.ClockSet{}, problem.NotFound.Errorf("this node has no replicated clock that can be set")
}

func (legacyService) Readmit(context.Context, string) error {
	return problem.NotFound.Errorf("this node does not support readmission")
}

func (s legacyService) ChangeKeyspace(ctx context.Context, c cluster.KeyspaceChange, idem *cluster.Idempotency) (cluster.CreatedKeyspace, error) {
	if c.RequireReceipt != nil {
		return cluster.CreatedKeyspace{}, problem.NotFound.Errorf("this node has no key spaces that require receipts")
	}
	if c.Restricted != nil {
		return cluster.CreatedKeyspace{}, problem.NotFound.Errorf("this node cannot restrict key spaces")
	}
	if c.AcceptLostRedemptions {
		return cluster.CreatedKeyspace{}, errNoCodes
	}
	if c.Floor != 0 {
		return cluster.CreatedKeyspace{}, problem.NotFound.Errorf("this node cannot raise floors")
	}

	return s.UpdateKeyspace(ctx, c.Name, c.Grow, idem)
}

func (legacyService) Codes(context.Context, cluster.Level, string) (fsm.CodeReader, error) {
	return nil, errNoCodes
}

func (legacyService) VerifyCode(context.Context, string, string) (fsm.CodeState, error) {
	return fsm.CodeState{}, errNoCodes
}

func (legacyService) ChangeCode(context.Context, *pb.ChangeCode, *cluster.Idempotency) (*pb.CodeChange, cluster.Outcome) {
	return nil, cluster.Outcome{Err: errNoCodes}
}

func (legacyService) RevokeTake(context.Context, *pb.RevokeTake, *cluster.Idempotency) cluster.Outcome {
	return cluster.Outcome{Err: errNoCodes}
}

func (legacyService) UpdateTake(context.Context, *pb.UpdateTake, *cluster.Idempotency) (int64, cluster.Outcome) {
	return 0, cluster.Outcome{Err: problem.UpgradePending.Errorf("this node cannot change the expiry of codes")}
}

func (legacyService) ExcludeKeys(context.Context, string, []string, *cluster.Idempotency) (*pb.Excluded, cluster.Outcome) {
	return nil, cluster.Outcome{Err: fmt.Errorf("%w: this node cannot exclude keys", cluster.ErrUpgrade)}
}

func (s legacyService) AuthenticateChange(ctx context.Context, token string) (fsm.Bearer, error) {
	return s.Authenticate(ctx, token)
}

func (legacyService) Remembers(string) bool { return false }

func (legacyService) Voters() []string { return nil }

func (legacyService) Machine() *fsm.Machine { return nil }

func (legacyService) DomainSet() *fsm.DomainSet { return nil }

func (s legacyService) Domains(ctx context.Context, l cluster.Level) ([]*pb.Domain, error) {
	counts, err := s.Counts(ctx, l)
	return []*pb.Domain{{Name: fsm.DefaultDomain, Links: counts.Links}}, err
}

func (legacyService) PutDomain(context.Context, *pb.PutDomain, *cluster.Idempotency) (*pb.Domain, cluster.Outcome) {
	return nil, cluster.Outcome{Err: errNoDomains}
}

func (legacyService) DeleteDomain(context.Context, string, *cluster.Idempotency) cluster.Outcome {
	return cluster.Outcome{Err: errNoDomains}
}

func (s legacyService) List(ctx context.Context, level cluster.Level, q fsm.ListQuery) (fsm.List, error) {
	if q.Order != fsm.ByKey || q.WithTotal || q.WithVisits {
		return fsm.List{}, errNoIndexes
	}

	plain := fsm.LinkQuery{After: q.After, Limit: q.Limit}
	if len(q.Tags) > 0 {
		plain.Tag = q.Tags[0]
	}
	if len(q.Texts) > 0 {
		plain.Text, q.Texts = q.Texts[0], q.Texts[1:]
	}

	page, err := s.Links(ctx, level, plain)
	links := slices.DeleteFunc(slices.Clone(page.Links), func(l fsm.KeyedLink) bool {
		return !q.Matches(l.Key, l.Link)
	})
	return fsm.List{Links: links, Next: page.Next, Index: page.Index}, err
}

func (legacyService) TagCounts(context.Context, cluster.Level, fsm.TagQuery) ([]fsm.NamedCount, string, error) {
	return nil, "", errNoIndexes
}

func (legacyService) Retention(context.Context, cluster.Level) (fsm.Retention, error) {
	return fsm.DefaultRetention, nil
}

func (legacyService) SetRetention(context.Context, *pb.SetRetention, *cluster.Idempotency) cluster.Outcome {
	return cluster.Outcome{Err: problem.UpgradePending.Errorf("this node cannot keep expired links longer")}
}

func (s legacyService) ChangeLinks(ctx context.Context, changes []cluster.LinkChange) []cluster.Outcome {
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

func (legacyService) VisitUnlocked(context.Context, string, string) cluster.Outcome {
	return cluster.Outcome{Err: problem.UpgradePending.Errorf("this node cannot limit the visits of a link with a password")}
}

func (legacyService) SumVisits(context.Context, cluster.Level, string, string) (*pb.Visits, error) {
	return nil, errNoVisitSums
}

func (legacyService) TagTotals(context.Context, cluster.Level, string, []string) ([]fsm.TagTotal, error) {
	return nil, errNoVisitSums
}

func (legacyService) UnknownVisits(context.Context, cluster.Level, string) (*pb.Visits, error) {
	return nil, errNoVisitSums
}

func (legacyService) DeleteVisits(context.Context, *pb.DeleteVisits, *cluster.Idempotency) (uint64, cluster.Outcome) {
	return 0, cluster.Outcome{Err: errNoVisitSums}
}

func (legacyService) CountsHours() error { return errNoVisitSums }

func (s legacyService) ReportVisits(ctx context.Context, l cluster.Level, q fsm.VisitQuery) (_ fsm.VisitReport, err error) {
	var v *pb.Visits
	switch sums := part[visitSums](s.Service, s); {
	case q.Link != "":
		_, v, err = s.Visits(ctx, l, q.Link)
	case q.Unknown:
		v, err = sums.UnknownVisits(ctx, l, q.Domain)
	default:
		v, err = sums.SumVisits(ctx, l, q.Domain, q.Tag)
	}
	return q.Of(v), err
}

func (legacyService) VisitedLinks(context.Context, cluster.Level, fsm.VisitedQuery) (fsm.VisitedLinks, error) {
	return fsm.VisitedLinks{}, errNoVisitSums
}

func (legacyService) RecordVisits(context.Context, *pb.RecordVisits) error { return errNoJournal }

func (legacyService) KeepVisits([]*pb.RecordVisits) error { return errNoJournal }

// StartRestore completes the restore within its request, so there are never any jobs.
func (s legacyService) StartRestore(ctx context.Context, r io.Reader, request cluster.RestoreRequest) (cluster.StartedRestore, error) {
	result, err := s.RestoreBackup(ctx, r, request)
	return cluster.StartedRestore{Result: &result}, err
}

func (legacyService) Restores(context.Context, cluster.Level) ([]cluster.RestoreJob, error) {
	return nil, nil
}

func (legacyService) CancelRestore(context.Context, string) (bool, error) { return false, nil }

func (legacyService) Webhooks(context.Context, cluster.Level) ([]*pb.Webhook, error) { return nil, nil }

func (legacyService) PutWebhook(context.Context, *pb.PutWebhook, *cluster.Idempotency) (*pb.Webhook, cluster.Outcome) {
	return nil, cluster.Outcome{Err: errNoWebhooks}
}

func (legacyService) DeleteWebhook(context.Context, string, *cluster.Idempotency) cluster.Outcome {
	return cluster.Outcome{Err: errNoWebhooks}
}

func (legacyService) AwaitLeading(context.Context) (context.Context, error) {
	return nil, errNoWebhooks
}

func (legacyService) RecordDelivery(context.Context, *pb.RecordDelivery) error { return errNoWebhooks }
