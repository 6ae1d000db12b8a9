package domains

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/weburl"
)

// This file has the hosts that the cluster remembers although they are no domains; see fsm.Hosts.

const (
	rememberTimeout = 10 * time.Second
	rememberRetry   = time.Second
	// rememberAgain is how soon a node notices that its host was forgotten through a node with another base URL.
	rememberAgain = time.Minute
)

// RememberBaseHost makes the cluster remember the host of this node's base URL, as soon as it can. It runs until
// ctx is done.
func (h *Handler) RememberBaseHost(ctx context.Context, log hclog.Logger) {
	name := h.Site.BaseHost()
	if name == "" {
		return
	}

	for awaitInit(ctx, h.Node.Machine()) == nil {
		pause := rememberAgain
		switch err := h.remember(ctx, name); {
		case errors.Is(err, fsm.ErrTooManyDomains):
			log.Warn("the cluster cannot remember the host of --base-url; make room with 'kgs domains forget'", "error", err)
		case err != nil:
			pause = rememberRetry
		}

		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return
		}
	}
}

// awaitInit waits until the cluster is initialized.
func awaitInit(ctx context.Context, state *fsm.Machine) error {
	for {
		applied := state.Applied()
		if state.Initialized() {
			return nil
		}
		if err := state.WaitApplied(ctx, applied+1); err != nil {
			return err
		}
	}
}

func (h *Handler) remember(ctx context.Context, name string) error {
	state := h.Node.Machine()
	if slices.Contains(state.Hosts().OfDefault, name) || state.DomainSet().Get(name) != nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, rememberTimeout)
	defer cancel()
	return h.Node.RememberHost(ctx, name)
}

// rememberedHosts returns the hosts that an admin can forget, by name.
func (h *Handler) rememberedHosts() []client.RememberedHost {
	kinds := map[string]string{}
	hosts := h.Node.Machine().Hosts()
	for _, name := range hosts.Deleted {
		kinds[name] = client.HostDeletedDomain
	}
	for _, name := range hosts.OfDefault {
		kinds[name] = client.HostFormerDefault
	}

	// The base URL may have changed under an earlier release, which kept only the certificate.
	for _, certificate := range h.formerHosts(fsm.DefaultDomain) {
		kinds[certificate.Name] = cmp.Or(kinds[certificate.Name], client.HostFormerDefault)
	}
	delete(kinds, h.Site.BaseHost())

	var all []client.RememberedHost
	for _, name := range slices.Sorted(maps.Keys(kinds)) {
		all = append(all, client.RememberedHost{Name: name, Kind: kinds[name]})
	}
	return all
}

// Forget is POST /v1/domains/{name}/forget.
func (h *Handler) Forget(ctx context.Context, c echo.Context) error {
	if err := request.RefuseBody(c); err != nil {
		return err
	}

	name, err := weburl.DomainName(request.PathParam(c, "name"))
	if err != nil {
		return err
	}
	idem, err := access.Idempotency(c, nil)
	if err != nil {
		return err
	}

	if name == h.Site.BaseHost() {
		return problem.DomainInUse.Errorf("%s is the host of --base-url; change that on all nodes first", name)
	}
	return respond.Deleted(c, h.forget(ctx, name, idem))
}

// forget forgets a host, and deletes the certificate that the cluster has kept for it.
func (h *Handler) forget(ctx context.Context, name string, idem *pb.IdempotencyKey) cluster.Outcome {
	if !h.isFormerHost(name) {
		return h.Node.ForgetHost(ctx, name, idem)
	}
	if err := h.Certificates.(hostKeeper).DeleteFormerHost(ctx, name); err != nil {
		return cluster.Outcome{Err: err}
	}

	outcome := h.Node.ForgetHost(ctx, name, nil)
	if errors.Is(outcome.Err, fsm.ErrDomainNotFound) || errors.Is(outcome.Err, cluster.ErrUpgrade) {
		outcome.Err = nil // the cluster had only the certificate
	}
	return outcome
}
