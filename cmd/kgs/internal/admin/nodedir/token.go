package nodedir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"time"
)

const (
	// tokenRequestFile asks a running node for a new AdminTokenFile. The node removes it, and
	// then replaces that file.
	tokenRequestFile = AdminTokenFile + ".request"
	tokenPoll        = 100 * time.Millisecond
)

// RequestAdminToken asks the node that runs in a data directory for a new admin token, and
// returns it. When ctx ends, it withdraws the request.
func RequestAdminToken(ctx context.Context, dataDir string) (string, error) {
	dir, err := os.OpenRoot(dataDir) // symbolic links must not lead root outside
	if err != nil {
		return "", err
	}
	defer dir.Close()

	old, err := readAdminToken(dir)
	if err != nil {
		return "", err
	}
	if !HasNode(dataDir) {
		return "", fmt.Errorf("no node has used %s: check the path", dataDir)
	}

	request, err := dir.OpenFile(tokenRequestFile, os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return "", err
	}
	request.Close()

	for {
		if token, err := readAdminToken(dir); err != nil || token != old {
			return token, err
		}

		select {
		case <-time.After(tokenPoll):
		case <-ctx.Done():
			dir.Remove(tokenRequestFile) // the node may just have done so
			return "", errors.New("the node has created no token: it must run, with --auth on and a leader; its log may say more")
		}
	}
}

// readAdminToken returns "" if there is no such file.
func readAdminToken(dir *os.Root) (string, error) {
	text, err := dir.ReadFile(AdminTokenFile)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	return strings.TrimSpace(string(text)), err
}
