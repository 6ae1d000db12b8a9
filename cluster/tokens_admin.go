package cluster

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

	"github.com/kgs-cluster/kgs/cluster/internal/await"
	"github.com/kgs-cluster/kgs/cluster/internal/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/failure"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// If tokens are required and there is no valid admin token, at first or because all have
// expired, the leader creates one. So does any node whose data directory contains a file
// admin.token.request: an operator who can write there may have an admin token. Only the data directory
// of that node contains the token's text. The node writes it before it proposes the token,
// to a file whose name says that the token may not exist yet, and renames the file once
// the state has the token:
//
//	killed                             when the node starts again
//	before admin.token.new is synced   the file contains no token; the next leader creates one
//	after that                         the leader proposes this token if there is still none;
//	                                   otherwise it removes the file
//	after the command is in the log    the file is renamed, and the token is shown
//	after the rename                   the token is in the file; it may not have been shown
//
// The token in admin.token is never proposed again: it may have been revoked.
const (
	adminTokenFile   = "admin.token"
	pendingTokenFile = adminTokenFile + ".new"
	tokenRequestFile = adminTokenFile + ".request"
	adminTokenName   = "first admin"
	adminTokenTick   = 250 * time.Millisecond
)

// keepAdminToken creates an admin token whenever one is missing or requested.
func (n *Node) keepAdminToken(ctx context.Context) {
	tick := time.NewTicker(adminTokenTick)
	defer tick.Stop()
	begun, said := true, "" // an earlier process may have left a pending token
	for {
		var err error
		if n.knownToRequireTokens() {
			if requested := n.adminRequested(); begun || requested || n.lacksAdmin() {
				err = n.ensureAdminToken(ctx, requested)
			}
		}
		switch {
		case err == nil:
			begun, said = false, ""
		case failure.Retryable(err) || ctx.Err() != nil:
			begun = true
		case err.Error() != said:
			begun, said = true, err.Error()
			n.log.Warn("cannot create an admin token", "reason", n.dir.Pinned.Explain(err))
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func (n *Node) lacksAdmin() bool {
	_, err := n.lead.Leading()
	return err == nil && !n.machine.HasAdmin(n.cfg.Now().UnixMilli())
}

// tokenPath returns the path of one of the files above for package os.
func (n *Node) tokenPath(name string) string { return n.dir.Pinned.Path(n.dir.Path(name)) }

func (n *Node) adminRequested() bool {
	_, err := os.Stat(n.tokenPath(tokenRequestFile))
	return err == nil
}

// ensureAdminToken creates an admin token if this node leads and there is none, or if one was
// requested, and completes what an earlier attempt has begun.
func (n *Node) ensureAdminToken(ctx context.Context, requested bool) error {
	path := n.tokenPath(pendingTokenFile)
	text, err := readToken(path)
	if err != nil {
		return err
	}
	// Look for any admin first. If the pending token is still unknown after that, the admin is another one.
	now := n.cfg.Now().UnixMilli()
	_, following := n.lead.Leading()
	others := n.machine.HasAdmin(now)
	role, _ := n.machine.Authenticate(text, now)
	switch {
	case role.Role == pb.Role_ADMIN:
		return n.showAdminToken(path, text)
	case !requested && following != nil && text == "":
		return nil
	case !requested && following != nil:
		return following // try again: this node may yet lead, or apply the token
	case !requested && others:
		return removeToken(path)
	case text == "":
		text = fsm.NewToken()
		if err := writeToken(path, text); err != nil {
			return err
		}
	}
	if requested {
		err = n.createRequestedToken(ctx, text)
	} else {
		_, err = n.proposer.Apply(ctx, createAdminToken(text))
	}
	if err != nil {
		return err
	}
	return n.showAdminToken(path, text)
}

func createAdminToken(text string) *pb.Command {
	cmd, _ := createToken(text, TokenRequest{Role: pb.Role_ADMIN, Name: adminTokenName})
	return cmd
}

// createRequestedToken creates an admin token. If the cluster has fsm.MaxTokens, it makes room by revoking the
// token that the request file names, because the operator has no admin token with which to do that.
func (n *Node) createRequestedToken(ctx context.Context, text string) error {
	ctx, cancel := context.WithTimeout(ctx, await.MaxRequestTime)
	defer cancel()
	_, err := n.writes.WriteOne(ctx, createAdminToken(text))
	if !errors.Is(err, fsm.ErrTooManyTokens) {
		return err
	}
	path := filepath.Join(n.cfg.DataDir, tokenRequestFile)
	content, err := os.ReadFile(n.tokenPath(tokenRequestFile))
	if err != nil {
		return err
	}
	id := strings.TrimSpace(string(content))
	if parsed, _, ok := fsm.ParseToken(id); ok {
		id = parsed
	}
	if !n.machine.HasToken(id, n.cfg.Now().UnixMilli()) { // the error omits the content, which may be a secret
		return fmt.Errorf("the cluster has %d tokens: write one that may be revoked, or its id, into %s", fsm.MaxTokens, path)
	}
	revoked, err := n.writes.WriteOne(ctx, &pb.Command{Op: &pb.Command_RevokeToken{RevokeToken: &pb.RevokeToken{Id: id}}})
	if err != nil {
		return err
	}
	n.cfg.AuditLogger.Info("token revoked to make room for an admin token", "id", id, "index", revoked.Index)
	_, err = n.writes.WriteOne(ctx, createAdminToken(text))
	return err
}

func (n *Node) showAdminToken(pending, text string) error {
	id, _, _ := fsm.ParseToken(text)
	// Remove the request first. If it survived a crash, the node would create a second token.
	if err := removeToken(n.tokenPath(tokenRequestFile)); err != nil {
		return err
	}
	path := filepath.Join(n.cfg.DataDir, adminTokenFile)
	if err := errors.Join(os.Rename(pending, n.tokenPath(adminTokenFile)), disk.SyncDir(vfs.Default, filepath.Dir(pending))); err != nil {
		return err
	}
	n.cfg.AuditLogger.Info("admin token created", "id", id, "index", n.machine.Applied())
	if n.cfg.AdminToken != nil {
		n.cfg.AdminToken(text, path)
	} else {
		n.log.Info("an admin token was created", "file", path)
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

// writeToken writes a file that only its owner can read. It bypasses Disk, which has no permissions.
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
