package identity

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
)

// A data directory keeps its identity in two files. Both hold the ids of the node, the directory and the cluster,
// so the node survives the loss of either file. Only historyFile also holds what the node learns over time, such as
// the addresses of its peers. NameFile cannot hold that, because older releases rewrite it and drop the fields that
// they do not know.
const (
	NameFile    = "node.json"
	historyFile = "history.json"
)

// Name says to which node a data directory belongs. Disk is the disk id: the directory's random id. The Name
// is in NameFile, and is written before anything else.
type Name struct {
	Node string `json:"node"`
	Disk string `json:"disk"`
	// Cluster is set once the node knows it, and only after raft's log was created.
	Cluster string `json:"cluster,omitempty"`

	// A directory that replaces a damaged one (replace.go) has these until it knows its cluster: the previous
	// disk id, and the subdirectory with the old data.
	Replaces string `json:"replaces,omitempty"`
	Aside    string `json:"aside,omitempty"`
}

// history is the content of historyFile.
type history struct {
	Name
	Lineage      Lineage         `json:"lineage,omitzero"`
	Ancestors    []Lineage       `json:"ancestors,omitempty"`
	Followed     bool            `json:"followed,omitempty"`
	Incarnations []uint64        `json:"incarnations,omitempty"`
	Peers        map[string]peer `json:"peers,omitempty"`

	// Lost has the addresses of the members that a recovery has left behind at LostAt.
	Lost   map[string]string `json:"lost,omitempty"`
	LostAt time.Time         `json:"lost_at,omitzero"`

	Fenced  *Refusal  `json:"verdict,omitempty"`
	Planned *Recovery `json:"planned_recovery,omitempty"`
}

// essentials returns the content of NameFile: the name, and a copy of what a recovery has recorded. If that
// record were lost, both sides of a split brain could serve for ever.
func (h history) essentials() history {
	return history{
		Name:      h.Name,
		Lineage:   h.Lineage,
		Ancestors: h.Ancestors,
		Lost:      h.Lost,
		LostAt:    h.LostAt,
	}
}

// ErrNameless means that a data directory has data, but no readable name.
var ErrNameless = errors.New("the only member of a cluster is repaired by kgs cluster recover --data-dir DIR --yes; for any other node, run kgs cluster replace ID, and start it with an empty data directory")

var errDamaged = errors.New("damaged")

func isMissingOrDamaged(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, errDamaged)
}

// Read returns the name of a data directory without locking it. The error is fs.ErrNotExist if
// no node has used the directory.
func Read(files vfs.FS, dir string) (Name, error) {
	h, _, err := read(files, dir)
	return h.Name, err
}

// read returns the identity, and the content of NameFile. Either file is enough for a name.
func read(files vfs.FS, dir string) (h, name history, err error) {
	if next, ok := replacement(files, dir); ok {
		return history{Name: next}, history{}, nil
	}

	name, nameErr := readJSON[history](files, dir, NameFile)
	h, historyErr := readJSON[history](files, dir, historyFile)
	for _, err := range []error{nameErr, historyErr} {
		if err != nil && !isMissingOrDamaged(err) {
			return h, name, fmt.Errorf("data directory: %w", err)
		}
	}

	switch {
	case nameErr == nil && h.Disk != name.Disk:
		// The history is missing, or is that of the directory which this one has replaced.
		rest := name.essentials()
		rest.Peers = h.peersWithoutProgress()
		return rest, name, nil
	case nameErr == nil:
		h.Name = name.Name
		return h, name, nil
	case historyErr == nil:
		return h, name, nil
	case errors.Is(nameErr, errDamaged):
		return h, name, fmt.Errorf("%v: %w", nameErr, ErrNameless)
	case hasData(files, dir):
		return h, name, fmt.Errorf("%s is missing: %w", filepath.Join(dir, NameFile), ErrNameless)
	}
	return h, name, nameErr
}

// named is a file's content that includes a Name.
type named interface{ name() Name }

func (n Name) name() Name { return n }

// readJSON reads a file, which is damaged unless it has a complete name. After an error it returns
// the zero value.
func readJSON[T named](files vfs.FS, dir, file string) (zero T, err error) {
	path := filepath.Join(dir, file)
	data, err := disk.ReadFile(files, path)
	if err != nil {
		return zero, err
	}

	var content T
	err = json.Unmarshal(data, &content)
	if err != nil || disk.FailsChecksum(data) || content.name().Node == "" || content.name().Disk == "" {
		return zero, fmt.Errorf("%s is %w", path, errDamaged)
	}
	return content, nil
}

// write replaces a file of the directory, atomically and durably.
func (f *File) write(file string, content any) error {
	data, err := json.MarshalIndent(content, "", "  ")
	if err != nil {
		return err
	}
	return disk.ReplaceFile(f.fs, filepath.Join(f.dir, file), disk.WithChecksum(data))
}

// WriteFence gives a directory a name that it has lost, and a fence in the same step. It leaves
// NameFile to [WriteName].
func WriteFence(files vfs.FS, dir string, name Name, why *Refusal) error {
	old, _ := readJSON[history](files, dir, historyFile) // it may be lost too
	f := &File{fs: files, dir: dir}
	return f.write(historyFile, history{Name: name, Peers: old.peersWithoutProgress(), Fenced: why})
}

// WriteName gives a directory a name that it has lost.
func WriteName(files vfs.FS, dir string, name Name) error {
	f := &File{fs: files, dir: dir}
	return f.write(NameFile, name)
}
