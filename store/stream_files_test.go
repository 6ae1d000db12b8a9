package store

import (
	"bytes"
	"errors"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// Any stream of files is either rejected, or unpacked into its own directory and nowhere else. With
// reseal, the stream gets the right checksums, so that its content reaches the parser. Pebble does not
// see these files: TestRepairSeesWhatStopsTheStore and FuzzRestoreFiles cover their content.
func FuzzUnpackFiles(f *testing.F) {
	for _, file := range []streamedFile{
		{"000001.sst", 4}, {"a", 0}, {"a", 5}, {"a", -1}, {"a", 1 << 62}, {"", 4}, {"..", 4}, {"../a", 4}, {"a/b", 4},
	} {
		body := append(file.encode(), "data"[:max(min(file.size, 4), 0)]...)
		f.Add(body, true)
		f.Add(append(bytes.Clone(body), body...), true)
		f.Add(body, false)
	}

	f.Fuzz(func(t *testing.T, body []byte, reseal bool) {
		stream := append(encodeHeader(Applied{Index: 1}, filesVersion), body...)
		if reseal {
			stream = appendChecksum(append(stream, streamedFile{}.encode()...))
		}

		fs, r := vfs.NewMem(), bytes.NewReader(stream)
		err := unpackFiles(fs, "data/new", r)
		check.DeepEqual(t, files(t, fs), []string{"new"})
		if err != nil {
			check.ErrorIs(t, err, ErrStream)
			return
		}

		// The directory has exactly the bytes of the stream.
		size := int64(headerSize + fileHeadSize + checksumSize)
		for _, name := range check.Must(fs.List("data/new")) {
			content := check.Must(fs.UnsafeGetFileDataBuffer("data/new/" + name))
			file := append(streamedFile{name, int64(len(content))}.encode(), content...)
			check.True(t, bytes.Contains(stream, file), "the stream has the file "+name)
			size += int64(len(file))
		}
		check.Equal(t, size, int64(len(stream)-r.Len()))
	})
}

// Any state survives a round trip through a stream of files. A truncated stream or one with a changed
// byte is rejected, and leaves the old state as it was.
func FuzzRestoreFiles(f *testing.F) {
	f.Add([]byte(""), uint(0), byte(1))
	f.Add([]byte("\x04\x10\x00"), uint(headerSize+1), byte(0x80))
	f.Add([]byte("\x04\x10\x00"), uint(headerSize+fileHeadSize), byte(0))
	f.Add([]byte("\x0c\xff\x08\x05\xff\x08\x06\x07\x08\x09\x0a"), uint(3000), byte(0x80))

	f.Fuzz(func(t *testing.T, rows []byte, at uint, wrong byte) {
		sender := history(t, rows[:min(len(rows), 64)])
		defer func() { check.NoError(t, sender.Close()) }()
		stream := filesOf(t, sender)

		at %= uint(len(stream))
		damaged := stream[:at]
		if wrong != 0 {
			damaged = bytes.Clone(stream)
			damaged[at] ^= wrong
		}

		fs := vfs.NewMem()
		db := filledStore(t, fs, 3)
		if _, err := db.Restore(bytes.NewReader(damaged)); !errors.Is(err, ErrStream) {
			t.Fatalf("byte %d of %d changed by %#x (0: truncated there): got %v, want ErrStream", at, len(stream), wrong, err)
		}
		checkFilled(t, db, 3)
		check.Equal(t, len(files(t, fs)), 2)

		check.Equal(t, check.Must(db.Restore(bytes.NewReader(stream))), sender.Applied())
		check.DeepEqual(t, stored(t, db), stored(t, sender))
	})
}
