package imports

import (
	"archive/zip"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
)

const (
	maxFile    = 32 << 20         // bytes, also after gunzip
	maxOptions = 16 << 20         // bytes; most of them are the reasons of refused rows
	maxText    = 64 << 20         // bytes of a workbook's parts, and of all rows: a workbook stores a repeated text once
	maxRows    = 250_000          // below linkfile.RowsInMemory, so that the node writes no temporary file
	maxTime    = 20 * time.Second // to unpack and survey a file
	maxParts   = 10_000           // of an archive, as in the parser
	maxGzip    = 3                // layers of compression
)

func tooLarge(format string, args ...any) *problem.Error {
	return problem.BodyTooLarge.Errorf(format+": split it, or use 'kgs links import'", args...)
}

var (
	errLarge    = tooLarge("the file has more than %d MiB", maxFile>>20)
	errUnpacked = tooLarge("unpacked, the file has more than %d MiB", maxFile>>20)
	errText     = tooLarge("unpacked, the file has more than %d MiB", maxText>>20)
	errRows     = tooLarge("the file has more than %d rows", maxRows)
	errSlow     = tooLarge("reading the file takes more than %v", maxTime)
)

// readAtMost reads all of r, and returns tooLong if that is more than limit bytes. It allocates
// the expected size at once, because growing would double the memory; if that is negative, the
// limit.
func readAtMost(r io.Reader, expected, limit int64, tooLong error) ([]byte, error) {
	if expected < 0 || expected > limit {
		expected = limit
	}
	data := bytes.NewBuffer(make([]byte, 0, expected+1+bytes.MinRead))
	n, err := data.ReadFrom(io.LimitReader(r, limit+1))
	if n > limit {
		return nil, tooLong
	}
	return data.Bytes(), err
}

// unpack removes gzip, and refuses a file that would grow too large. The parser streams, and
// has no such limits.
func unpack(ctx context.Context, file []byte) ([]byte, error) {
	for layers := 0; bytes.HasPrefix(file, []byte("\x1f\x8b")); layers++ {
		if layers == maxGzip {
			return nil, problem.Invalidf("the file is compressed more than %d times: decompress it with gunzip", maxGzip)
		}
		unpacked, err := gzip.NewReader(readerOf(ctx, file))
		if err == nil {
			size := binary.LittleEndian.Uint32(file[len(file)-4:]) // of the last member: RFC 1952, 2.3.1
			file, err = readAtMost(unpacked, int64(size), maxFile, errUnpacked)
		}
		if err != nil {
			return nil, refusal(ctx, fmt.Errorf("the file cannot be decompressed: %w", err))
		}
	}
	return file, checkArchive(file)
}

// checkArchive adds up the sizes that a ZIP archive declares. Package zip fails if a part is
// longer. The parser explains other faults, such as too many parts, for each of which package
// zip would allocate an entry.
func checkArchive(file []byte) error {
	if !bytes.HasPrefix(file, []byte("PK")) || bytes.Count(file, []byte("PK\x01\x02")) > maxParts {
		return nil
	}

	archive, _ := zip.NewReader(bytes.NewReader(file), int64(len(file)))
	if archive == nil {
		return nil
	}

	left := uint64(maxText)
	for _, part := range archive.File {
		if part.UncompressedSize64 > left {
			return errText
		}
		left -= part.UncompressedSize64
	}
	return nil
}
