package bench

import (
	"context"
	"errors"
	"iter"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/load"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// callTimeout is long, because CPU times can also be measured on a busy machine.
const callTimeout = 5 * time.Minute

// scene is a node with the data of one subject at one size. Its methods draw the inputs of use cases, and end the
// test if they cannot.
type scene struct {
	t      *testing.T
	ctx    context.Context
	size   int // the number of links; other things are stored in proportion
	random *rand.Rand
	urls   *load.URLs
	dir    string

	node  *proc.Node
	token string // an admin's
	api   *client.Client
	web   *http.Transport

	keys     []string // of the stock: those of links, or issued keys, or unredeemed codes
	tag      string   // of all links in the stock
	webhook  string   // the id of the stock's webhook
	receiver string   // the URL for webhooks
}

func newScene(t *testing.T, ctx context.Context, sub subject, seed uint64, size int) *scene {
	cluster := proc.Start(t, 1, "--auth", "on", "--webhook-allow", "127.0.0.1")
	cluster.AwaitToken()
	(&bench{t: t, ctx: ctx}).openPage(cluster)

	api, err := client.New(client.Config{Addrs: cluster.URLs(), Token: cluster.Token, Timeout: callTimeout})
	check.NoError(t, err)
	t.Cleanup(api.Close)

	s := &scene{
		t:      t,
		ctx:    ctx,
		size:   size,
		random: rand.New(rand.NewPCG(seed, uint64(size))),
		urls:   realURLs(t),
		dir:    t.TempDir(),
		node:   cluster.Nodes[0],
		token:  cluster.Token,
		api:    api,
		web:    &http.Transport{MaxIdleConnsPerHost: stockClients, DisableCompression: true},
	}
	t.Cleanup(s.web.CloseIdleConnections)

	for range s.random.IntN(size) {
		s.urls.Next()
	}
	s.prepare(func() { sub.stock(s) })
	return s
}

// prepare runs work that is not timed. If that was much, prepare also waits for what the node has deferred.
func (s *scene) prepare(work func()) {
	const much = 50 * time.Millisecond

	meter := startCPUMeter(s.node.Pid())
	work()
	if meter.used() > much {
		settle(s.node.Pid())
	}
}

const stockClients = 16

// inParallel calls work for the numbers below n, so that writes share their syncs. work must not draw anything.
func (s *scene) inParallel(n int, work func(i int) error) {
	errs := make([]error, stockClients)
	var running sync.WaitGroup
	for first := range errs {
		running.Go(func() {
			for i := first; i < n && errs[first] == nil; i += stockClients {
				errs[first] = work(i)
			}
		})
	}
	running.Wait()
	check.NoError(s.t, errors.Join(errs...))
}

// word draws a name that is new, and valid for anything.
func (s *scene) word() string { return s.text("abcdefghijklmnopqrstuvwxyz", 10+s.random.IntN(6)) }

func (s *scene) text(alphabet string, length int) string {
	text := make([]byte, length)
	for i := range text {
		text[i] = alphabet[s.random.IntN(len(alphabet))]
	}
	return string(text)
}

func (s *scene) anyKey() string { return s.keys[s.random.IntN(len(s.keys))] }

// file returns the path of a new file.
func (s *scene) file(extension string, content []byte) string {
	path := filepath.Join(s.dir, s.word()+extension)
	check.NoError(s.t, os.WriteFile(path, content, 0o600))
	return path
}

// program returns a process that calls the scene's node.
func (s *scene) program(path string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(s.ctx, path, args...)
	cmd.Env = append(os.Environ(), "KGS_ADDR="+s.node.URL, "KGS_TOKEN="+s.token)
	return cmd
}

// errOf drops the result of a call.
func errOf[T any](_ T, err error) error { return err }

// readAll drops the items of a list.
func readAll[T any](list iter.Seq2[T, error]) error {
	for _, err := range list {
		if err != nil {
			return err
		}
	}
	return nil
}
