package httpapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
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
	node := &fakenode.Node{}
	s := newFakeServer(t, node)
	send(t, s, "PUT", snapshotPath+"?floor=12345678901", "the backup", "Idempotency-Key: k").
		wantStatus(200).wantHeader("X-Kgs-Index", "15").
		wantBody(`{"index":15,"backup":{"cluster_id":"c-old","index":5,"term":2,"time":"2026-03-04T05:06:07.089Z"},` +
			`"adopted":true,"links":3,"links_lost":1,"keyspaces":[` +
			`{"name":"default","burned":100,"high_water_mark":120,"left":7},{"name":"full","burned":9,"high_water_mark":9,"left":0}],` +
			`"warnings":["if cluster c-old issued keys of \"default\" from position 120 on after the backup, this cluster can issue them again",` +
			`"key space \"full\" has no keys left"]}` + "\n")
	args := node.Asked()[0].(fakenode.Call).Args
	if want := (cluster.RestoreRequest{Floors: cluster.Floors{Others: 12345678901}, IdempotencyKey: "k"}); args[0] != "the backup" ||
		!reflect.DeepEqual(args[1], want) {
		t.Errorf("the node was asked to restore %v, want the backup and %+v", args, want)
	}
	send(t, s, "PUT", snapshotPath+"?floor=vouchers=9&floor=5&floor=a%3D7", "x").wantStatus(200)
	if r := node.Asked()[0].(fakenode.Call).Args[1].(cluster.RestoreRequest); r.Floors.String() != "5 a=7 vouchers=9" {
		t.Errorf("the node was asked to restore with the floors %v, want 5 a=7 vouchers=9", &r.Floors)
	}
	node.Err = fsm.ErrBackup
	send(t, s, "PUT", snapshotPath, "x").wantProblem(400, "invalid_backup")
	node.Err = &cluster.UnknownOutcomeError{Request: "r-1"}
	send(t, s, "PUT", snapshotPath, "x").wantProblem(504, "outcome_unknown")
	node.Err = nil
	r := httptest.NewRequest("PUT", snapshotPath, iotest.ErrReader(errors.New("broken off")))
	sendRequest(t, s, r).wantProblem(400, "invalid_request", "broken off")
	send(t, s, "POST", snapshotPath, "x").wantProblem(405, "method_not_allowed")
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
			for _, method := range []string{"GET", "PUT"} {
				send(t, s, method, snapshotPath, "x", "X-Kgs-Timeout: 20ms").wantProblem(503, "busy")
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
