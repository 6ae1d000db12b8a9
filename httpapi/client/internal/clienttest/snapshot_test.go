package clienttest

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// backupOf wraps any text in the header and the checksums of a backup. A client checks no more.
func backupOf(rows string) string {
	const head = "kgsbackp\x00\x00\x00\x01\x00\x00\x00\x00"
	headSum := sha256.Sum256([]byte(head))
	file := head + string(headSum[:]) + rows
	sum := sha256.Sum256([]byte(file))
	return file + string(sum[:])
}

// longBackup takes slowly at least 100 seconds.
var longBackup = backupOf(strings.Repeat(",", 100))

// A proxy may end a backup that broke off like a complete response. That can happen after any byte, also right
// after the checksum of the header.
func TestBackupThatEndsEarly(t *testing.T) {
	whole := string(must(os.ReadFile("../../../../fsm/testdata/v1.backup"))(t))
	var sent atomic.Pointer[string]
	inMemory(t, client.Config{}, func(t *testing.T, _ *network, c *client.Client) {
		backup := func(response string) (string, error) {
			var got strings.Builder
			sent.Store(&response)
			err := c.Backup(t.Context(), &got)
			return got.String(), err
		}
		for size := range len(whole) {
			if _, err := backup(whole[:size]); err == nil || !strings.Contains(err.Error(), "incomplete") {
				t.Errorf(`%d of %d bytes: got %v, want an error with "incomplete"`,
					size, len(whole), err)
			}
		}
		if _, err := backup(whole[:300] + "x" + whole[301:]); err == nil {
			t.Error("a damaged backup is accepted")
		}
		if got, err := backup("<html>Sign in</html>"); err == nil ||
			got != "" ||
			!strings.Contains(err.Error(), "not a backup") {
			t.Errorf(`a page of a proxy: got %q, %v; want "" and an error with "not a backup"`,
				got, err)
		}
		if got, err := backup(whole); err != nil || got != whole {
			t.Errorf("got %d bytes, %v; want the whole backup of %d bytes",
				len(got), err, len(whole))
		}
	}, alive(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, *sent.Load()) }))
}

func TestBackupAndRestore(t *testing.T) {
	old, ctx := connect(t, startNode(t)), t.Context()
	must(old.CreateKeyspace(ctx, client.NewKeyspace{Name: "more", Alphabet: "base62", Length: 8}))(t)
	link := must(old.CreateLink(ctx, client.NewLink{URL: "https://a.example/"}))(t)
	var file bytes.Buffer
	check.NoError(t, old.Backup(ctx, &file))

	c := connect(t, startNode(t))
	const floor, higherFloor = 5_000_000_000, 7_000_000_000
	done := must(c.Restore(ctx, bytes.NewReader(file.Bytes()), int64(file.Len()), floor, client.WithFloor("more", higherFloor)))(t)
	if !done.Adopted || done.Backup.ClusterID != must(old.ClusterStatus(ctx))(t).ClusterID || done.Meta.Index != done.Index {
		t.Errorf("got %+v, want the backup of the old cluster adopted", done)
	}
	if spaces := done.Keyspaces; len(spaces) != 2 || spaces[0].HighWaterMark < floor ||
		spaces[0].HighWaterMark >= higherFloor || spaces[1].HighWaterMark < higherFloor {
		t.Errorf("got %+v, want each key space at its floor", spaces)
	}
	check.Equal(t, must(c.Resolve(ctx, link.Key))(t), link.URL)
}

// A restore is retried at the next node with the same idempotency key, whatever happened at the first one. A
// refusal is final.
func TestRestoreIsSentAgain(t *testing.T) {
	onStage(t, func(t *testing.T, on *stage) {
		file := strings.NewReader("a backup")
		restored := body(200, `{"index":3}`)
		for name, first := range map[string]http.HandlerFunc{
			"cannot serve": noLeader, "unknown": problem(504, "outcome_unknown"), "hangs up": hangUp,
		} {
			a, b := on.script(first), on.script(restored)
			done, err := on.client(a.URL, b.URL).Restore(t.Context(), file, 8, 0)
			if err != nil || done.Index != 3 || b.requests() != 1 {
				t.Errorf("%s: got %+v, %v; want Index = 3, b.requests() = 1 and no error",
					name, done, err)
			}
			if keys := append(a.keys(), b.keys()...); len(slices.Compact(keys)) != 1 || keys[0] == "" {
				t.Errorf("%s: got the idempotency keys %q, want always the same one", name, keys)
			}
		}
		a, b := on.script(problem(409, "not_restored")), on.script(restored)
		if _, err := on.client(a.URL, b.URL).Restore(t.Context(), file, 8, 0); !client.HasCode(err, "not_restored") || b.requests() > 0 {
			t.Errorf("refused: got %v and %d requests to the second node, want not_restored and none",
				err, b.requests())
		}
		a, b = on.script(hangUp, problem(409, "not_restored")), on.script(noLeader)
		if _, err := on.client(a.URL, b.URL).Restore(t.Context(), file, 8, 0); !errors.Is(err, client.ErrOutcomeUnknown) {
			t.Errorf("unknown, then refused: got %v; want ErrOutcomeUnknown", err)
		}
	})
}

