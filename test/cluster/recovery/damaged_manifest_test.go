package recovery

import (
	"bytes"
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Pebble takes damage in its manifest for the end, and deletes the tables that later records list.
// They have the only copy of the links, so nothing may open such a state for writing.
func TestAStateThatCannotBeRepairedKeepsItsFiles(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		c := harness.Start(t, 1, nil)
		c.WaitNewestCommands(t)
		made := map[string]string{}
		for _, url := range []string{"http://example.com/1", "http://example.com/2", "http://example.com/3"} {
			made[harness.MustCreate(t, c.Node("n1"), harness.LinkTo(url))] = url
			check.NoError(t, c.Node("n1").Snapshot())
		}
		c.Stop("n1")
		shortenLog(t, c)

		// This is the beginning of the record after the first one.
		const recordHeader, lengthAt = 7, 4
		path := slices.Max(check.Must(filepath.Glob(filepath.Join(c.Dir("n1"), "state", "*", "MANIFEST-*"))))
		intact := check.Must(os.ReadFile(path))
		damaged := bytes.Clone(intact)
		damaged[recordHeader+int(binary.LittleEndian.Uint16(intact[lengthAt:]))] ^= 1
		check.NoError(t, os.WriteFile(path, damaged, 0o600))

		_, err := c.TryRun(c.Config("n1"))
		check.Contains(t, err.Error(), "kgs cluster recover")
		_, err = cluster.OpenStopped(c.Config("n1"))
		check.Contains(t, err.Error(), "cannot be repaired")

		// It was only a bad cable.
		check.NoError(t, os.WriteFile(path, intact, 0o600))
		c.Restart("n1")
		c.CheckLinks(t, made)
	})
}
