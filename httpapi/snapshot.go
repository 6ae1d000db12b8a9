package httpapi

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

const (
	// maxSnapshots bounds the concurrent backups and restores.
	maxSnapshots = 4
	// snapshotStall is how long a transfer may make no progress. The total time is unlimited, because the size of a
	// backup is.
	snapshotStall = time.Minute
)

// saveSnapshot is GET /v1/cluster/snapshot: a backup. The request's deadline only applies to its first byte.
func (s *Server) saveSnapshot(ctx context.Context, c echo.Context) error {
	release, err := s.takeSlot(ctx, c, s.snapshots, "backups or restores")
	if err != nil {
		return err
	}
	defer release()
	w := &snapshotWriter{c, writeDeadline{http.NewResponseController(c.Response())}, s.stall}
	if c.Request().Method == http.MethodHead {
		w.begin()
		return nil
	}
	err = s.service.Backup(ctx, w)
	w.within(s.stall) // for what net/http has buffered
	if err != nil && c.Response().Committed {
		s.log.Warn("a backup was aborted", "error", err)
		panic(http.ErrAbortHandler) // a partial backup must not look complete
	}
	return err
}

// snapshotWriter starts the response with the first byte and sets a new deadline for each write.
type snapshotWriter struct {
	c echo.Context
	writeDeadline
	stall time.Duration
}

func (w *snapshotWriter) begin() {
	header := w.c.Response().Header()
	header["Content-Type"] = []string{"application/octet-stream"}
	header["Content-Disposition"] = []string{`attachment; filename="kgs.backup"`}
	header["Cache-Control"] = noStore
	w.c.Response().WriteHeader(http.StatusOK)
}

func (w *snapshotWriter) Write(p []byte) (int, error) {
	if !w.c.Response().Committed {
		w.begin()
	}
	w.within(w.stall)
	defer w.clear()
	return w.c.Response().Write(p)
}

// restoredJSON is the result of a restore.
type restoredJSON struct {
	Index     uint64                    `json:"index"`
	Backup    backupJSON                `json:"backup"`
	Adopted   bool                      `json:"adopted"` // the backup came from another cluster
	Links     uint64                    `json:"links"`
	LinksLost uint64                    `json:"links_lost"`
	Keyspaces []client.RestoredKeyspace `json:"keyspaces"`
	Warnings  []string                  `json:"warnings,omitempty"`
}

type backupJSON struct {
	ClusterID string `json:"cluster_id"`
	Index     uint64 `json:"index"`
	Term      uint64 `json:"term"`
	Time      string `json:"time"`
}

func newBackupJSON(h *pb.BackupHeader) backupJSON {
	return backupJSON{h.GetClusterId(), h.GetIndex(), h.GetTerm(), timestamp(h.GetTime())}
}

// restoreSnapshot is PUT /v1/cluster/snapshot. X-Kgs-Timeout does not apply; the node limits the time of each
// step.
func (s *Server) restoreSnapshot(ctx context.Context, c echo.Context) error {
	request, err := readRestore(c)
	if err != nil {
		return err
	}
	release, err := s.takeSlot(ctx, c, s.snapshots, "backups or restores")
	if err != nil {
		return err
	}
	defer release()
	control := http.NewResponseController(c.Response())
	body := &snapshotBody{body: c.Request().Body, control: control, stall: s.stall}
	answer := writeDeadline{control}
	answer.clear()
	unbounded := c.Request().Context()
	if guarded(c) {
		unbounded = cluster.WithToken(unbounded, requestToken(c.Request().Header))
	}
	var started cluster.StartedRestore
	if prefersAsync(c.Request().Header) {
		started, err = s.service.StartRestore(unbounded, body, request)
	} else {
		started.Result = new(cluster.RestoreResult)
		*started.Result, err = s.service.RestoreBackup(unbounded, body, request)
	}
	answer.within(s.stall)
	if body.err != nil && body.err != io.EOF {
		return bodyError(body.err)
	}
	if err != nil {
		return err
	}
	result := started.Result
	if result == nil {
		return respondJSON(c, http.StatusAccepted, newRestoreJobJSON(started.Job))
	}
	markMutation(c.Response().Header(), result.Index, result.Replayed)
	return respondJSON(c, http.StatusOK, newRestoredJSON(*result))
}

func readRestore(c echo.Context) (r cluster.RestoreRequest, err error) {
	if r.IdempotencyKey, err = idempotencyKey(c.Request().Header); err != nil {
		return r, err
	}
	r.Owner = bearerOf(c).Owner
	for _, floor := range c.QueryParams()["floor"] {
		if floor == "" {
			continue
		}
		if err := r.Floors.Set(floor); err != nil {
			return r, invalidf("%v", err)
		}
	}
	return r, nil
}

// snapshotBody sets a new deadline for each read and remembers the error that ended the body. After the end
// it sets no deadline: net/http then waits for the client to disconnect, and would mistake an expired
// deadline for that.
type snapshotBody struct {
	body    io.Reader
	control *http.ResponseController
	stall   time.Duration
	err     error
}

func (b *snapshotBody) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}
	_ = b.control.SetReadDeadline(time.Now().Add(b.stall)) // some ResponseWriters do not support deadlines
	n, err := b.body.Read(p)
	b.err = err
	return n, err
}

func newRestoredJSON(r cluster.RestoreResult) restoredJSON {
	h := r.Backup
	answer := restoredJSON{
		Index: r.Index, Backup: newBackupJSON(h),
		Adopted: r.Restored.Adopted, Links: r.Restored.Links, LinksLost: r.Restored.LinksLost,
		Keyspaces: []client.RestoredKeyspace{},
	}
	last := map[string]*pb.RestoredKeyspace{} // the last length of each key space
	for _, k := range r.Restored.Keyspaces {
		last[k.Name] = k
	}
	for _, k := range r.Restored.Keyspaces {
		answer.Keyspaces = append(answer.Keyspaces, client.RestoredKeyspace{
			Name: k.Name, Length: int(k.Length), Burned: k.Burned, HighWaterMark: k.HighWaterMark, Left: k.Left,
		})
		if last[k.Name] == k {
			answer.Warnings = append(answer.Warnings, warnings(r.Restored.Adopted, h, k)...)
		}
	}
	return answer
}

func warnings(adopted bool, h *pb.BackupHeader, k *pb.RestoredKeyspace) (texts []string) {
	length := ""
	if k.Length != 0 {
		length = fmt.Sprintf(" of length %d", k.Length)
	}
	if k.Left == 0 {
		texts = append(texts, fmt.Sprintf("key space %q has no keys left", k.Name))
	} else if adopted {
		texts = append(texts, fmt.Sprintf("if cluster %s issued keys%s of %q from position %d on after the backup, this cluster can issue them again",
			h.ClusterId, length, k.Name, k.HighWaterMark))
	}
	return texts
}
