// Package plaintext reads a data directory as somebody would who searches it for deleted data.
package plaintext

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Files maps the path of each file to its bytes, followed by the text that Pebble's formats hide in them.
type Files map[string][]byte

// Read reads all files below a directory. It skips those that vanish meanwhile, so the node may be running.
func Read(fsys vfs.FS, dir string) (Files, error) {
	files := Files{}
	return files, files.add(fsys, dir)
}

// Holding returns the paths of the files that contain a text.
func (f Files) Holding(text string) (paths []string) {
	for path, content := range f {
		if bytes.Contains(content, []byte(text)) {
			paths = append(paths, path)
		}
	}
	return paths
}

func (f Files) add(fsys vfs.FS, path string) error {
	info, err := fsys.Stat(path)
	if err != nil {
		return unlessGone(err)
	}
	if !info.IsDir() {
		return unlessGone(f.addFile(fsys, path))
	}

	names, err := fsys.List(path)
	for _, name := range names {
		err = errors.Join(err, f.add(fsys, fsys.PathJoin(path, name)))
	}
	return unlessGone(err)
}

func unlessGone(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (f Files) addFile(fsys vfs.FS, path string) error {
	file, err := fsys.Open(path)
	if err != nil {
		return err
	}
	data, err := io.ReadAll(file)
	if err := errors.Join(err, file.Close()); err != nil {
		return err
	}

	var hidden []byte
	switch name := fsys.PathBase(path); {
	case strings.HasSuffix(name, ".sst"):
		hidden, err = tableText(data)
	case strings.HasPrefix(name, "MANIFEST-"):
		hidden = manifestText(data)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}

	f[path] = append(data, hidden...)
	return nil
}

// tableText returns all keys and values of a table, also those of overwritten rows and of deletions. A table that is
// still being written has no index yet, and yields nothing.
func tableText(data []byte) (text []byte, err error) {
	table, err := sstable.NewMemReader(data, sstable.ReaderOptions{KeySchemas: keySchemas()})
	if err != nil {
		return nil, unlessIncomplete(data, err)
	}
	defer table.Close()

	rows, err := table.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	if err != nil {
		return nil, err
	}
	for row := rows.First(); row != nil; row = rows.Next() {
		value, _, err := row.Value(nil)
		if err != nil {
			return nil, errors.Join(err, rows.Close())
		}
		text = append(append(text, row.K.UserKey...), value...)
	}
	if err := rows.Close(); err != nil {
		return nil, err
	}

	bounds, err := rangeBounds(table)
	return append(text, bounds...), err
}

// tableMagic ends every complete table.
const tableMagic = "\xf0\x9f\xaa\xb3\xf0\x9f\xaa\xb3"

func unlessIncomplete(data []byte, err error) error {
	if bytes.HasSuffix(data, []byte(tableMagic)) {
		return err
	}
	return nil
}

func keySchemas() sstable.KeySchemas {
	defaults := &pebble.Options{FS: vfs.NewMem()}
	defaults.EnsureDefaults()
	return defaults.KeySchemas
}

// rangeBounds returns the keys at which the range keys of a table begin and end. A compaction cuts them at the keys of
// rows.
func rangeBounds(table *sstable.Reader) (text []byte, err error) {
	ranges, err := table.NewRawRangeKeyIter(context.Background(), sstable.NoFragmentTransforms, sstable.NoReadEnv)
	if ranges == nil {
		return nil, err
	}
	defer ranges.Close()

	span, err := ranges.First()
	for ; span != nil; span, err = ranges.Next() {
		text = append(append(text, span.Start...), span.End...)
	}
	return text, err
}

// manifestText joins the records of a manifest, which the file splits at the end of each block.
func manifestText(data []byte) (text []byte) {
	records := record.NewReader(bytes.NewReader(data), 0)
	for next, err := records.Next(); err == nil; next, err = records.Next() {
		content, _ := io.ReadAll(next) // the last record may be incomplete
		text = append(text, content...)
	}
	return text
}
