package raftcheck

import (
	"encoding/json"
	"io"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/test/sim/disk"
)

// origin tells histories apart.
type origin struct {
	cluster  string
	recovery uint64 // the id of the latest one, or 0
}

// identityFile has the fields that the judge needs from the files of the internal package identity.
type identityFile struct {
	Disk    diskID
	Cluster string
	Lineage struct{ ID uint64 }
}

// readIdentity returns the id of a data directory, and the history to which it belongs.
func readIdentity(files vfs.FS) (diskID, origin) {
	name := readIdentityFile(files, "node.json")
	from := origin{cluster: name.Cluster}

	// A directory that has replaced another one may still have its history.
	if past := readIdentityFile(files, "history.json"); past.Disk == name.Disk {
		from.recovery = past.Lineage.ID
	}
	return name.Disk, from
}

// readIdentityFile returns the zero value if the file is missing or damaged.
func readIdentityFile(files vfs.FS, name string) (content identityFile) {
	f, err := files.Open(files.PathJoin(disk.DataDir, name))
	if err != nil {
		return identityFile{}
	}
	defer f.Close()

	data, err := io.ReadAll(f)
	if err != nil || json.Unmarshal(data, &content) != nil {
		return identityFile{}
	}
	return content
}
