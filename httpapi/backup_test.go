package httpapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
	"github.com/kgs-cluster/kgs/test/support/check"
)

const snapshotPath = "/v1/cluster/snapshot"

func TestSaveSnapshot(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)

		send(t, s, "GET", snapshotPath, "").wantStatus(200).wantBody(node.backup()).
			wantHeader("Content-Type", "application/octet-stream").wantHeader("Cache-Control", "no-store")
		node.asked()
		send(t, s, "HEAD", snapshotPath, "").wantStatus(200).wantBody("").wantHeader("Content-Type", "application/octet-stream")
		wantUnasked(t, node)
		node.err = cluster.ErrNoLeader
		send(t, s, "GET", snapshotPath, "").wantProblem(503, "no_leader").wantHeader("Content-Disposition", "")
	})
}

func TestRestoreSnapshot(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		old := nodeWith(t, linksByKey{"abc": {Url: "https://a.example/"}})
		file := old.backup()
		header := check.Must(fsm.InspectBackup(strings.NewReader(file)))
		node := newNode(t)
		s := newServer(t, node)

		e := send(t, s, "PUT", snapshotPath+"?floor=12345678901", file, "Idempotency-Key: k").wantStatus(200)
		e.wantText(
			fmt.Sprintf(`{"index":%s,"backup":{"cluster_id":%q,"index":%d,"term":%d,"time":%q},`,
				e.Header().Get("X-Kgs-Index"), old.ClusterID(), header.Index, header.Term, strictjson.FormatTime(header.Time)),
			`"adopted":true,"disaster":true,"links":1,"links_lost":0,"keyspaces":[{"name":"default",`,
			`"high_water_mark":12345678901,`,
			`"warnings":["\"default\" can repeat keys `, ` if another cluster reached position 12345678901"`)
		want := cluster.RestoreRequest{Floors: cluster.Floors{Others: 12345678901}, IdempotencyKey: "k"}
		check.DeepEqual(t, node.argsOf("RestoreBackup")[0].(cluster.RestoreRequest), want)

		send(t, s, "PUT", snapshotPath+"?floor=vouchers=9&floor=5&floor=a%3D7", "x").wantProblem(400, "invalid_backup")
		floors := node.argsOf("RestoreBackup")[0].(cluster.RestoreRequest).Floors
		check.Equal(t, floors.String(), "5 a=7 vouchers=9")

		r := httptest.NewRequest("PUT", snapshotPath, iotest.ErrReader(errors.New("broken off")))
		sendRequest(t, s, r).wantProblem(400, "invalid_request", "broken off")
		send(t, s, "POST", snapshotPath, "x").wantProblem(405, "method_not_allowed")
		node.err = &cluster.UnknownOutcomeError{Request: "r-1"}
		send(t, s, "PUT", snapshotPath, file).wantProblem(504, "outcome_unknown")
	})
}

// The deadline of a request applies neither to a restore nor to the rest of a backup after its first byte.
func TestSnapshotDeadlines(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := hookedNode(t, func(ctx context.Context, method string) {
			if _, bounded := ctx.Deadline(); bounded != (method == "Backup") {
				t.Errorf("%s has a deadline: %v, want one only for Backup", method, bounded)
			}
		})
		s := newServer(t, node)
		file := send(t, s, "GET", snapshotPath, "").wantStatus(200).Body.String()
		send(t, s, "PUT", snapshotPath, file).wantStatus(200)
		check.Equal(t, len(node.asked()), 2)
	})
}

// Backups and restores share their slots.
func TestSnapshotsTakeTurns(t *testing.T) {
	t.Parallel()

	// The restores have no file, so the node refuses them in the end.
	for running, status := range map[string]int{"GET": 200, "PUT": 400} {
		check.Bubble(t, func(t *testing.T) {
			waiting, release := make(chan struct{}), make(chan struct{})
			node := hookedNode(t, func(context.Context, string) {
				waiting <- struct{}{}
				<-release
			})
			s := newServer(t, node)

			done := make(chan exchange, maxSnapshots)
			for client := range maxSnapshots {
				go func() { done <- from(t, s, fmt.Sprint("192.0.2.", 2+client), running, snapshotPath) }()
				<-waiting
			}
			for method, body := range map[string]string{"GET": "", "PUT": "x"} {
				send(t, s, method, snapshotPath, body, "X-Kgs-Timeout: 20ms").wantProblem(503, "busy")
			}

			close(release)
			for range maxSnapshots {
				(<-done).wantStatus(status)
			}
		})
	}
}

// halfBackup fails after some bytes.
type halfBackup struct{ *testNode }

func (halfBackup) Backup(_ context.Context, w io.Writer) error {
	_, err := w.Write([]byte(strings.Repeat("x", 100_000)))
	return errors.Join(err, errors.New("the disk broke"))
}

