package nodedir

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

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

func TestARefusedRequestNamesItsCause(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		dir := t.TempDir()
		write := func(name, text string) { check.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)) }
		write(identityFile, "")
		write(tokenRefusalFile, "an earlier cause\n")

		failed := make(chan error)
		go func() {
			_, err := RequestAdminToken(t.Context(), dir)
			failed <- err
		}()
		synctest.Wait()
		write(tokenRefusalFile, "no room\n")

		check.Equal(t, (<-failed).Error(), "no room")
		_, err := os.Stat(filepath.Join(dir, tokenRequestFile))
		check.ErrorIs(t, err, fs.ErrNotExist)
	})
}
