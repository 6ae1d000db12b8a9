package autotls

import (
	"context"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"math/big"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"github.com/mholt/acmez/v3/acme"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// world is a cluster whose nodes share one state machine, and the CA that they ask. It runs in virtual time.
type world struct {
	t       *testing.T
	machine *fsm.Machine
	host    string // of the nodes that start next

	mu      sync.Mutex
	skew    time.Duration // of the leader's clock
	orders  []string      // "node name"
	refusal error
	hang    chan struct{} // the next order waits for it
	advice  acme.RenewalInfo
}

const lifetime = 90 * time.Minute

func inWorld(t *testing.T, test func(*world)) {
	check.Bubble(t, func(t *testing.T) { test(newWorld(t)) })
}

func newWorld(t *testing.T) *world {
	db, err := store.Open(store.Options{Dir: "data", FS: vfs.NewMem(), CacheBytes: 1 << 20, MemTableBytes: 256 << 10})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	w := &world{t: t, host: "s.example"}
	if w.machine, err = fsm.New(db); err != nil {
		t.Fatal(err)
	}
	w.must(&pb.Command{Op: &pb.Command_RaiseVersion{RaiseVersion: &pb.RaiseVersion{Version: fsm.Version}}})
	return w
}

func (w *world) apply(c *pb.Command) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	data, err := proto.Marshal(&pb.Entry{
		Version:  fsm.Version,
		Time:     time.Now().Add(w.skew).UnixMilli(),
		Commands: []*pb.Command{c},
	})
	if err != nil {
		return err
	}
	results, err := w.machine.Apply([]fsm.LogEntry{{Index: w.machine.Applied() + 1, Term: 1, Data: data}})
	if err != nil {
		return err
	}
	return fsm.ResultError(results[0][0])
}

func (w *world) must(c *pb.Command) {
	w.t.Helper()
	if err := w.apply(c); err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) addDomain(name string) {
	w.must(&pb.Command{Op: &pb.Command_PutDomain{PutDomain: &pb.PutDomain{Name: name, Create: true}}})
}

// set changes fields of the world while nodes run.
func (w *world) set(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

// wantOrders lets time pass, and checks the orders since the last call.
func (w *world) wantOrders(after time.Duration, want ...string) {
	w.t.Helper()
	time.Sleep(after)
	synctest.Wait()
	var got []string
	w.set(func() { got, w.orders = w.orders, nil })
	if !slices.Equal(got, want) {
		w.t.Fatalf("orders: %q, want %q", got, want)
	}
}

// node is a member of a world.
type node struct {
	*Manager
	*world
	id   string
	cut  atomic.Bool // from the leader
	stop func()
}

// start starts a node. Without a directory, it has no ACME settings.
func (w *world) start(id, directory string) *node {
	n := &node{world: w, id: id}
	c := Config{Directory: directory, Host: w.host, Log: hclog.NewNullLogger()}
	if directory != "" {
		c.Email = "admin@example.com"
	}
	n.Manager = New(n, w.machine, c)
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { n.run(ctx, n) })
	n.stop = func() {
		cancel()
		running.Wait()
	}
	w.t.Cleanup(n.stop)
	synctest.Wait()
	return n
}

func (n *node) wantState(domain, state, cause string) {
	n.t.Helper()
	if c := n.Certificate(domain); c == nil || c.State != state || c.Cause != cause {
		n.t.Fatalf("%s reports %+v, want %s %s", n.id, c, state, cause)
	}
}

func (n *node) ID() string { return n.id }

func (n *node) Certificates(context.Context, cluster.Level) (*fsm.CertificateSet, error) {
	return n.machine.Certificates(), nil
}

func (n *node) ChangeCertificates(ctx context.Context, op *pb.ChangeCertificates) error {
	if n.cut.Load() {
		<-ctx.Done()
		return ctx.Err()
	}
	return n.apply(&pb.Command{Op: &pb.Command_ChangeCertificates{ChangeCertificates: op}})
}

func (n *node) issue(_ context.Context, _ *storage, name string) (chain, key []byte, err error) {
	var hang chan struct{}
	n.set(func() { n.orders, err, hang, n.hang = append(n.orders, n.id+" "+name), n.refusal, n.hang, nil })
	if hang != nil {
		<-hang
	}
	if err != nil {
		return nil, nil, err
	}
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1),
		DNSNames:     []string{name},
		NotBefore:    time.Now(),
		NotAfter:     time.Now().Add(lifetime),
	}
	if chain, err = x509.CreateCertificate(nil, template, template, public, private); err == nil {
		key, err = x509.MarshalPKCS8PrivateKey(private)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: chain}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), err
}

func (n *node) renewalInfo(context.Context, *x509.Certificate) (info acme.RenewalInfo, _ error) {
	n.set(func() { info = n.advice })
	return info, nil
}
