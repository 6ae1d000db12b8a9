package cluster

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/writes"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/memnet"
)

// guarded is a node alone that looks at tokens.
type guarded struct {
	t     *testing.T
	dir   string
	ahead atomic.Int64 // of its clock
	shown chan string
	*Node
}

func (g *guarded) open() {
	g.t.Helper()
	const addr = "n1:1"
	var err error
	g.Node, err = Open(Config{
		NodeID: "n1", DataDir: g.dir, ClusterAddr: addr, InitialCluster: map[string]string{"n1": addr},
		Heartbeat: 50 * time.Millisecond, Election: 50 * time.Millisecond, Network: memnet.New().Node("n1"),
		Now: func() time.Time { return time.Now().Add(time.Duration(g.ahead.Load())) },
		AdminToken: func(text, file string) {
			if file != g.path(adminTokenFile) {
				g.t.Errorf("the file is %s", file)
			}
			g.shown <- text
		},
	})
	if err != nil {
		g.t.Fatal(err)
	}
}

func (g *guarded) reopen() {
	g.t.Helper()
	if err := g.Close(); err != nil {
		g.t.Fatal(err)
	}
	g.open()
}

func (g *guarded) path(file string) string { return filepath.Join(g.dir, file) }

func (g *guarded) wantRole(text string, want pb.Role) {
	g.t.Helper()
	if role, err := g.Authenticate(g.ctx(), text); role.Role != want || err != nil {
		g.t.Fatalf("role %v, %v; want %v", role, err, want)
	}
}

func (g *guarded) ctx() context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	g.t.Cleanup(cancel)
	return ctx
}

// next is the next token that is shown; it is in the file, too, which nobody else can read.
func (g *guarded) next() string {
	g.t.Helper()
	select {
	case text := <-g.shown:
		data, err := os.ReadFile(g.path(adminTokenFile))
		if err != nil || string(data) != text+"\n" {
			g.t.Fatalf("%s is shown, the file has %q, %v", text, data, err)
		}
		if info, err := os.Stat(g.path(adminTokenFile)); err != nil || info.Mode() != 0o600 {
			g.t.Fatalf("%v, %v", info.Mode(), err)
		}
		if _, err := os.Stat(g.path(pendingTokenFile)); !errors.Is(err, fs.ErrNotExist) {
			g.t.Fatal(err)
		}
		g.wantRole(text, pb.Role_ADMIN)
		return text
	case <-time.After(20 * time.Second):
		g.t.Fatal("no token is shown")
		return ""
	}
}

// wantNone: the node leads, has ended what was begun, and makes no token.
func (g *guarded) wantNone() {
	g.t.Helper()
	for !g.lead.Serves() {
		if g.ctx().Err() != nil {
			g.t.Fatal("it does not lead")
		}
		time.Sleep(time.Millisecond)
	}
	if err := g.ensureAdminToken(g.ctx(), false); err != nil {
		g.t.Fatal(err)
	}
	select {
	case text := <-g.shown:
		g.t.Fatalf("%s is shown", text)
	default:
	}
}

func newGuarded(t *testing.T) *guarded {
	g := &guarded{t: t, dir: t.TempDir(), shown: make(chan string, 16)}
	t.Cleanup(func() {
		if g.Node != nil {
			g.Close()
		}
	})
	return g
}

func (g *guarded) pend(text string) {
	g.t.Helper()
	if err := os.WriteFile(g.path(pendingTokenFile), []byte(text), 0o600); err != nil {
		g.t.Fatal(err)
	}
}

func TestTheFirstAdminTokenIsMadeOnce(t *testing.T) {
	g := newGuarded(t)
	g.open()
	text := g.next()
	g.reopen()
	g.wantNone()
	g.wantRole(text, pb.Role_ADMIN)
}

// A crash before the command was in the log: the token on the disk is used.
func TestAPendingAdminTokenIsUsed(t *testing.T) {
	g := newGuarded(t)
	text := fsm.NewToken()
	g.pend(text + "\n")
	g.open()
	if got := g.next(); got != text {
		t.Errorf("another one is shown: %s", got)
	}
}

// A crash while the file was written: nobody can have seen that token.
func TestAHalfWrittenAdminTokenIsNotUsed(t *testing.T) {
	g := newGuarded(t)
	text := fsm.NewToken()
	g.pend(text[:30])
	g.open()
	if g.next()[:30] == text[:30] {
		t.Error("it is used")
	}
}

// A crash after the command was in the log, before the file had its name.
func TestAnAdminTokenInTheLogIsShown(t *testing.T) {
	g := newGuarded(t)
	g.open()
	text := g.next()
	if err := os.Rename(g.path(adminTokenFile), g.path(pendingTokenFile)); err != nil {
		t.Fatal(err)
	}
	g.reopen()
	if got := g.next(); got != text {
		t.Errorf("another one is shown: %s", got)
	}
}

// The token of a leader that lost its office before the command was in the log
// is not needed any more.
func TestAPendingAdminTokenGoesIfThereIsAnother(t *testing.T) {
	g := newGuarded(t)
	g.open()
	g.next()
	g.pend(fsm.NewToken())
	g.wantNone()
	if _, err := os.Stat(g.path(pendingTokenFile)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("it is still there: %v", err)
	}
}

