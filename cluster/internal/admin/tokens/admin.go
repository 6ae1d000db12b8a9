package tokens

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/core/await"
	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/core/leadership"
	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/core/writes"
	"github.com/kgs-cluster/kgs/cluster/internal/pace"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/datadir"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/internal/textfile"
)

// This file creates admin tokens, in two cases:
//
//   - Tokens are required, but no admin token is valid, because the cluster is new or all have expired. The
//     leader then creates one, unless the operator has supplied one (supplied.go).
//   - An operator requests a token by creating the file admin.token.request in a node's data directory. That node
//     then creates the token, because anybody who can write to the directory is entitled to one.
//
// The token's text is stored only in the data directory of the node that creates it. The node takes four steps:
//
//   - It writes the text to admin.token.new, and syncs that file.
//   - It proposes the token, as a command for the log.
//   - Once the state has the token, it renames the file to admin.token.
//   - It shows the token to the operator.
//
// If the node is killed in between, this happens after its restart:
//
//	killed                        after the restart
//	before the sync               the file contains no token; the next leader creates one
//	after the sync                if the node leads, it proposes the token in the file,
//	                              or removes the file if an admin token exists by now
//	once the command is logged    the node renames the file, and shows the token
//	after the rename              the token is in admin.token, but may never be shown
//
// A requested token differs in the second row: while the request is there, the node proposes the token even if the
// node does not lead, or another admin token exists.
//
// The token in admin.token is never proposed again, because it may have been revoked.
//
// The operator can withdraw a request by removing admin.token.request. After the node has written admin.token.new,
// it checks that the request is still there, and only then proposes the token. So if the operator removes the
// request, and then finds neither admin.token.new nor a new admin.token, no token will be created.
//
// If the cluster has reached its limit of tokens, the node explains that in the file admin.token.refusal.
const (
	adminTokenFile   = "admin.token"
	pendingTokenFile = adminTokenFile + ".new"
	tokenRequestFile = adminTokenFile + ".request"
	tokenRefusalFile = adminTokenFile + ".refusal"
	adminTokenName   = "first admin"
	adminTokenTick   = 250 * time.Millisecond
)

// Admin is the task that creates admin tokens. It runs on every node.
type Admin struct {
	Dir        *datadir.Dir
	Log, Audit hclog.Logger
	Now        func() time.Time
	Checker    *Checker
	Supplied   string                  // the operator's first admin token, or ""
	SuppliedIn string                  // the file that holds Supplied, or ""
	File       *File                   // kept up to date while tokens are in use
	Show       func(text, file string) // gets each new token; if nil, the log names the file
	Leadership leadership.State
	Proposer   propose.Submitter
	Writes     writes.Committer
	Reads      Reader
}

// Reader is the part of reads.Reader that an Admin needs.
type Reader interface {
	// CatchUp succeeds only if a leader has confirmed with a majority that it leads.
	CatchUp(context.Context) error
}

// Run creates an admin token whenever one is missing or requested.
func (a Admin) Run(ctx context.Context) {
	unfinished, logged := true, "" // an earlier process may have left a pending token
	for range pace.NowAndTicks(ctx, adminTokenTick) {
		var err error
		if a.Checker.InUse() {
			if requested := a.isRequested(); unfinished || requested || a.lacksAdmin() {
				err = a.ensure(ctx, requested)
			}
			a.updateFile()
		}

		switch {
		case err == nil:
			unfinished, logged = false, ""
		case failure.Retryable(err) || ctx.Err() != nil:
			unfinished = true
		case err.Error() != logged:
			unfinished, logged = true, err.Error()
			a.Log.Warn("cannot create an admin token", "reason", a.Dir.Pinned.Explain(err))
		}
	}
}

func (a Admin) lacksAdmin() bool {
	_, err := a.Leadership.Leading()
	return err == nil && !a.Dir.Machine.HasAdmin(a.Now().UnixMilli())
}

// path returns the path of one of the files above for package os.
func (a Admin) path(name string) string { return a.Dir.Pinned.Path(a.Dir.Path(name)) }

func (a Admin) isRequested() bool {
	_, err := os.Stat(a.path(tokenRequestFile))
	return err == nil
}

