package imports

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/internal/cancelable"
	"github.com/kgs-cluster/kgs/internal/rowfile"
)

const (
	maxFile    = 32 << 20         // bytes, also after gunzip
	maxOptions = 16 << 20         // bytes; most of them are the reasons of refused rows
	maxText    = 64 << 20         // bytes of a workbook's parts, and of all rows: a workbook stores a repeated text once
	maxRows    = 250_000          // below linkfile.RowsInMemory, so that the node writes no temporary file
	maxTime    = 20 * time.Second // to unpack and survey a file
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

// readAtMost reads all of r. If the data exceeds the limit, it returns the error that was passed as tooLong.
//
// The parameter "expected" is the likely size of the data. readAtMost allocates that much at the start, because growing
// a buffer would need twice the memory. If the size is unknown, pass a negative number, and readAtMost allocates enough
// for the limit.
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
	if !rowfile.IsGzip(file) {
		return file, nil
	}

	unpacked, err := rowfile.Gunzip(cancelable.Reader(ctx, bytes.NewReader(file)))
	if err == nil {
		size := binary.LittleEndian.Uint32(file[len(file)-4:]) // of the last member: RFC 1952, 2.3.1
		file, err = readAtMost(unpacked, int64(size), maxFile, errUnpacked)
	}
	if err != nil {
		return nil, refusal(ctx, fmt.Errorf("the file cannot be decompressed: %w", err))
	}
	return file, nil
}
