package main

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
)

// gzipLevel is much faster than the default, and its files are only slightly larger.
const gzipLevel = 4

// file is an entry of an archive.
type file struct {
	data  []byte
	mode  int64 // Unix permissions
	owner int   // user and group
}

func plain(data []byte) file      { return file{data: data, mode: 0o644} }
func executable(data []byte) file { return file{data: data, mode: 0o755} }

// tree is the content of an archive, by path. The path of a directory ends in a slash.
type tree map[string]file

// readTree returns the files in a directory, without those that editors and Python leave behind.
func readTree(dir string) (tree, error) {
	t, files := tree{}, os.DirFS(dir)
	return t, fs.WalkDir(files, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return &fs.PathError{Op: "read", Path: dir, Err: err}
		}
		if entry.IsDir() ||
			strings.Contains("/"+name, "/.") ||
			strings.HasSuffix(name, "~") ||
			strings.HasSuffix(name, ".pyc") {
			return nil
		}
		data, err := fs.ReadFile(files, name)
		t[name] = plain(data)
		return err
	})
}

// under returns the same files in a directory.
func (t tree) under(dir string) tree {
	moved := tree{}
	for name, f := range t {
		moved[dir+"/"+name] = f
	}
	return moved
}

// withDirectories adds the parent directories that are missing.
func (t tree) withDirectories() tree {
	all := tree{}
	for name := range t {
		for dir := path.Dir(path.Clean(name)); dir != "."; dir = path.Dir(dir) {
			all[dir+"/"] = file{mode: 0o755}
		}
	}
	maps.Copy(all, t)
	return all
}

// stamp replaces what matches a pattern in a file of the tree.
func (t tree) stamp(name, pattern, text string) error {
	old := regexp.MustCompile(pattern)
	if !old.Match(t[name].data) {
		return fmt.Errorf("%s has nothing that matches %s", name, pattern)
	}
	t[name] = plain(old.ReplaceAllLiteral(t[name].data, []byte(text)))
	return nil
}

func (t tree) names() []string { return slices.Sorted(maps.Keys(t)) }

// tarGzip returns a .tar.gz in which all files have the given time.
func (t tree) tarGzip(modified time.Time) ([]byte, error) {
	var out bytes.Buffer
	compressor, _ := gzip.NewWriterLevel(&out, gzipLevel) // the level is valid
	w := tar.NewWriter(compressor)
	for _, name := range t.names() {
		f := t[name]
		header := &tar.Header{
			Name:    name,
			Size:    int64(len(f.data)),
			Mode:    f.mode,
			Uid:     f.owner,
			Gid:     f.owner,
			ModTime: modified,
		}

		if err := w.WriteHeader(header); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.data); err != nil {
			return nil, err
		}
	}

	if err := w.Close(); err != nil {
		return nil, err
	}

	err := compressor.Close()
	return out.Bytes(), err
}

// zip returns a .zip in which all files have the given time. The tree must have no directories.
func (t tree) zip(modified time.Time) ([]byte, error) {
	var out bytes.Buffer
	w := zip.NewWriter(&out)
	for _, name := range t.names() {
		header := &zip.FileHeader{Name: name, Method: zip.Deflate, Modified: modified}
		header.SetMode(fs.FileMode(t[name].mode))
		entry, err := w.CreateHeader(header)
		if err != nil {
			return nil, err
		}
		if _, err := entry.Write(t[name].data); err != nil {
			return nil, err
		}
	}

	err := w.Close()
	return out.Bytes(), err
}

// writeArchive adds a .tar.gz or .tgz to the release, or with any other name a .zip.
func (r *release) writeArchive(name string, t tree) error {
	pack := t.zip
	if strings.HasSuffix(name, "gz") {
		pack = t.tarGzip
	}
	data, err := pack(r.time)
	if err != nil {
		return err
	}
	return r.write(name, data)
}

// copyInto adds files of the repository to a tree. The keys of sources are their names there.
func (r *release) copyInto(t tree, sources map[string]string) error {
	for name, source := range sources {
		data, err := r.read(source)
		if err != nil {
			return err
		}
		t[name] = plain(data)
	}
	return nil
}
