// Package backup serves the routes that download a backup, upload one for a restore, and follow
// or cancel restores. A transfer may take any time, as long as it makes progress.
package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/access"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/conns"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// Node is what this package needs of a *cluster.Node.
type Node interface {
	StartRestore(ctx context.Context, r io.Reader, request cluster.RestoreRequest) (cluster.StartedRestore, error)
	Restores(ctx context.Context, l cluster.Level) ([]cluster.RestoreJob, error)
	CancelRestore(ctx context.Context, id string) (found bool, err error)
	Backup(ctx context.Context, w io.Writer) error
	BackupHeader(ctx context.Context, w io.Writer) error
	RestoreBackup(ctx context.Context, r io.Reader, request cluster.RestoreRequest) (cluster.RestoreResult, error)
}

// Handler serves /v1/cluster/snapshot and /v1/cluster/restores. All fields must be set. It is
// safe for concurrent use.
type Handler struct {
	Node Node
	Log  hclog.Logger
}

// maxStall is how long a transfer may make no progress. The total time is unlimited, because
// the size of a backup is.
const maxStall = time.Minute

// maxDownloadStall is longer than maxStall, because the client may pass a backup on over a slow link.
// The buffers between the node and that link then hide megabytes of progress.
const maxDownloadStall = 10 * time.Minute

// Save is GET /v1/cluster/snapshot: a backup, or its header. The request's deadline only
// applies to its first byte.
func (h *Handler) Save(ctx context.Context, c echo.Context) error {
	write := h.Node.Backup
	switch only := c.QueryParam("only"); only {
	case "":
	case "header":
		write = h.Node.BackupHeader
	default:
		return problem.Invalidf("only is %.40q; want header", only)
	}

	w := &backupWriter{c: c, deadline: respond.DeadlineOf(c)}
	if c.Request().Method == http.MethodHead {
		w.begin()
		return nil
	}
	err := write(ctx, w)
	w.deadline.Within(maxDownloadStall) // for what net/http has buffered
	if !c.Response().Committed {
		return err
	}
	w.finish(err)
	if err != nil {
		h.Log.Warn("a backup was aborted", "error", err)
		panic(http.ErrAbortHandler) // a partial backup must not look complete
	}
	return nil
}

// backupWriter starts the response with the first byte and sets a new deadline for each write.
type backupWriter struct {
	c        echo.Context
	deadline respond.Deadline
	finish   func(error) // set with the first byte
}

func (w *backupWriter) begin() {
	respond.Attach(w.c, []string{"application/octet-stream"}, "kgs.backup")
	w.c.Response().WriteHeader(http.StatusOK)
}

func (w *backupWriter) Write(p []byte) (int, error) {
	if !w.c.Response().Committed {
		w.finish = conns.ResetUnlessFinished(w.c.Response(), w.c.Request())
		w.begin()
	}
	w.deadline.Within(maxDownloadStall)
	defer w.deadline.Clear()
	return w.c.Response().Write(p)
}

// restoredJSON is the result of a restore.
type restoredJSON struct {
	Index          uint64                    `json:"index"`
	Backup         backupJSON                `json:"backup"`
	Adopted        bool                      `json:"adopted"` // the backup came from another cluster
	Disaster       bool                      `json:"disaster,omitempty"`
	Links          uint64                    `json:"links"`
	LinksLost      uint64                    `json:"links_lost"`
	LinksUndeleted uint64                    `json:"links_undeleted,omitempty"`
	Keyspaces      []client.RestoredKeyspace `json:"keyspaces"`
	Warnings       []string                  `json:"warnings,omitempty"`
}

type backupJSON struct {
	ClusterID string `json:"cluster_id"`
	Index     uint64 `json:"index"`
	Term      uint64 `json:"term"`
	Time      string `json:"time"`
}

func newBackupJSON(h *pb.BackupHeader) backupJSON {
	return backupJSON{h.GetClusterId(), h.GetIndex(), h.GetTerm(), strictjson.FormatTime(h.GetTime())}
}

