package harness

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// ClientDeadline is the default deadline of the HTTP front end for a request.
const ClientDeadline = 5 * time.Second

// Within returns a context with a deadline, which also ends with the test.
func Within(t testing.TB, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// Patient returns a context for requests that must succeed.
func Patient(t testing.TB) context.Context { return Within(t, 20*time.Second) }

// Idem returns the Idempotency of a request with this key.
func Idem(key string) *pb.IdempotencyKey {
	return &pb.IdempotencyKey{Key: key, Fingerprint: []byte(key)}
}

// LinkTo is the creation of a link with a generated key.
func LinkTo(url string) *pb.CreateLink { return &pb.CreateLink{Link: &pb.Link{Url: url}} }

// LongURL returns a URL whose path has so many bytes. It does not compress, so a snapshot grows by as much.
func LongURL(bytes int) string {
	noise := make([]byte, bytes)
	rand.Read(noise)
	return "http://example.com/" + base64.RawURLEncoding.EncodeToString(noise)[:bytes]
}

// AliasTo is the creation of a link with an alias.
func AliasTo(alias, url string) *pb.CreateLink {
	return &pb.CreateLink{Alias: alias, Link: &pb.Link{Url: url}}
}

// Create creates one link.
func Create(ctx context.Context, n *cluster.Node, l *pb.CreateLink, i *pb.IdempotencyKey) cluster.Outcome {
	return n.CreateLinks(ctx, []cluster.CreateRequest{{Create: l, Idempotency: i}})[0]
}

// Update changes one link.
func Update(ctx context.Context, n *cluster.Node, u *pb.UpdateLink, i *pb.IdempotencyKey) cluster.Outcome {
	return n.ChangeLinks(ctx, []cluster.LinkChange{{Update: u, Idempotency: i}})[0]
}

// Delete deletes one link.
func Delete(ctx context.Context, n *cluster.Node, key string) cluster.Outcome {
	return n.ChangeLinks(ctx, []cluster.LinkChange{{Delete: &pb.DeleteLink{Key: key}}})[0]
}

// MustCreate creates one link, which must succeed.
func MustCreate(t testing.TB, n *cluster.Node, l *pb.CreateLink) string {
	t.Helper()
	o := Create(Patient(t), n, l, nil)
	if o.Err != nil {
		t.Fatalf("create through %s: %v", n.ID(), o.Err)
	}
	return o.Key
}

// MustTake takes keys of the default key space, which must succeed.
func MustTake(t testing.TB, n *cluster.Node, count int) cluster.Keys {
	t.Helper()
	keys, err := n.TakeKeys(Patient(t), cluster.TakeRequest{Count: count})
	if err != nil {
		t.Fatalf("take %d keys through %s: %v", count, n.ID(), err)
	}
	return keys
}

// MustTakeOf is MustTake for any key space.
func MustTakeOf(t testing.TB, n *cluster.Node, space string, count int) (keys []string, receipt []byte) {
	t.Helper()
	got, err := n.TakeKeys(Patient(t), cluster.TakeRequest{Keyspace: space, Count: count})
	if err != nil {
		t.Fatalf("take %d of %s through %s: %v", count, space, n.ID(), err)
	}
	return List(got), got.Receipt
}

// List returns the keys as strings.
func List(k cluster.Keys) []string {
	all, keys := string(k.Bytes), make([]string, k.Count())
	for i := range keys {
		keys[i] = all[i*k.Length : (i+1)*k.Length]
	}
	return keys
}

// Stats returns the current counters of the default key space.
func Stats(t testing.TB, n *cluster.Node) cluster.KeyspaceStats {
	t.Helper()
	s, err := n.Keyspace(Patient(t), cluster.Linearizable, "")
	if err != nil {
		t.Fatalf("stats through %s: %v", n.ID(), err)
	}
	return s
}

// WithForm gives the row of a key space a form of keys, and returns the row.
func WithForm(form keyspace.Space, row *pb.Keyspace) *pb.Keyspace {
	fsm.SetSpace(row, form)
	return row
}

// MustCreateKeyspace creates a key space, which must succeed.
func MustCreateKeyspace(t testing.TB, n *cluster.Node, r *pb.CreateKeyspace) cluster.CreatedKeyspace {
	t.Helper()
	made, err := n.CreateKeyspace(Patient(t), r, nil)
	if err != nil {
		t.Fatalf("create %s through %s: %v", r.Keyspace.Name, n.ID(), err)
	}
	return made
}

// CountLinks returns the number of links on a node, including all acknowledged ones.
func CountLinks(t *testing.T, n *cluster.Node) int {
	t.Helper()
	page, err := n.List(Patient(t), cluster.Linearizable, fsm.ListQuery{Limit: 10_000})
	if err != nil || page.Next != "" {
		t.Fatalf("links on %s: %v, more from %q", n.ID(), err, page.Next)
	}
	return len(page.Links)
}

// Term returns the term that a node reports.
func Term(t *testing.T, n *cluster.Node) uint64 {
	t.Helper()
	status, err := n.Status(Patient(t))
	if err != nil {
		t.Fatal(err)
	}
	return status.Term
}

// MustBackup returns a backup.
func MustBackup(t testing.TB, n *cluster.Node) []byte {
	t.Helper()
	var file bytes.Buffer
	if err := n.Backup(Patient(t), &file); err != nil {
		t.Fatalf("backup through %s: %v", n.ID(), err)
	}
	return file.Bytes()
}

// Restore restores a backup and waits for the result.
func Restore(ctx context.Context, n *cluster.Node, file []byte, r cluster.RestoreRequest) (cluster.RestoreResult, error) {
	return n.RestoreBackup(ctx, bytes.NewReader(file), r)
}

// MustRestore is Restore without options, which must succeed.
func MustRestore(t testing.TB, n *cluster.Node, file []byte) *pb.Restored {
	t.Helper()
	done, err := Restore(Within(t, check.Patience), n, file, cluster.RestoreRequest{})
	if err != nil {
		t.Fatalf("restore through %s: %v", n.ID(), err)
	}
	return done.Restored
}

// Recover recovers the cluster with a stopped node as its only member.
func Recover(t *testing.T, cfg cluster.Config) cluster.Survivor {
	t.Helper()
	stopped, err := cluster.OpenStopped(cfg)
	if err != nil {
		t.Fatal(err)
	}
	for _, floor := range []string{"dafault=5", "56800235584"} {
		var floors cluster.Floors
		if err := errors.Join(floors.Set(floor), stopped.Recover(floors)); !errors.Is(err, cluster.ErrRefused) {
			t.Fatalf("the floor %s: %v", floor, err)
		}
	}
	if err := errors.Join(stopped.Recover(cluster.Floors{}), stopped.Close()); err != nil {
		t.Fatal(err)
	}
	return stopped.Survivor()
}

// MustCreateMany creates links one after the other, so that each has a log entry of its own.
func MustCreateMany(t testing.TB, n *cluster.Node, count int) {
	t.Helper()
	for range count {
		MustCreate(t, n, LinkTo("http://example.com/"))
	}
}

// MustResume ends the suspension of a key space after a disaster, as 'kgs keys exclude --resume' does. Without
// keys in use, only the margin keeps keys from repeating.
func MustResume(t testing.TB, n *cluster.Node, space string, inUse ...string) {
	t.Helper()
	stats, err := n.Keyspace(Patient(t), cluster.Linearizable, space)
	check.NoError(t, err)

	for part := range slices.Chunk(inUse, fsm.MaxExclude) {
		_, outcome := n.ExcludeKeys(Patient(t), space, part, cluster.ExcludeOptions{InUse: true}, nil)
		check.NoError(t, outcome.Err)
	}
	_, err = n.UpdateKeyspace(Patient(t), &pb.UpdateKeyspace{Keyspace: space, Resume: stats.Suspension}, nil)
	check.NoError(t, err)
}

// MustResumeAll resumes every suspended key space without keys in use, and confirms that none is missing.
func MustResumeAll(t testing.TB, n *cluster.Node) {
	t.Helper()
	spaces, err := n.Keyspaces(Patient(t), cluster.Linearizable)
	check.NoError(t, err)

	for _, space := range spaces {
		if space.Suspension != 0 {
			MustResume(t, n, space.Name)
		}
	}
	_, outcome := n.ConfirmKeyspaces(Patient(t), nil)
	check.NoError(t, outcome.Err)
}

// StartCompaction returns once every member has been asked to compact, or has finished.
func StartCompaction(ctx context.Context, n *cluster.Node) error {
	catchesUp := func(m cluster.CompactingMember) bool { return m.State == "silent" || m.Reason != "" }

	for index := uint64(0); ctx.Err() == nil; time.Sleep(10 * time.Millisecond) {
		progress, err := n.Compact(ctx, index)
		if err != nil || progress.Index != 0 && !slices.ContainsFunc(progress.Members, catchesUp) {
			return err
		}
		index = progress.Index
	}
	return ctx.Err()
}
