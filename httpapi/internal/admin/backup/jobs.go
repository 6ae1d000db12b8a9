package backup

import (
	"context"
	"net/http"
	"strings"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/request"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/respond"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/strictjson"
)

// restoreJobJSON is a restore job.
type restoreJobJSON struct {
	ID          string               `json:"id"`
	State       string               `json:"state"`
	StartedAt   string               `json:"started_at"`
	EndedAt     string               `json:"ended_at,omitempty"`
	Backup      backupJSON           `json:"backup"`
	Bytes       uint64               `json:"bytes"`
	CopiedBytes uint64               `json:"copied_bytes"`
	Nodes       []client.RestoreNode `json:"nodes,omitempty"`
	Result      *restoredJSON        `json:"result,omitempty"`
	Reason      string               `json:"reason,omitempty"`
	Detail      string               `json:"detail,omitempty"`
}

func newRestoreJobJSON(job cluster.RestoreJob) restoreJobJSON {
	r := job.Request
	answer := restoreJobJSON{
		ID:          job.ID(),
		State:       client.RestoreCopying,
		StartedAt:   strictjson.FormatTime(job.Time),
		Backup:      newBackupJSON(r.Backup),
		Bytes:       r.Size,
		CopiedBytes: min(job.Staged*uint64(r.PartSize), r.Size),
	}

	switch {
	case job.Preparing():
		answer.State = client.RestorePreparing
	case job.Restored != nil:
		result := newRestoredJSON(cluster.RestoreResult{Backup: r.Backup, Restored: job.Restored, Index: job.EndIndex})
		answer.State = client.RestoreDone
		answer.Result = &result
		answer.CopiedBytes = r.Size
	case !job.Running():
		answer.State, answer.Reason, answer.Detail = client.RestoreFailed, strings.ToLower(job.Failure.String()), job.Detail
	}

	if !job.Running() {
		answer.EndedAt = strictjson.FormatTime(job.EndTime)
	}

	for _, n := range job.Nodes {
		answer.Nodes = append(answer.Nodes, client.RestoreNode{ID: n.Node, Percent: n.Percent, Problem: n.Problem})
	}
	return answer
}

// ListJobs is GET /v1/cluster/restores.
func (h *Handler) ListJobs(ctx context.Context, c echo.Context) error {
	jobs, err := h.Node.Restores(ctx, request.Level(c))
	if err != nil {
		return err
	}
	return respond.Member(c, "restores", respond.List(jobs, newRestoreJobJSON))
}

// GetJob is GET /v1/cluster/restores/{id}.
func (h *Handler) GetJob(ctx context.Context, c echo.Context) error {
	jobs, err := h.Node.Restores(ctx, request.Level(c))
	if err != nil {
		return err
	}
	for _, job := range jobs {
		if job.ID() == request.PathParam(c, "id") {
			return respond.JSON(c, http.StatusOK, newRestoreJobJSON(job))
		}
	}
	return errNoRestore(c)
}

// CancelJob is DELETE /v1/cluster/restores/{id}.
func (h *Handler) CancelJob(ctx context.Context, c echo.Context) error {
	if _, err := request.IdempotencyKey(c.Request().Header); err != nil {
		return err
	}
	found, err := h.Node.CancelRestore(ctx, request.PathParam(c, "id"))
	if err != nil {
		return err
	}
	if !found {
		return errNoRestore(c)
	}
	return c.NoContent(http.StatusNoContent)
}

func errNoRestore(c echo.Context) error {
	return problem.RestoreNotFound.Errorf("%.64q is not among the latest restores", request.PathParam(c, "id"))
}
