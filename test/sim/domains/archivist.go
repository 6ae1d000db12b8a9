package domains

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/wire"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// Archivist is an admin who keeps a record of each link, and puts the links back after deletions,
// restores and recoveries (P15). It also tries keys that it must not get.
type Archivist struct {
	cluster LossyCluster
	random  *rand.Rand
	number  int

	links []archivedLink
	taken []takenKey      // keys that it holds, and has not tried to use
	given map[string]bool // keys that it has received, or has restored a link under
}

type archivedLink struct{ domain, key, url string }

type takenKey struct {
	key        string
	recoveries int // their number before the key was taken
}

// archived is its key space.
const archived = "archived"

var archiveDomains = [2]string{"a.archive.example", "b.archive.example"}

// LossyCluster is a Cluster that can lose links.
type LossyCluster interface {
	Cluster
	// Recoveries returns how many recoveries have begun.
	Recoveries() int
	// KeyAfter returns the key that a key space has n positions after another, or "".
	KeyAfter(space, key string, n uint64) string
}

// NewArchivist returns an Archivist.
func NewArchivist(c LossyCluster, seed uint64) *Archivist {
	return &Archivist{cluster: c, random: rand.New(rand.NewPCG(seed, 502)), given: map[string]bool{}}
}

// Run works until stop is closed.
func (a *Archivist) Run(stop <-chan struct{}) {
	for isReady := false; ; {
		select {
		case <-stop:
			return
		case <-time.After(time.Duration(a.random.IntN(int(400 * time.Millisecond)))):
		}

		// A recovery may lose the domains and the key space.
		if !isReady || a.random.IntN(20) == 0 {
			isReady = a.setUp()
		}
		if isReady {
			a.work()
		}
	}
}

// send sends a request through any node.
func (a *Archivist) send(method, path, body string) wire.Answer {
	node := anyNode(a.cluster, a.random)
	if node == nil {
		return wire.Answer{}
	}
	return node.Send(wire.Request{Method: method, Path: path, Body: body, Timeout: patience})
}

func (a *Archivist) setUp() bool {
	for _, domain := range archiveDomains {
		answer := a.send(http.MethodPost, "/v1/domains", wire.Object("name", domain))
		if answer.Status/100 != 2 && answer.Code() != "domain_exists" {
			return false
		}
	}

	space := wire.Object("name", archived, "alphabet", "digits", "length", 6, "prefix", "archive-")
	return a.send(http.MethodPost, "/v1/keyspaces", space).Status/100 == 2
}

func (a *Archivist) work() {
	switch n := a.random.IntN(10); {
	case len(a.links) == 0 || n < 2:
		a.create()
	case n < 4:
		a.take()
	case n < 6:
		link := a.link()
		a.send(http.MethodDelete, "/v1/links/"+link.key+"?domain="+link.domain, "")
		a.putBack(link)
	case n < 8:
		a.putBack(a.link())
	case n == 8 && len(a.taken) > 0:
		a.tryTakenKey()
	default:
		a.tryNextKey()
	}
}

// link returns one of the newest links, which a restore or a recovery is most likely to lose.
func (a *Archivist) link() archivedLink {
	return a.links[len(a.links)-1-a.random.IntN(min(len(a.links), 8))]
}

func (a *Archivist) newLink(key string) archivedLink {
	a.number++
	return archivedLink{
		domain: archiveDomains[0],
		key:    key,
		url:    fmt.Sprint("https://archive.example/", a.number),
	}
}

// receive checks that no key comes twice, nor after its link was restored (P1).
func (a *Archivist) receive(keys ...string) {
	for _, key := range keys {
		if a.given[key] {
			a.cluster.Violate("distinct keys", "%s was issued, although it had been issued before or has a restored link", key)
		}
		a.given[key] = true
	}
}

func (a *Archivist) create() {
	link := a.newLink("")
	body := wire.Object("url", link.url, "domain", link.domain, "keyspace", archived, "tags", []string{archived})

	op := oracle.Op{Kind: oracle.Create}
	wire.Decode(&op, a.send(http.MethodPost, "/v1/links", body))
	if op.Outcome == oracle.OK {
		link.key = op.GotKey
		a.links = append(a.links, link)
		a.receive(link.key)
	}
}

func (a *Archivist) take() {
	recoveries := a.cluster.Recoveries()
	op := oracle.Op{Kind: oracle.Take}
	wire.Decode(&op, a.send(http.MethodPost, "/v1/keys", wire.Object("keyspace", archived, "count", 2)))
	a.receive(op.GotKeys...)
	for _, key := range op.GotKeys {
		a.taken = append(a.taken, takenKey{key: key, recoveries: recoveries})
	}
}

func (a *Archivist) restore(link archivedLink) wire.Answer {
	history := map[string]bool{"restore": true, "generated": true}
	return a.send(http.MethodPost, "/v1/links",
		wire.Object("url", link.url, "domain", link.domain, "alias", link.key, "tags", []string{archived}, "history", history))
}

// putBack restores a link that has existed. The only reason to refuse it is that it exists (P15).
func (a *Archivist) putBack(link archivedLink) {
	recoveries := a.cluster.Recoveries()
	answer := a.restore(link)

	var refusal struct{ Detail string }
	_ = answer.Decode(&refusal) // no answer has no detail
	if answer.Code() == "alias_taken" && refusal.Detail != link.domain+"/"+link.key {
		a.cluster.Violate("restored links", "%+v cannot be put back: %s", link, refusal.Detail)
	}

	if answer.Status == http.StatusCreated {
		a.trySecondLink(link, recoveries)
	}
}

// trySecondLink asks for a link in the other domain, as a holder of the key could (P4). recoveries is
// their number before the first link: a later one may have lost it.
func (a *Archivist) trySecondLink(link archivedLink, recoveries int) {
	body := wire.Object("url", link.url, "domain", archiveDomains[1], "key", link.key, "keyspace", archived)
	answer := a.send(http.MethodPost, "/v1/links", body)

	if answer.Status == http.StatusCreated && a.cluster.Recoveries() == recoveries {
		a.cluster.Violate("domains", "%+v was restored, and its key got a second link", link)
	}
}

// tryTakenKey restores a link under the oldest key that it holds. That may succeed only after a
// recovery (P1), and the key is then bound.
func (a *Archivist) tryTakenKey() {
	taken := a.taken[0]
	a.taken = a.taken[1:]
	link := a.newLink(taken.key)

	recoveries := a.cluster.Recoveries()
	if a.restore(link).Status != http.StatusCreated {
		return
	}
	if a.cluster.Recoveries() == taken.recoveries {
		a.cluster.Violate("restored links", "%+v was restored under a key that a caller holds", link)
	}
	a.trySecondLink(link, recoveries)
}

// tryNextKey restores a link under a key that the leader is about to issue. If that succeeds, the key
// must not come.
func (a *Archivist) tryNextKey() {
	key := a.cluster.KeyAfter(archived, a.links[len(a.links)-1].key, 1+a.random.Uint64N(9))
	if key != "" && !a.given[key] && a.restore(a.newLink(key)).Status == http.StatusCreated {
		a.given[key] = true
	}
}
