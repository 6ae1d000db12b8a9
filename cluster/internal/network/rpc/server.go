package rpc

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
)

// maxHandlers is the maximum number of concurrent handlers per connection. When it is reached,
// the server stops reading from the connection, and callers wait.
const maxHandlers = 256

// ErrCallerGone is the cause with which a handler's context ends if its connection fails.
var ErrCallerGone = errors.New("the connection to the caller has ended")

// Server answers the calls of other nodes.
type Server struct {
	handlers map[Method]Handler
	encode   func(error) []byte
	logger   hclog.Logger
	ctx      context.Context
	cancel   context.CancelFunc
	wg       sync.WaitGroup // connections and their handlers

	mu sync.Mutex // keeps start from adding to wg after Close has begun to wait
}

// NewServer serves the connections that accept returns, until accept returns an error. encode
// encodes the errors of handlers for the client.
func NewServer(accept func() (net.Conn, mux.Identity, error), handlers map[Method]Handler, encode func(error) []byte, logger hclog.Logger) *Server {
	s := &Server{handlers: handlers, encode: encode, logger: logger}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	go func() {
		for {
			conn, from, err := accept()
			if err != nil {
				return
			}
			s.start(conn, from)
		}
	}()
	return s
}

// Close cancels the running handlers, closes the connections, and waits until all have finished. Connections that
// are accepted later are closed immediately. Close does not stop the accept loop: that loop ends when its accept
// function returns an error, as happens after mux.Mux.Close.
func (s *Server) Close() error {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.wg.Wait()
	return nil
}

func (s *Server) start(conn net.Conn, from mux.Identity) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		conn.Close()
		return
	}
	s.wg.Go(func() { s.serve(conn, from) })
}

// serve handles a connection until it fails, and waits for its handlers.
func (s *Server) serve(conn net.Conn, from mux.Identity) {
	defer context.AfterFunc(s.ctx, func() { conn.Close() })()

	ctx, cancel := context.WithCancelCause(s.ctx)
	queue := make(chan *frame, queueSize)
	var wg sync.WaitGroup
	end := func(err error) {
		if err != nil && ctx.Err() == nil && !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed) {
			s.logger.Debug("rpc connection ended", "node", from.NodeID, "error", err)
		}
		cancel(ErrCallerGone)
		conn.Close()
	}

	wg.Go(func() { end(writeFrames(conn, queue, ctx.Done())) })
	handlers := newWorkers(maxHandlers, func(request frame) {
		answer := s.answer(ctx, from, request)
		select {
		case queue <- answer:
		case <-ctx.Done():
		}
	})

	r := bufio.NewReaderSize(conn, bufferSize)
	for {
		request, err := readFrame(r)
		if err == nil && len(request.payload) < 4 {
			err = errors.New("request without a timeout")
		}
		if err != nil {
			end(err)
			break
		}

		handlers.submit(ctx, request) // if ctx ends, the next read fails
	}

	handlers.close()
	wg.Wait()
}

// answer calls the handler of a request and returns the frame to send.
func (s *Server) answer(ctx context.Context, from mux.Identity, request frame) *frame {
	timeout := time.Duration(binary.BigEndian.Uint32(request.payload)) * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, min(timeout, maxTimeout))
	defer cancel()

	payload, err := []byte(nil), fmt.Errorf("unknown method %d", request.kind)
	if h := s.handlers[Method(request.kind)]; h != nil {
		payload, err = h(ctx, from, request.payload[4:])
	}

	answer := &frame{id: request.id, kind: statusOK, payload: payload}
	if err == nil && answer.length() > maxFrame {
		err = errFrameTooLong
	}
	if err != nil {
		answer.kind, answer.payload = statusError, s.encode(err)
	}
	return answer
}
