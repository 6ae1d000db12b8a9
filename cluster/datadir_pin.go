package cluster

import (
	"context"
	"fmt"
	"os"

	"github.com/kgs-cluster/kgs/cluster/internal/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/pinned"
)

// pin creates the directory if it is missing, and ties d.files to it. Code that bypasses d.files must pass
// its paths through d.pinned.Path. Only the default disk is pinned.
func (d *dataDir) pin() (err error) {
	if _, ok := d.device.(osDisk); !ok || d.pinned != nil {
		return nil
	}
	if err = disk.MakeDir(d.files, d.path); err == nil {
		d.pinned, err = pinned.Open(d.path)
	}
	if err != nil {
		return fmt.Errorf("data directory: %w; create it, or choose another one", err)
	}
	d.files = d.pinned.Files()
	return nil
}

// watchPath ends the node when its path leads to another directory, which the next start would use.
func (d *dataDir) watchPath(ctx context.Context) {
	if err := d.pinned.Watch(ctx); err != nil {
		d.fail(err)
	}
}

// OpenDataDir opens the directory that this node has locked, even if Config.DataDir leads elsewhere by now.
// The caller must close the result, which outlives the node.
func (n *Node) OpenDataDir() (*os.Root, error) {
	root, err := os.OpenRoot(n.pinned.Path(n.path))
	return root, n.pinned.Explain(err)
}
