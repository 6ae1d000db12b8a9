package storage

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Raft retries an unreadable entry forever. The node exits.
//
// A follower needs an entry that has rotted on the leader's disk. The leader ends, and the next one sends it.
func TestALeaderThatCannotReadAnEntryEnds(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 3, nil)
		c.WaitRegistered(t)
		leader := c.WaitLeader()
		away := c.Followers(leader)[0]
		c.Stop(away)
		// The leader holds one append in memory until the node is back. The entry that rots must not be in it.
		harness.MustCreate(t, c.Node(leader), harness.LinkTo("http://example.com/held"))
		time.Sleep(time.Second)
		const url = "http://example.com/rots"
		key := harness.MustCreate(t, c.Node(leader), harness.LinkTo(url))
		for range 130 { // until it has left the cache
			harness.MustCreate(t, c.Node(leader), harness.LinkTo("http://example.com/later"))
		}
		segment := filepath.Join(c.Dir(leader), "raft", "log", "0000000000000001.wal")
		data, err := os.ReadFile(segment)
		if err != nil {
			t.Fatal(err)
		}
		at := bytes.Index(data, []byte(url))
		file, err := os.OpenFile(segment, os.O_WRONLY, 0)
		if err != nil {
			t.Fatal(err)
		}
		_, err = file.WriteAt([]byte{data[at] ^ 1}, int64(at))
		if err := errors.Join(err, file.Close()); err != nil {
			t.Fatal(err)
		}

		c.Restart(away)
		check.Until(t, time.Minute, func() (bool, string) {
			return errors.Is(c.Fatal(leader), cluster.ErrLogCorrupt), "the leader ends"
		})
		c.Kill(leader)
		if _, link, err := c.Node(away).Link(harness.Patient(t), cluster.Linearizable, key); err != nil || link.Url != url {
			t.Errorf("%s has %v, %v; want Url = %q and no error", away, link, err, url)
		}
	})
}
