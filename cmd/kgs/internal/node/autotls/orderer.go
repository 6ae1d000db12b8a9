package autotls

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"github.com/mholt/acmez/v3/acme"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// issuer is a CA.
type issuer interface {
	// issue returns a certificate chain and its new private key, both as PEM.
	issue(ctx context.Context, files *storage, name string) (chain, key []byte, err error)
	renewalInfo(ctx context.Context, leaf *x509.Certificate) (acme.RenewalInfo, error)
}

const (
	orderTimeout = 3 * time.Minute
	askInterval  = 6 * time.Hour // between questions whether the CA wants an early renewal
	// clockMemory is how long a node trusts what it has learned about the leader's clock.
	clockMemory = 10 * time.Minute
)

// orderer does the jobs of the lock's holder. One goroutine uses it.
type orderer struct {
	*Manager
	ca issuer

	revision uint64    // of the lock
	seen     time.Time // when this node first saw that revision

	// All nodes plan by the leader's clock, so one with a wrong clock cannot keep undoing the
	// plans of the others.
	leaderTime, learned time.Time
}

func (o *orderer) now() time.Time {
	if o.learned.IsZero() {
		return time.Now()
	}
	return o.leaderTime.Add(time.Since(o.learned))
}

// contend does all jobs that are due, unless another node holds the lock.
func (o *orderer) contend(ctx context.Context) {
	v := o.view()
	if v.Lock.Revision != o.revision || o.seen.IsZero() {
		o.revision, o.seen = v.Lock.Revision, time.Now()
	}
	if v.Lock.Holder != 0 && v.Lock.Node != o.node.ID() && time.Since(o.seen) < leaseTimeout {
		return
	}
	if time.Since(o.learned) > clockMemory {
		o.learned = time.Time{}
	}
	if job, _ := v.next(o.now()); job == rest {
		return
	}

	l, err := o.acquire(ctx, v.Lock.Revision)
	if err != nil {
		return
	}
	defer l.release()

	o.leaderTime, o.learned = time.UnixMilli(o.state.Certificates().Lock.Time), time.Now()
	for o.step(l) {
	}
}

// step does one job. It reports whether there may be another one.
func (o *orderer) step(l *lease) bool {
	v := o.view()
	job, name := v.next(o.now())
	if job == rest || v.directory != o.cfg.Directory {
		return false
	}

	row := proto.CloneOf(cmp.Or(v.Certificates[name], &pb.Certificate{Name: name}))
	var err error
	switch job {
	case remove:
		err = put(l, &pb.Certificate{Name: name})
	case order:
		err = o.order(l, row)
	case askRenewal:
		err = o.askRenewal(l, row)
	}

	if err != nil && !errors.Is(err, context.Canceled) {
		o.cfg.Log.Warn("work on a certificate was interrupted, and will be repeated", "name", name, "reason", err)
	}
	return err == nil
}

func put(l *lease, row *pb.Certificate) error {
	return l.write(&pb.ChangeCertificates{Change: &pb.ChangeCertificates_Put{Put: row}})
}

// order orders a certificate, and stores it or the cause of the failure. It returns an error if
// it can store neither.
func (o *orderer) order(l *lease, row *pb.Certificate) error {
	if row.Directory != o.cfg.Directory {
		row.Directory, row.Failure = o.cfg.Directory, nil
	}

	o.cfg.Log.Info("ordering a certificate", "name", row.Name, "directory", row.Directory)
	fresh, err := o.obtain(l, row.Name)
	switch {
	case err != nil:
	case fresh.RenewAt <= o.now().UnixMilli():
		fresh.Failure = row.Failure
		row = fresh
		err = errDueAtOnce
	default:
		if err = put(l, fresh); err == nil {
			o.cfg.Log.Info("new certificate", "name", row.Name, "expires", timeOf(fresh.ExpiresAt).Format(time.RFC3339))
			return nil
		}
		if !errors.Is(err, fsm.ErrInvalidCommand) {
			return err
		}
	}

	if l.ctx.Err() != nil {
		return l.ctx.Err() // not the fault of the name
	}
	return o.fail(l, row, err)
}

func (o *orderer) obtain(l *lease, name string) (*pb.Certificate, error) {
	ctx, cancel := context.WithTimeout(l.ctx, orderTimeout)
	defer cancel()

	chain, key, err := o.ca.issue(ctx, &storage{l}, name)
	if err != nil {
		return nil, err
	}

	pair, err := tls.X509KeyPair(chain, key)
	if err == nil {
		err = pair.Leaf.VerifyHostname(name)
	}
	if err != nil {
		return nil, fmt.Errorf("the CA has sent a useless certificate: %w", err)
	}

	start, end := pair.Leaf.NotBefore, pair.Leaf.NotAfter
	return &pb.Certificate{
		Name:       name,
		Chain:      chain,
		PrivateKey: key,
		Issuer:     o.cfg.Directory,
		Directory:  o.cfg.Directory,
		ExpiresAt:  end.UnixMilli(),
		RenewAt:    end.Add(-end.Sub(start) / 3).UnixMilli(),
		CheckAt:    o.now().Add(askInterval).UnixMilli(),
	}, nil
}

func (o *orderer) fail(l *lease, row *pb.Certificate, err error) error {
	f := newFailure(err, row, o.now())
	o.cfg.Log.Warn("cannot get a certificate", "name", row.Name, "cause", f.Cause, "reason", f.Detail, "retry", timeOf(f.RetryAt).Format(time.RFC3339))
	row.Failure = f
	return put(l, row)
}

// askRenewal brings a renewal forward if the CA asks for that, as it does before it revokes a
// certificate (RFC 9773).
func (o *orderer) askRenewal(l *lease, row *pb.Certificate) error {
	ctx, cancel := context.WithTimeout(l.ctx, orderTimeout)
	defer cancel()

	var info acme.RenewalInfo
	pair, err := tls.X509KeyPair(row.Chain, row.PrivateKey)
	if err == nil {
		info, err = o.ca.renewalInfo(ctx, pair.Leaf)
	}

	if err != nil {
		o.cfg.Log.Debug("the CA has no advice on the renewal", "name", row.Name, "reason", err)
	} else if info.HasWindow() && info.SuggestedWindow.End.UnixMilli() < row.RenewAt {
		row.RenewAt = max(info.SelectedTime.UnixMilli(), info.SuggestedWindow.Start.UnixMilli())
		o.cfg.Log.Info("the CA asks for an early renewal", "name", row.Name, "at", timeOf(row.RenewAt).Format(time.RFC3339))
	}

	row.CheckAt = o.now().Add(askInterval).UnixMilli()
	return put(l, row)
}