func TestRestoreIsSentToEachFullDiskOnce(t *testing.T) {
	onStage(t, func(t *testing.T, on *stage) {
		full := problem(503, "disk_full")
		a, b := on.script(full), on.script(full)

		_, err := on.client(a.URL, on.script(noLeader).URL, b.URL).Restore(t.Context(), strings.NewReader("a backup"), 8, 0)
		if !client.HasCode(err, client.CodeDiskFull) {
			t.Errorf("got %v, want disk_full", err)
		}
		if a.requests() != 1 || b.requests() != 1 {
			t.Errorf("the nodes got %d and %d uploads, want one each", a.requests(), b.requests())
		}
	})
}

func TestBackupFromTheNextNode(t *testing.T) {
	onStage(t, func(t *testing.T, on *stage) {
		var got bytes.Buffer
		a, b := on.script(noLeader), on.script(body(200, longBackup))
		if err := on.client(a.URL, b.URL).Backup(t.Context(), &got); err != nil || got.String() != longBackup {
			t.Errorf("got %q, %v; want %q and no error", got.String(), err, longBackup)
		}
		got.Reset()
		page, node := on.script(body(200, "<html>Sign in</html>")), on.script(body(200, longBackup))
		if err := on.client(page.URL, node.URL).Backup(t.Context(), &got); err != nil || got.String() != longBackup {
			t.Errorf("after a proxy's page: got %q, %v; want %q and no error",
				got.String(), err, longBackup)
		}
		half := on.script(func(w http.ResponseWriter, r *http.Request) {
			io.WriteString(w, backupOf(strings.Repeat("x", 200_000))[:100_000])
			hangUp(w, r)
		})
		if err := on.client(half.URL, b.URL).Backup(t.Context(), &got); err == nil || b.requests() != 1 {
			t.Errorf("a backup that breaks off: %v, then %d requests to the other node", err, b.requests()-1)
		}
	})
}

// Restore follows its job through errors of the node, and starts another one only if the first was interrupted.
func TestRestoreFollowsItsJob(t *testing.T) {
	onStage(t, func(t *testing.T, on *stage) {
		started, done := body(202, `{"id":"a","state":"copying"}`), body(200, `{"id":"a","state":"done","result":{"index":3}}`)
		failed := func(reason string) http.HandlerFunc {
			return body(200, `{"id":"a","state":"failed","reason":"`+reason+`"}`)
		}
		for want, script := range map[string][]http.HandlerFunc{
			"copying preparing done":      {started, noLeader, body(200, `{"id":"a","state":"preparing"}`), done},
			"copying failed copying done": {started, failed("interrupted"), started, done},
			"copying failed not_restored": {started, failed("canceled")},
			"copying unknown":             {started, problem(401, "unauthorized"), problem(401, "unauthorized")},
		} {
			var got []string
			node := on.script(script...)
			result, err := on.client(node.URL).Restore(t.Context(), strings.NewReader("x"), 1, 0,
				client.WithRestoreProgress(func(job client.RestoreJob) { got = append(got, job.State) }))
			switch {
			case errors.Is(err, client.ErrOutcomeUnknown):
				got = append(got, "unknown")
			case client.HasCode(err, client.CodeNotRestored):
				got = append(got, "not_restored")
			case err != nil || result.Meta.Index != 3:
				t.Errorf("%s: got %+v, %v; want Meta.Index = 3 and no error", want, result, err)
			}
			if strings.Join(got, " ") != want || node.requests() != len(script) {
				t.Errorf("%q after %d requests, want %s", got, node.requests(), want)
			}
		}
	})
}
