// Package shop redeems vouchers while the simulation or a chaos run injects faults, and checks promise P11: a code is
// redeemed exactly as often as it has uses, and never becomes valid again by itself.
//
// The shop works on one code at a time, and settles every unknown outcome before it goes on. So its books always say
// what the cluster must answer. Only a recovery may contradict them, and then the key space must refuse to redeem.
package shop

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"time"

	"github.com/kgs-cluster/kgs/test/sim/wire"
)

// Oracle names the shop's checks in reports.
const Oracle = "P11 codes are redeemed once"

// Cluster is a cluster and its judges. Any goroutine may use it.
type Cluster interface {
	// Send sends a request once, to the node with this number modulo the number of nodes.
	Send(node int, r wire.Request) wire.Answer
	// Recoveries returns how often the cluster has been recovered after the loss of a majority.
	Recoveries() int
	// Violate reports a broken promise.
	Violate(oracle, format string, args ...any)
	// Checked counts n checks of an oracle.
	Checked(oracle string, n int)
}

// Shop is one shop with a key space of its own.
type Shop struct {
	// RunsMailings makes the shop repeat requests for codes that it has revoked. Releases up to 0.12.0 replay them.
	RunsMailings bool

	cluster Cluster
	random  *rand.Rand
	pause   time.Duration
	stop    <-chan struct{}

	space      string // "" until it exists
	length     int    // of its codes, without the prefix
	restricted bool   // if so, all nodes also read typed codes and mark retries
	names      int    // of key spaces and references
	recoveries int    // those that the books allow for
	books      []*voucher
}

// voucher is what the shop knows of a code.
type voucher struct {
	code     string
	uses     int
	batch    *batch
	redeemed []redemption // without those that were undone
	undone   []string     // references
	revoked  bool
}

type redemption struct {
	Reference string `json:"reference"`
	Time      string `json:"time"`
}

// New returns a shop that pauses for up to this long between two codes.
func New(c Cluster, seed uint64, pause time.Duration) *Shop {
	return &Shop{cluster: c, random: rand.New(rand.NewPCG(seed, 700)), pause: pause}
}

// Run works until stop is closed.
func (s *Shop) Run(stop <-chan struct{}) {
	s.stop = stop
	for {
		select {
		case <-stop:
			return
		case <-time.After(time.Duration(s.random.Int64N(int64(s.pause)))):
		}
		switch {
		case s.space == "":
			s.open()
		case s.cluster.Recoveries() > s.recoveries:
			s.explain(fmt.Errorf("the key space %s redeems after a recovery", s.space))
		case s.RunsMailings && s.random.IntN(10) == 0:
			s.explain(s.mail())
		case len(s.books) == 0 || s.random.IntN(5) == 0:
			s.explain(s.issue())
		default:
			s.explain(s.work(s.books[s.random.IntN(len(s.books))]))
		}
	}
}

// Judge compares all codes with the books. The cluster must be well, and Run must have returned.
func (s *Shop) Judge() {
	for i := 0; i < len(s.books); i++ {
		s.explain(s.verify(s.books[i]))
	}
}

func (s *Shop) name(kind string) string {
	s.names++
	return fmt.Sprint(kind, s.names)
}

// open creates a key space. Nodes of older builds refuse that, so it expects nothing.
func (s *Shop) open() {
	name := s.name("shop")
	s.length = []int{7, 7, 11, 18}[s.random.IntN(4)] // the last two are long forms
	fields := []any{"name", name, "alphabet", "base62", "length", s.length, "prefix", name + "-", "redeemable", true}
	if s.restricted = s.random.IntN(4) > 0; !s.restricted {
		fields = append(fields, "restricted", false)
	}
	body := wire.Object(fields...)
	if s.settle(s.random.Int(), http.MethodPost, "/v1/keyspaces", body).Status/100 == 2 {
		s.space, s.recoveries = name, s.cluster.Recoveries()
	}
}

// explain reports an answer that contradicts the books, unless a recovery explains it. Then the shop accepts the
// loss, and starts new books.
func (s *Shop) explain(err error) {
	if err == nil {
		return
	}
	defer func() { s.books, s.recoveries = nil, s.cluster.Recoveries() }()
	if err == errGaveUp {
		return
	}
	path := "/v1/keyspaces/" + s.space
	a := s.settle(s.random.Int(), http.MethodGet, path, "")
	var space struct {
		Lost bool `json:"redemptions_lost"`
	}
	a.Decode(&space) // a problem has no such field
	recovered := s.cluster.Recoveries() > 0
	switch {
	case !decided(a.Answer):
	case recovered && a.Code() == "keyspace_not_found":
		s.space = ""
	case recovered && space.Lost:
		s.cluster.Checked(Oracle, 1)
		s.settle(s.random.Int(), http.MethodPatch, path, wire.Object("accept_lost_redemptions", true))
	default:
		s.cluster.Violate(Oracle, "%v", err)
	}
}
