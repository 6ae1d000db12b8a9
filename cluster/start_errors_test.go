package cluster

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/identity"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestListenErrors(t *testing.T) {
	for cause, want := range map[error]string{
		syscall.EADDRINUSE:    "is another node running",
		syscall.EADDRNOTAVAIL: "this machine does not have that address",
		syscall.EACCES:        "above 1023",
		&net.DNSError{}:       "/etc/hosts",
	} {
		check.ErrorIs(t, listenError("n1:1", &net.OpError{Op: "listen", Err: cause}), cause, want)
	}
}

// unlockableFS fails to lock any file.
type unlockableFS struct {
	vfs.FS
	err error
}

func (fs unlockableFS) Lock(string) (io.Closer, error) { return nil, fs.err }

func TestLockErrors(t *testing.T) {
	for cause, want := range map[error]string{
		syscall.EAGAIN:  "in use by another process",
		syscall.EACCES:  "in use by another process",
		syscall.ENOLCK:  "local disk",
		syscall.EINVAL:  "local disk",
		syscall.ENOTSUP: "local disk",
		syscall.EIO:     "kernel's log",
	} {
		_, err := identity.Lock(unlockableFS{err: cause}, "data")
		check.Error(t, disk.Advise(err), want)
	}
}

func TestAMovedNodeWithoutItsData(t *testing.T) {
	c := Config{
		NodeID:         "n1",
		DataDir:        t.TempDir(),
		ClusterAddr:    "127.0.0.1:2",
		InitialCluster: map[string]string{"n1": "127.0.0.1:1"},
		AutoInit:       true,
	}
	check.Error(t, c.Validate(), "not mounted")

	// Not even root can read a directory as a file.
	check.NoError(t, os.Mkdir(filepath.Join(c.DataDir, identity.NameFile), 0o700))
	check.NoError(t, c.Validate())
}

func TestOnlyDataThatWasReadIsUnusable(t *testing.T) {
	for cause, want := range map[error]bool{
		io.ErrUnexpectedEOF: true,
		syscall.ENOENT:      true,
		syscall.EIO:         false,
		syscall.ESTALE:      false,
	} {
		err := fmt.Errorf("%w: %w", ErrLogCorrupt, &os.PathError{Op: "read", Path: "vote.db", Err: cause})
		if got := isUnusableData(err); got != want {
			t.Errorf("isUnusableData = %t for the cause %q, want %t", got, cause, want)
		}
	}
}

// Raft panics with the error of GetLog. A log of format 1 has no checksums, so an entry that cannot
// be decoded is its only sign of damage.
func TestAPanicOfRaftMeansDamageUnlessAReadHasFailed(t *testing.T) {
	check.ErrorIs(t, raftPanicError(raft.ErrLogNotFound), ErrLogCorrupt)
	check.ErrorIs(t, raftPanicError(errors.New("msgpack decode error")), ErrLogCorrupt)

	failedRead := fmt.Errorf("read entry 7: %w", syscall.ESTALE)
	check.Equal(t, raftPanicError(failedRead), failedRead)
}