// A client can recognize an incomplete backup.
func TestABrokenOffBackupIsSeen(t *testing.T) {
	t.Parallel()
	node := halfBackup{newNodeInRealTime(t)}
	s := serverWith(t, Config{Service: node})
	listening := httptest.NewServer(s)
	defer listening.Close()
	response, err := http.Get(listening.URL + snapshotPath)
	check.NoError(t, err)
	defer response.Body.Close()
	if n, err := io.Copy(io.Discard, response.Body); err == nil || n != 100_000 {
		t.Errorf("got %d bytes and the error %v, want 100000 bytes and an error", n, err)
	}
}

// endlessBackup writes until the download fails, and then reports the error.
type endlessBackup struct {
	*testNode
	ended chan error
}

func (n endlessBackup) Backup(_ context.Context, w io.Writer) (err error) {
	for err == nil {
		_, err = w.Write(make([]byte, 1<<20))
	}
	n.ended <- err
	return err
}

// A client that passes a backup on over a slow link reads it in bursts.
func TestADownloadMayStallForMinutes(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := endlessBackup{newNode(t), make(chan error, 1)}
		s := serverWith(t, Config{Service: node})
		request := check.Must(http.NewRequest("GET", "http://n1"+snapshotPath, nil))
		response := check.Must(serveHastily(t, s, snapshotStall, nil).RoundTrip(request))
		defer response.Body.Close()

		time.Sleep(9 * time.Minute)
		check.Equal(t, len(node.ended), 0)
		time.Sleep(2 * time.Minute)
		check.Equal(t, len(node.ended), 1)
	})
}

// slowRestore takes longer than the server's timeout for a request.
type slowRestore struct{ *testNode }

func (n slowRestore) RestoreBackup(ctx context.Context, r io.Reader, request cluster.RestoreRequest) (cluster.RestoreResult, error) {
	result, err := n.Node.RestoreBackup(ctx, r, request)
	select {
	case <-ctx.Done():
		return result, ctx.Err()
	case <-time.After(3 * snapshotStall):
		return result, err
	}
}

// backup returns a backup of the node.
func (n *testNode) backup() string {
	n.t.Helper()

	var file strings.Builder
	check.NoError(n.t, n.Node.Backup(n.t.Context(), &file))
	return file.String()
}

// The timeouts of a connection must not interrupt a request while the node is working on it.
func TestALongRestoreIsNotCutOff(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := serverWith(t, Config{Service: slowRestore{node}})

		request, err := http.NewRequest("PUT", "http://n1"+snapshotPath, strings.NewReader(node.backup()))
		check.NoError(t, err)
		began := time.Now()
		response, err := serveHastily(t, s, snapshotStall, nil).RoundTrip(request)
		check.NoError(t, err)
		defer response.Body.Close()

		check.Equal(t, response.StatusCode, 200)
		if took := time.Since(began); took < 3*snapshotStall {
			t.Errorf("the restore took %v, want it delayed by %v", took, 3*snapshotStall)
		}
	})
}

func TestOnlyTheHeaderOfABackup(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		send(t, s, "GET", snapshotPath+"?only=rows", "").wantProblem(400, "invalid_request", "want header")

		got := send(t, s, "GET", snapshotPath+"?only=header", "").Body
		header, err := fsm.InspectBackup(got)
		if err != nil || header.ClusterId != node.ClusterID() || got.Len() != 0 {
			t.Errorf("got %v, %v and %d more bytes, want only the header of this cluster's backup", header, err, got.Len())
		}
		check.Equal(t, len(header.GetReceiptSecrets()), 0)
	})
}

func TestRestoreRefusals(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for _, floor := range []string{"0", "-1", "many", "18446744073709551616", "a=0", "a=", "=5", "a=5&floor=a=6", "1&floor=2"} {
			send(t, s, "PUT", snapshotPath+"?floor="+floor, "x").wantProblem(400, "invalid_request", "floor")
		}
		send(t, s, "PUT", snapshotPath, "x", "Idempotency-Key: \x01").wantProblem(400, "invalid_idempotency_key")
		wantUnasked(t, node)
	})
}

func TestOnlyClientsThatAskGetAJob(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := newNode(t)
		s := newServer(t, node)
		for headers, status := range map[string]int{
			"Prefer: respond-async": 202, "Prefer: wait=5, Respond-Async; a=b": 202, "Prefer: wait=5\nPrefer: respond-async": 202,
			"Prefer: ": 200, "Prefer: respond-async-later": 200, "Prefer: wait; respond-async": 200,
		} {
			if got := send(t, s, "PUT", snapshotPath, node.backup(), strings.Split(headers, "\n")...).Code; got != status {
				t.Errorf("%q: status %d, want %d", headers, got, status)
			}
			time.Sleep(10 * time.Second) // a job ends
		}
	})
}
