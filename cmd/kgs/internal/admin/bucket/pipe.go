package bucket

import (
	"io"
	"slices"
	"sync"
)

// minAhead is how far the writer of a pacedPipe may always be ahead of the reader, in bytes.
const minAhead = 32 << 10

// pacedPipe is a buffered pipe from the source of a file, such as a node that streams a backup, to the S3 client.
//
// The client reads one part of the file, uploads that part, and then reads the next. On a slow connection, an upload
// takes minutes. With a plain pipe, the source would be blocked for all that time, and would time out. So while the
// client uploads, the pipe keeps accepting data at the same pace: one byte from the source for each byte uploaded.
// The buffer holds at most one part.
type pacedPipe struct {
	mu      sync.Mutex
	changed sync.Cond
	chunks  [][]byte
	size    int   // of all chunks
	sent    int   // bytes that the client has sent since its last Read, at most partSize
	err     error // io.EOF after the whole file
}

func newPacedPipe() *pacedPipe {
	p := &pacedPipe{}
	p.changed.L = &p.mu
	return p
}

func (p *pacedPipe) Write(data []byte) (written int, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for written < len(data) && p.err == nil {
		n := min(len(data)-written, minAhead+p.sent-p.size)
		if n <= 0 {
			p.changed.Wait()
			continue
		}

		p.chunks = append(p.chunks, slices.Clone(data[written:written+n]))
		p.size += n
		written += n
		p.changed.Broadcast()
	}

	if p.err == io.EOF {
		return written, io.ErrClosedPipe
	}
	return written, p.err
}

func (p *pacedPipe) Read(into []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	for p.size == 0 && p.err == nil {
		p.changed.Wait()
	}
	if p.size == 0 || p.err != nil && p.err != io.EOF {
		return 0, p.err
	}

	n := copy(into, p.chunks[0])
	p.chunks[0] = p.chunks[0][n:]
	if len(p.chunks[0]) == 0 {
		p.chunks[0] = nil // frees its memory
		p.chunks = p.chunks[1:]
	}

	p.size -= n
	p.sent = 0
	p.changed.Broadcast()
	return n, nil
}

// end closes the pipe. After io.EOF the reader gets the remaining bytes, and after another error it
// does not. Only the first call counts.
func (p *pacedPipe) end(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.err == nil {
		p.err = err
	}
	p.changed.Broadcast()
}

// progress is the reader into which the S3 client "reads" the bytes that it sends.
type progress struct{ pipe *pacedPipe }

func (r progress) Read(sent []byte) (int, error) {
	p := r.pipe
	p.mu.Lock()
	defer p.mu.Unlock()

	p.sent = min(p.sent+len(sent), partSize)
	p.changed.Broadcast()
	return len(sent), nil
}
