package nodedir

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestAFailedRequestSaysWhetherATokenMayFollow(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		files   []string
		unknown bool
	}{
		"the node has not begun":        {[]string{identityFile, AdminTokenFile}, false},
		"the node has proposed a token": {[]string{identityFile, AdminTokenFile, pendingTokenFile}, true},
	} {
		dir := t.TempDir()
		for _, file := range c.files {
			check.NoError(t, os.WriteFile(filepath.Join(dir, file), []byte(file), 0o600))
		}
		ended, cancel := context.WithCancel(t.Context())
		cancel()

		_, err := RequestAdminToken(ended, dir)
		if err == nil || errors.Is(err, ErrTokenUnknown) != c.unknown {
			t.Errorf("%s: got %v, want an error whose outcome is unknown: %t", name, err, c.unknown)
		}
		_, err = os.Stat(filepath.Join(dir, tokenRequestFile))
		check.ErrorIs(t, err, fs.ErrNotExist)
	}
}

func TestATokenAtTheLastMomentIsReturned(t *testing.T) {
	t.Parallel()
	dir, err := os.OpenRoot(t.TempDir())
	check.NoError(t, err)
	defer dir.Close()
	check.NoError(t, dir.WriteFile(AdminTokenFile, []byte("new\n"), 0o600))

	token, err := withdrawRequest(dir, "old")
	check.NoError(t, err)
	check.Equal(t, token, "new")
}