// With the last admin token expired there is another first one. The old first
// one, which was revoked, stays revoked, although its text is still in the file.
func TestARevokedFirstAdminTokenStaysRevoked(t *testing.T) {
	g := newGuarded(t)
	g.open()
	first := g.next()
	second, err := g.CreateToken(g.ctx(), TokenRequest{Role: pb.Role_ADMIN, TTL: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	id, _, _ := fsm.ParseToken(first)
	if o := g.RevokeToken(g.ctx(), id, nil); o.Err != nil {
		t.Fatal(o.Err)
	}
	g.wantRole(first, pb.Role_NO_ROLE)
	if o := g.RevokeToken(g.ctx(), second.ID, nil); !errors.Is(o.Err, fsm.ErrLastAdmin) {
		t.Fatal(o.Err)
	}
	g.reopen()
	g.wantNone()
	g.ahead.Store(int64(2 * time.Hour))
	if g.next() == first {
		t.Error("it is back")
	}
	g.wantRole(first, pb.Role_NO_ROLE)
	g.wantRole(second.Text, pb.Role_NO_ROLE)
}

// Whose command it was, the log does not say: older nodes know no such field.
func TestTheLogHoldsNoTokens(t *testing.T) {
	n := alone(t)
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	token, err := n.CreateToken(ctx, TokenRequest{Role: pb.Role_WRITE})
	if err != nil {
		t.Fatal(err)
	}
	link := &pb.Link{Url: "http://example.com/"}
	if o := n.CreateLinks(ctx, []CreateRequest{{Create: &pb.CreateLink{Link: link, FindIfExists: true}}})[0]; o.Err != nil {
		t.Fatal(o.Err)
	}
	given := []*pb.Command{
		{Op: &pb.Command_CreateLink{CreateLink: &pb.CreateLink{Link: link}}},
		{Op: &pb.Command_CreateLink{CreateLink: &pb.CreateLink{Link: link, Alias: "alias"}}},
		{Op: &pb.Command_CreateLink{CreateLink: &pb.CreateLink{Link: link, FindIfExists: true}}},
		{Op: &pb.Command_CreateLink{CreateLink: &pb.CreateLink{Link: link, TakenKey: "abcdefghij"}}},
		{Op: &pb.Command_DeleteLink{DeleteLink: &pb.DeleteLink{Key: "alias"}}},
	}
	proposed := &recordingProposer{Proposer: n.proposer}
	n.leaderWrites.Proposer = proposed
	n.writes.Write(WithToken(ctx, token.Text), given)
	for _, cmd := range given {
		i := slices.IndexFunc(proposed.commands, func(p *pb.Command) bool { return p.Request == cmd.Request })
		if cmd.Token != token.ID || i < 0 || proposed.commands[i].Token != "" {
			t.Errorf("%v became one of %v", cmd, proposed.commands)
		}
	}
}

// recordingProposer records the commands that go into the log.
type recordingProposer struct {
	writes.Proposer
	commands []*pb.Command
}

func (r *recordingProposer) Submit(ctx context.Context, commands []*pb.Command, bytes int) []propose.Answer {
	r.commands = append(r.commands, commands...)
	return r.Proposer.Submit(ctx, commands, bytes)
}

// An operator who can write to the data directory gets an admin token.
func TestARequestedAdminToken(t *testing.T) {
	g := newGuarded(t)
	g.open()
	first := g.next()
	request := g.path(tokenRequestFile)
	if err := os.WriteFile(request, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if second := g.next(); second == first {
		t.Fatal("it is the first one")
	}
	if _, err := os.Stat(request); !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	g.wantRole(first, pb.Role_ADMIN)
	g.reopen()
	g.wantNone()
}

// The node was killed after the requested token was in the log.
func TestARequestedAdminTokenIsCreatedOnce(t *testing.T) {
	g := newGuarded(t)
	g.open()
	first := g.next()
	if err := g.Close(); err != nil {
		t.Fatal(err)
	}
	g.pend(first + "\n")
	if err := os.WriteFile(g.path(tokenRequestFile), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	g.open()
	if again := g.next(); again != first {
		t.Error("it is another token")
	}
	g.wantNone()
	if _, err := os.Stat(g.path(tokenRequestFile)); !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
}

// An operator without an admin token cannot make room through the API, so the request names a token to revoke.
func TestARequestedAdminTokenAtTheLimit(t *testing.T) {
	g := newGuarded(t)
	g.open()
	g.next()
	texts, commands := make([]string, fsm.MaxTokens-1), make([]*pb.Command, fsm.MaxTokens-1)
	for i := range commands {
		texts[i] = fsm.NewToken()
		commands[i], _ = createToken(texts[i], TokenRequest{Role: pb.Role_READ})
	}
	for _, a := range g.writes.Write(g.ctx(), commands) {
		if _, err := a.Get(); err != nil {
			t.Fatal(err)
		}
	}
	id, _, _ := fsm.ParseToken(texts[1])
	for i, content := range []string{texts[0], id} {
		if err := os.WriteFile(g.path(tokenRequestFile), []byte(content+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		g.wantRole(g.next(), pb.Role_ADMIN)
		g.wantRole(texts[i], pb.Role_NO_ROLE)
	}
}
