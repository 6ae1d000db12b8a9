package sim

import (
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/sim/domains"
	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/shop"
)

// invite starts those who do what clients do not. The links of sharers and tenants have
// keys that no client can come upon.
func (w *world) invite(working *sync.WaitGroup, stop <-chan struct{}) {
	body := wire.Object("name", users, "alphabet", "base62", "length", 5, "prefix", "u-")
	made := await(levelWithin, func() bool {
		for _, p := range w.alive() {
			if a := w.send(p, wire.Request{
				Method:  http.MethodPost,
				Path:    "/v1/keyspaces",
				Body:    body,
				Timeout: time.Second,
			}); a.Status/100 == 2 {
				return true
			}
		}
		return false
	})
	if !made {
		w.violate("key spaces", "nothing has been broken yet, and within %s no key space is made", levelWithin)
		return
	}
	w.consume(working, stop)
	w.follow(working, stop)
	w.share(working, stop)
	w.let(working, stop)
}

// users is their key space.
const users = "users"

// inviteToDomains starts the users of package domains.
func (w *world) inviteToDomains(working *sync.WaitGroup, stop <-chan struct{}) {
	var receiver *domains.Receiver
	if w.plan.profile.webhook {
		receiver = w.receiver
	}
	brand := domains.NewBrand(forDomains{w}, w.plan.seed, receiver)
	w.judges = append(w.judges, func(*world) { brand.Judge() })
	working.Go(func() { brand.Run(stop) })
	working.Go(func() { domains.NewEditor(forDomains{w}, w.plan.seed).Run(stop) })
}

// inviteShop starts a shop that redeems vouchers.
func (w *world) inviteShop(working *sync.WaitGroup, stop <-chan struct{}) {
	s := shop.New(forShop{forDomains{w}}, w.plan.seed, time.Second)
	s.RunsMailings = true
	w.judges = append(w.judges, func(*world) { s.Judge() })
	working.Go(func() { s.Run(stop) })
}

// inviteArchivist starts an admin who puts links back.
func (w *world) inviteArchivist(working *sync.WaitGroup, stop <-chan struct{}) {
	working.Go(func() { domains.NewArchivist(forDomains{w}, w.plan.seed).Run(stop) })
}

// forShop implements shop.Cluster.
type forShop struct{ forDomains }

func (c forShop) Send(node int, r wire.Request) wire.Answer {
	if alive := c.w.alive(); len(alive) > 0 {
		return c.w.send(alive[node%len(alive)], r)
	}
	return wire.Answer{}
}

// Checked does nothing: only the chaos tests log how much they have checked.
func (forShop) Checked(string, int) {}

// forDomains implements domains.LossyCluster.
type forDomains struct{ w *world }

func (c forDomains) Recoveries() int { return int(c.w.recoveries.Load()) }

func (c forDomains) KeyAfter(space, key string, n uint64) string {
	leader := c.w.leader()
	if leader == nil {
		return ""
	}
	perm, _, err := leader.node.Machine().GrantSpace(space, 0)
	if err != nil {
		return ""
	}

	pos, ok := perm.Position(key)
	if !ok || pos+n >= perm.Size() {
		return ""
	}
	return string(perm.AppendKey(nil, pos+n))
}

func (c forDomains) Nodes() (nodes []*domains.Node) {
	for _, p := range c.w.alive() {
		nodes = append(nodes, &domains.Node{Name: p.name, Send: func(r wire.Request) wire.Answer {
			return c.w.send(p, r)
		}})
	}
	return nodes
}

func (c forDomains) AwaitDelivery(within time.Duration) bool {
	return await(within, func() bool {
		return !slices.ContainsFunc(c.w.alive(), func(p *process) bool {
			hooks, _ := p.node.Machine().Webhooks()
			return slices.ContainsFunc(hooks, func(h *pb.Webhook) bool { return h.Head < h.Tail })
		})
	})
}

func (c forDomains) Violate(oracle, format string, args ...any) { c.w.violate(oracle, format, args...) }
