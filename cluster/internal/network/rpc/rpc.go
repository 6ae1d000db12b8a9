// Package rpc lets nodes call each other: many concurrent calls over one connection per peer.
package rpc

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
)

// On the wire, each request and each answer is one frame:
//
//	uint32 length of the rest | uint64 id | byte | payload
//
// All numbers are big-endian. In a request, the single byte is the method, and the payload starts with the
// milliseconds (uint32) until the caller's deadline. In an answer, the id is that of the request, and the single
// byte is the status. Answers may arrive in any order.

const (
	maxFrame     = 32 << 20 // longer frames are not sent; receiving one closes the connection
	frameHeader  = 4 + 8 + 1
	bufferSize   = 64 << 10
	allocStep    = 1 << 20          // maximum memory allocated for a frame before its bytes arrive
	queueSize    = 256              // frames that wait for the writer of a connection
	writeTimeout = 30 * time.Second // for one flush; a peer that does not read loses the connection
	maxTimeout   = 5 * time.Minute  // for a request; also applies to a context without a deadline
)

const (
	statusOK    byte = 0
	statusError byte = 1
)

// Method identifies the handler of a request.
type Method byte

// Handler answers requests of one method and may run concurrently. ctx ends at the caller's
// deadline, when the connection closes, and at Close. The handler may retain the payload.
type Handler func(ctx context.Context, from mux.Identity, payload []byte) ([]byte, error)

var (
	// ErrNotSent: the request never reached the peer.
	ErrNotSent = errors.New("not sent")
	// ErrNoAnswer: the request may have reached the peer and may have taken effect.
	ErrNoAnswer = errors.New("no answer")

	errFrameTooLong = fmt.Errorf("frame is longer than %d bytes", maxFrame)
	errConnClosed   = errors.New("connection closed")
)

// frame is a message. In a request, prefix is the first four bytes of the payload.
type frame struct {
	id        uint64
	kind      byte
	hasPrefix bool
	prefix    uint32
	payload   []byte
	// begin is called before the first byte is written. If it returns false, the frame is
	// skipped.
	begin func() bool
}

func (f *frame) length() int {
	n := frameHeader - 4 + len(f.payload)
	if f.hasPrefix {
		n += 4
	}
	return n
}

func (f *frame) writeTo(w *bufio.Writer) error {
	var head [frameHeader + 4]byte
	binary.BigEndian.PutUint32(head[0:], uint32(f.length()))
	binary.BigEndian.PutUint64(head[4:], f.id)
	head[12] = f.kind
	n := frameHeader
	if f.hasPrefix {
		binary.BigEndian.PutUint32(head[frameHeader:], f.prefix)
		n += 4
	}
	if _, err := w.Write(head[:n]); err != nil {
		return err
	}

	_, err := w.Write(f.payload)
	return err
}

// readFrame reads one frame into a new payload.
func readFrame(r *bufio.Reader) (frame, error) {
	head, err := r.Peek(frameHeader)
	if err != nil {
		return frame{}, err
	}

	length := binary.BigEndian.Uint32(head)
	f := frame{id: binary.BigEndian.Uint64(head[4:]), kind: head[12]}
	if length > maxFrame {
		return frame{}, errFrameTooLong
	}
	if length < frameHeader-4 {
		return frame{}, fmt.Errorf("frame of %d bytes is too short", length)
	}
	if _, err := r.Discard(frameHeader); err != nil {
		return frame{}, err
	}

	f.payload, err = readPayload(r, int(length)-(frameHeader-4))
	return f, err
}

// readPayload allocates memory as bytes arrive, so that a false length costs at most allocStep.
func readPayload(r io.Reader, n int) ([]byte, error) {
	payload := make([]byte, min(n, allocStep))
	for have := 0; ; {
		if _, err := io.ReadFull(r, payload[have:]); err != nil {
			return nil, err
		}

		have = len(payload)
		if have == n {
			return payload, nil
		}
		payload = slices.Grow(payload, min(have, n-have))[:min(2*have, n)]
	}
}

// writeFrames writes the frames of queue until stop is closed or a write fails. It only flushes
// when the queue is empty, so that waiting frames share one system call.
func writeFrames(conn net.Conn, queue <-chan *frame, stop <-chan struct{}) error {
	w := bufio.NewWriterSize(conn, bufferSize)
	for {
		var f *frame
		select {
		case f = <-queue:
		case <-stop:
			return nil
		}
		if err := conn.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
			return err
		}
		if err := writeBatch(w, f, queue); err != nil {
			return err
		}
	}
}

func writeBatch(w *bufio.Writer, f *frame, queue <-chan *frame) error {
	for {
		if f.begin == nil || f.begin() {
			if err := f.writeTo(w); err != nil {
				return err
			}
		}
		select {
		case f = <-queue:
		default:
			return w.Flush()
		}
	}
}