// ensure creates an admin token if this node leads and there is none, or if one was
// requested, and completes what an earlier attempt has begun.
func (a Admin) ensure(ctx context.Context, requested bool) error {
	path := a.path(pendingTokenFile)
	text, err := readToken(path)
	if err != nil {
		return err
	}

	// Look for any admin first. If the pending token is still unknown after that, the admin is
	// another one.
	now := a.Now().UnixMilli()
	_, err = a.Leadership.Leading()
	leads := err == nil
	hasAdmin := a.Dir.Machine.HasAdmin(now)
	bearer, _ := a.Dir.Machine.Authenticate(text, now)
	switch {
	case bearer.Role == pb.Role_ADMIN:
		return a.show(path, text)
	case !requested && !leads && text == "":
		return nil
	case !requested && !leads:
		return err // try again: this node may yet lead, or apply the token
	case !requested && hasAdmin:
		return removeToken(path)
	case text == "" && requested:
		text, err = a.acceptRequest(ctx, path)
		if err != nil || text == "" {
			return err
		}
	case text == "":
		if registered, err := a.registerSupplied(ctx); registered || err != nil {
			return err
		}
		text = fsm.NewToken()
		if err := writeToken(path, text); err != nil {
			return err
		}
	}

	if requested {
		err = a.createRequested(ctx, text)
	} else {
		_, err = a.Proposer.SubmitOwn(ctx, createAdminToken(text))
	}

	if err != nil {
		return err
	}
	return a.show(path, text)
}

// acceptRequest generates the admin token that the operator has requested, writes it to admin.token.new, and
// returns it. The parameter pending is the path of that file. acceptRequest returns "" if the operator has
// withdrawn the request.
//
// Once the file is written, the token may be created whenever a leader appears. So acceptRequest waits for a leader
// before it writes the file. An operator who makes and withdraws a request during an outage can then be sure that
// no token is created later.
func (a Admin) acceptRequest(ctx context.Context, pending string) (string, error) {
	if err := a.catchUp(ctx); err != nil {
		return "", err
	}

	text := fsm.NewToken()
	if err := writeToken(pending, text); err != nil {
		return "", err
	}
	if !a.isRequested() {
		return "", removeToken(pending)
	}
	return text, nil
}

func createAdminToken(text string) *pb.Command {
	return Create(text, &pb.CreateToken{Role: pb.Role_ADMIN, Name: adminTokenName})
}

// createRequested creates the admin token that the operator has requested.
//
// That fails if the cluster already has fsm.MaxTokens tokens. The operator has no admin token, and so cannot revoke
// a token through the API to make room. Instead, the operator can name a token in the request file, and
// createRequested revokes that token first.
func (a Admin) createRequested(ctx context.Context, text string) error {
	ctx, cancel := context.WithTimeout(ctx, await.MaxRequestTime)
	defer cancel()

	_, err := a.Writes.WriteOne(ctx, createAdminToken(text))
	if !errors.Is(err, fsm.ErrTooManyTokens) {
		return err
	}

	path := a.Dir.Path(tokenRequestFile)
	content, err := textfile.Read(a.path(tokenRequestFile))
	if err != nil {
		return err
	}

	id := strings.TrimSpace(string(content))
	if parsed, _, ok := fsm.ParseToken(id); ok {
		id = parsed
	}
	if !a.Dir.Machine.HasToken(id, a.Now().UnixMilli()) { // the error omits the content, which may be a secret
		refusal := fmt.Errorf("the cluster has %d tokens, which is the limit: write one that may be revoked, or its id, into %s; "+
			"the node then revokes it, and stores a new admin token in %s", fsm.MaxTokens, path, a.Dir.Path(adminTokenFile))
		return errors.Join(refusal, os.WriteFile(a.path(tokenRefusalFile), []byte(refusal.Error()+"\n"), 0o600))
	}

	revoked, err := a.Writes.WriteOne(ctx, revoke(id))
	if err != nil {
		return err
	}

	a.Audit.Info("token revoked to make room for an admin token", "id", id, "index", revoked.Index)
	_, err = a.Writes.WriteOne(ctx, createAdminToken(text))
	return err
}

func (a Admin) show(pending, text string) error {
	id, _, _ := fsm.ParseToken(text)
	// Remove the request first. If it survived a crash, the node would create a second token.
	if err := errors.Join(removeToken(a.path(tokenRequestFile)), removeToken(a.path(tokenRefusalFile))); err != nil {
		return err
	}

	path := a.Dir.Path(adminTokenFile)
	if err := errors.Join(os.Rename(pending, a.path(adminTokenFile)), disk.SyncDir(vfs.Default, filepath.Dir(pending))); err != nil {
		return err
	}

	a.Audit.Info("admin token created", "id", id, "index", a.Dir.Machine.Applied())
	if a.Show != nil {
		a.Show(text, path)
	} else {
		a.Log.Info("an admin token was created", "file", path)
	}
	return nil
}

// readToken returns "" if the file is missing or incomplete.
func readToken(path string) (string, error) {
	data, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	text := strings.TrimSpace(string(data))
	if _, _, ok := fsm.ParseToken(text); !ok {
		return "", nil
	}
	return text, nil
}

// writeToken writes a file that only its owner can read. It bypasses Disk, which has no
// permissions.
func writeToken(path, text string) error {
	if err := removeToken(path); err != nil { // an existing file would keep its permissions
		return err
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, text)
	return errors.Join(err, f.Sync(), f.Close(), disk.SyncDir(vfs.Default, filepath.Dir(path)))
}

func removeToken(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
