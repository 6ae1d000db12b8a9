package raftnet

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// Raft does not know what the pipeline has sent. A peer that is past a snapshot would refuse it, or go back to it.
func TestPipelineDoesNotOvertakeASnapshot(t *testing.T) {
	for name, index := range map[string]uint64{"the peer is past it": 6, "the peer is before it": 9} {
		t.Run(name, func(t *testing.T) {
			withPipeline(t, 0, func(r *pipeRig) {
				r.storing(commands(3, 6, 7))
				r.receive(accepts, 6, 7)
				r.storing(commands(3, 8))
				r.storing(commands(3, 9, 10))
				eight := <-r.Consumer()
				go r.InstallSnapshot("peer", "there", &raft.InstallSnapshotRequest{Term: 3, LastLogIndex: index, LastLogTerm: 3}, &raft.InstallSnapshotResponse{}, strings.NewReader(""))
				synctest.Wait()
				eight.RespChan <- accepts
				last, sent := uint64(8), false
				for range 2 {
					select {
					case rpc := <-r.Consumer():
						if request, ok := rpc.Command.(*raft.AppendEntriesRequest); ok {
							last = request.PrevLogEntry + uint64(len(request.Entries))
						} else {
							sent = true
						}
					case <-time.After(time.Second):
					}
				}
				if sent && last > index {
					r.t.Errorf("it gets entry %d and the snapshot at %d", last, index)
				}
			})
		})
	}
}
