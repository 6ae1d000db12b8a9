package process

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// A frozen cluster is an archive with the data directories n1, n2 and n3, and with these two files.
const (
	manifestFile = "manifest.json"
	backupFile   = "cluster.backup"
)

// A manifest describes a frozen cluster. Archives never change, so a field must keep its name and its meaning.
type manifest struct {
	// The ids of the nodes, by their role at the time of the crash.
	Leader   string `json:"leader"`
	Follower string `json:"follower"`
	Lagging  string `json:"lagging"`

	AdminToken string            `json:"admin_token"`
	Tokens     map[string]string `json:"tokens"` // the role of each token; "" if the token was revoked
	Returns    []takenKeys       `json:"returns"`

	BeforeBackup answers `json:"before_backup"`
	AfterBackup  answers `json:"after_backup"` // only further links and keys
}

// answers holds what a cluster has acknowledged.
type answers struct {
	// The answer to the last write, by the path that reads the object.
	Links     map[string]json.RawMessage `json:"links"`
	Domains   map[string]json.RawMessage `json:"domains"`
	Keyspaces map[string]json.RawMessage `json:"keyspaces"`
	Deleted   []string                   `json:"deleted"` // paths

	// By key space. The cluster must never issue any of these keys.
	Issued   map[string][]string `json:"issued"` // without returned keys
	Excluded map[string][]string `json:"excluded"`

	Codes map[string]string `json:"codes"` // the state of each code of voucherSpace
}

func newAnswers() answers {
	return answers{
		Links:     map[string]json.RawMessage{},
		Domains:   map[string]json.RawMessage{},
		Keyspaces: map[string]json.RawMessage{},
		Issued:    map[string][]string{},
		Excluded:  map[string][]string{},
		Codes:     map[string]string{},
	}
}

type takenKeys struct {
	Receipt string   `json:"receipt"`
	Keys    []string `json:"keys"`
}

// The key spaces of a frozen cluster, besides default.
const (
	largeSpace   = "orders"
	smallSpace   = "pins" // ten million keys
	voucherSpace = "gifts"
)

// packArchive saves a directory without the owners and times of its files.
func packArchive(t *testing.T, dir, path string) {
	var packed bytes.Buffer
	compressor := check.Must(zstd.NewWriter(&packed,
		zstd.WithEncoderLevel(zstd.SpeedBestCompression),
		zstd.WithWindowSize(32<<20))) // spans the nodes, whose logs are nearly the same
	archive := tar.NewWriter(compressor)

	files := os.DirFS(dir)
	err := fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			return archive.WriteHeader(&tar.Header{Name: name + "/", Typeflag: tar.TypeDir, Mode: 0o700})
		}
		if entry.Name() == "ballast" || entry.Name() == "kgs.pid" {
			return nil // reserved disk space, and a process of the recording machine
		}

		data := check.Must(fs.ReadFile(files, name))
		check.False(t, bytes.Contains(data, []byte(dir)), name+" contains a path of this machine")
		check.NoError(t, archive.WriteHeader(&tar.Header{Name: name, Size: int64(len(data)), Mode: 0o600}))
		_, err = archive.Write(data)
		return err
	})

	check.NoError(t, err, archive.Close(), compressor.Close())
	check.NoError(t, os.WriteFile(path, packed.Bytes(), 0o644))
}

// unpackArchive returns a temporary directory with the files of a frozen cluster.
func unpackArchive(t *testing.T, path string) (dir string, m manifest) {
	decompressor := check.Must(zstd.NewReader(bytes.NewReader(check.Must(os.ReadFile(path)))))
	defer decompressor.Close()
	archive := tar.NewReader(decompressor)

	dir = t.TempDir()
	for {
		header, err := archive.Next()
		if err == io.EOF {
			break
		}
		check.NoError(t, err)

		name := filepath.Join(dir, header.Name)
		if header.Typeflag == tar.TypeDir {
			check.NoError(t, os.MkdirAll(name, 0o700))
		} else {
			check.NoError(t, os.WriteFile(name, check.Must(io.ReadAll(archive)), 0o600))
		}
	}

	check.NoError(t, json.Unmarshal(check.Must(os.ReadFile(filepath.Join(dir, manifestFile))), &m))
	return dir, m
}
