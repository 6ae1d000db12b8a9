package store

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// Version 3 of the snapshot stream has the files of a Checkpoint instead of rows:
//
//	header   as in stream.go
//	file*    u8 bytes of the name (> 0), u64 bytes of the content, name, content
//	trailer  u8 zero, u64 zero, u64 xxh of everything before it
//
// The receiver must know Pebble's format of these files; see pebbleFormat.
const (
	fileHeadSize = 1 + 8
	fileChunk    = 256 << 10
)

// plainName matches the names that stay within a directory.
var plainName = regexp.MustCompile(`^\w[\w.-]*$`)

// streamedFile is the head of a file in a stream. The zero value begins the trailer.
type streamedFile struct {
	name string
	size int64
}

func (f streamedFile) encode() []byte {
	head := binary.BigEndian.AppendUint64([]byte{byte(len(f.name))}, uint64(f.size))
	return append(head, f.name...)
}

// copy copies the content. It hides any ReadFrom of w, which would use a smaller buffer.
func (f streamedFile) copy(w io.Writer, r io.Reader) error {
	buffer := make([]byte, min(max(f.size, 1), fileChunk))
	n, err := io.CopyBuffer(struct{ io.Writer }{w}, io.LimitReader(r, f.size), buffer)
	if errors.Is(err, io.ErrUnexpectedEOF) || err == nil && n != f.size {
		return fmt.Errorf("%w: it ends within %s: %w", ErrStream, f.name, io.ErrUnexpectedEOF)
	}
	return err
}

// StreamSize returns the exact number of bytes that WriteTo will write.
func (c *Checkpoint) StreamSize() int64 {
	size := int64(headerSize + fileHeadSize + checksumSize)
	for _, f := range c.files {
		size += int64(fileHeadSize+len(f.name)) + f.size
	}
	return size
}

// WriteTo writes the checkpoint's files to w as a snapshot stream, and returns the number of bytes written. Only
// DB.Restore and ReadStreamHeader can read this kind of stream, and only from release 0.10.0 on.
//
// An error comes either from w or from reading the files. An error from reading is also recorded as damage (see
// DB.Damage), unless the cause was a lack of resources such as file descriptors.
func (c *Checkpoint) WriteTo(w io.Writer) (int64, error) {
	out := &hashingWriter{w: w, h: xxhash.New()}
	if err := out.write(encodeHeader(c.applied, filesVersion)); err != nil {
		return out.n, err
	}

	for _, f := range c.files {
		err := c.writeFile(out, f)
		if err != nil && !out.failed && !isShortage(err) {
			c.s.damage.note(err)
		}
		if err != nil {
			return out.n, err
		}
	}

	if err := out.write(streamedFile{}.encode()); err != nil {
		return out.n, err
	}
	err := out.write(out.h.Sum(nil))
	return out.n, err
}

// writeFile checks a table first, so that the damage of one disk does not spread to other nodes.
func (c *Checkpoint) writeFile(out *hashingWriter, f streamedFile) error {
	if strings.HasSuffix(f.name, ".sst") {
		if err := checkTable(c.db.opts.FS, c.dir, f.name); err != nil {
			return err
		}
	}
	if err := out.write(f.encode()); err != nil {
		return err
	}

	file, err := c.db.opts.FS.Open(c.path(f.name))
	if err != nil {
		return err
	}
	return errors.Join(f.copy(out, file), file.Close())
}

// unpackFiles stores the files of a stream in a new directory, and makes them durable. They are
// valid only if it returns nil.
func unpackFiles(fsys vfs.FS, dir string, stream io.Reader) error {
	sum := xxhash.New()
	hashed := io.TeeReader(stream, sum)
	if _, err := ReadStreamHeader(hashed); err != nil {
		return err
	}
	if err := fsys.MkdirAll(dir, 0o755); err != nil {
		return err
	}

	for {
		f, err := readFileHead(hashed)
		if err != nil {
			return err
		}
		if f == (streamedFile{}) {
			break
		}
		if err := unpackFile(fsys, dir, f, hashed); err != nil {
			return err
		}
	}

	var want [checksumSize]byte
	if err := readFull(stream, want[:], "trailer"); err != nil {
		return err
	}
	if binary.BigEndian.Uint64(want[:]) != sum.Sum64() {
		return fmt.Errorf("%w: trailer checksum", ErrStream)
	}

	return errors.Join(syncDir(fsys, dir), syncDir(fsys, fsys.PathDir(dir)))
}

func readFileHead(r io.Reader) (streamedFile, error) {
	var head [fileHeadSize]byte
	if err := readFull(r, head[:], "head of a file"); err != nil {
		return streamedFile{}, err
	}

	name := make([]byte, head[0])
	if err := readFull(r, name, "name of a file"); err != nil {
		return streamedFile{}, err
	}
	return streamedFile{string(name), int64(binary.BigEndian.Uint64(head[1:]))}, nil
}

func unpackFile(fsys vfs.FS, dir string, f streamedFile, r io.Reader) error {
	if !plainName.MatchString(f.name) {
		return fmt.Errorf("%w: a file named %q", ErrStream, f.name)
	}

	path := fsys.PathJoin(dir, f.name)
	if _, err := fsys.Stat(path); err == nil {
		return fmt.Errorf("%w: two files named %q", ErrStream, f.name)
	}

	file, err := fsys.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	if err := f.copy(file, r); err != nil {
		return errors.Join(err, file.Close())
	}
	return errors.Join(file.Sync(), file.Close())
}
