package raftnet

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// AppendEntriesPipeline always fails, which turns off raft's own pipelining. There are two reasons:
//
//   - Raft's pipeline would bypass the safety checks in Transport.AppendEntries.
//   - It can deadlock. When a follower rejects an append, raft stops reading answers (pipelineDecode), and
//     the unread answers then block the sender (decodeResponses, pipelineSend). The follower never gets
//     entries again (raft#612, raft#614, pyroscope#5518; TestRaftFollowerDiskFails).
//
// This package has its own pipelines, which keep reading answers until they close the connection.
func (t *Transport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// appendCall is an append in a pipeline.
type appendCall struct {
	request  *raft.AppendEntriesRequest
	last     raftlog.Position // where the request ends
	queued   time.Time
	attempt  *attempt // set when it is written
	response raft.AppendEntriesResponse
	answered bool // guarded by pipelines.mu
}

// open starts a pipeline for the term of an append. The caller holds mu.
func (ps *pipelines) open(id raft.ServerID, target raft.ServerAddress, first *raft.AppendEntriesRequest) *pipeline {
	ctx, end := context.WithCancelCause(context.Background())
	p := &pipeline{
		id:     id,
		target: target,
		header: first.RPCHeader,
		term:   first.Term,
		queue:  make(chan *appendCall, maxCalls),
		end:    end,
		batch:  raftBatch,
	}

	p.answered.L = &ps.mu
	ps.t.calls.Go(func() {
		ps.run(ctx, p)
		ps.fail(p, context.Cause(ctx))
	})
	return p
}

// run carries the calls of a pipeline until it ends.
func (ps *pipelines) run(ctx context.Context, p *pipeline) {
	conn, err := ps.t.NetworkTransport.AppendEntriesPipeline(p.id, memberAddress(p.id, p.target))
	if err != nil {
		p.end(err)
		return
	}
	written := make(chan *appendCall, maxCalls)
	var writer sync.WaitGroup
	writer.Go(func() { p.end(ps.write(ctx, p, conn, written)) })
	p.end(ps.read(ctx, p, conn, written))
	conn.Close() // interrupts the writer
	writer.Wait()
}

func (ps *pipelines) write(ctx context.Context, p *pipeline, conn raft.AppendPipeline, written chan<- *appendCall) (err error) {
	for err == nil {
		select {
		case c := <-p.queue:
			if c.attempt, err = ps.t.beginAppend(p.id, c.request); err == nil {
				written <- c
				_, err = conn.AppendEntries(c.request, &c.response)
			}
		case <-ctx.Done():
			return nil
		}
	}
	return err
}

func (ps *pipelines) read(ctx context.Context, p *pipeline, conn raft.AppendPipeline, written <-chan *appendCall) error {
	for {
		select {
		case future := <-conn.Consumer():
			if err := future.Error(); err != nil {
				return err
			}
			c := <-written
			ps.t.endAppend(c.attempt, &c.response, nil)
			ps.answer(p)
		case <-ctx.Done():
			return nil
		}
	}
}

// fail ends the calls that have no answer.
func (ps *pipelines) fail(p *pipeline, err error) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, c := range p.calls {
		if c.attempt != nil {
			ps.t.endAppend(c.attempt, nil, err)
		} else {
			ps.t.unreachable.note(p.id, p.term, err)
		}
	}
	p.err, p.calls = err, nil
	p.answered.Broadcast()
}