// Restore is PUT /v1/cluster/snapshot. X-Kgs-Timeout does not apply; the node limits the time
// of each step.
func (h *Handler) Restore(_ context.Context, c echo.Context) error {
	req, err := readRestore(c)
	if err != nil {
		return err
	}

	body := &backupBody{body: c.Request().Body, control: http.NewResponseController(c.Response())}
	answer := respond.DeadlineOf(c)
	answer.Clear()
	unbounded := access.WithToken(c.Request().Context(), c)
	var started cluster.StartedRestore
	if request.Prefers(c.Request().Header, "respond-async") {
		started, err = h.Node.StartRestore(unbounded, body, req)
	} else {
		started.Result = new(cluster.RestoreResult)
		*started.Result, err = h.Node.RestoreBackup(unbounded, body, req)
	}

	answer.Within(maxStall)
	if body.err != nil && body.err != io.EOF {
		return request.BodyError(body.err)
	}
	if fault := request.EncodingFault(c.Request().Header); fault != "" && errors.Is(err, fsm.ErrBackup) {
		return fmt.Errorf("%w; %s", err, fault)
	}
	if err != nil {
		return err
	}

	result := started.Result
	if result == nil {
		return respond.JSON(c, http.StatusAccepted, newRestoreJobJSON(started.Job))
	}

	respond.MarkMutation(c.Response().Header(), result.Index, result.Replayed)
	return respond.JSON(c, http.StatusOK, newRestoredJSON(*result))
}

func readRestore(c echo.Context) (r cluster.RestoreRequest, err error) {
	if r.IdempotencyKey, err = request.IdempotencyKey(c.Request().Header); err != nil {
		return r, err
	}

	r.Owner = access.KeyOwner(c, r.IdempotencyKey)
	for _, floor := range c.QueryParams()["floor"] {
		if floor == "" {
			continue
		}
		if err := r.Floors.Set(floor); err != nil {
			return r, problem.Invalidf("%v", err)
		}
	}

	return r, nil
}

// backupBody reads an uploaded backup from a request's body. It sets a new deadline for each read, so that a long
// upload succeeds as long as it makes progress.
//
// Once a read has returned an error, such as io.EOF, later reads return the same error and set no deadline. By then,
// net/http is itself reading from the connection to detect a disconnect. If a deadline expired during that read,
// net/http would conclude that the client is gone.
type backupBody struct {
	body    io.Reader
	control *http.ResponseController
	err     error
}

func (b *backupBody) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}
	_ = b.control.SetReadDeadline(time.Now().Add(maxStall)) // some ResponseWriters do not support deadlines
	n, err := b.body.Read(p)
	b.err = err
	return n, err
}

func newRestoredJSON(r cluster.RestoreResult) restoredJSON {
	h := r.Backup
	answer := restoredJSON{
		Index:          r.Index,
		Backup:         newBackupJSON(h),
		Adopted:        r.Restored.Adopted,
		Links:          r.Restored.Links,
		Disaster:       r.Restored.Disaster,
		LinksLost:      r.Restored.LinksLost,
		LinksUndeleted: r.Restored.LinksUndeleted,
		Keyspaces:      []client.RestoredKeyspace{},
	}

	last := map[string]*pb.RestoredKeyspace{} // the last tier of each key space
	for _, k := range r.Restored.Keyspaces {
		last[k.Name] = k
	}

	for _, k := range r.Restored.Keyspaces {
		answer.Keyspaces = append(answer.Keyspaces, client.RestoredKeyspace{
			Name:          k.Name,
			Length:        int(k.Length),
			Burned:        k.Burned,
			HighWaterMark: k.HighWaterMark,
			Left:          k.Left,
		})
		if last[k.Name] == k {
			answer.Warnings = append(answer.Warnings, warnings(r.Restored, k)...)
		}
	}

	return answer
}

func warnings(restored *pb.Restored, k *pb.RestoredKeyspace) (texts []string) {
	length := ""
	if k.Length != 0 {
		length = fmt.Sprintf(" of length %d", k.Length)
	}

	// A suspended key space does not rely on its margin.
	isSuspended := restored.Disaster && k.HighWaterMark+k.Left < fsm.LargeKeyspace
	switch {
	case k.Left == 0:
		texts = append(texts, fmt.Sprintf("key space %q has no keys left", k.Name))
	case !restored.Adopted || isSuspended:
	default:
		texts = append(texts, fmt.Sprintf("%q can repeat keys%s if another cluster reached position %d", k.Name, length, k.HighWaterMark))
	}
	return texts
}
