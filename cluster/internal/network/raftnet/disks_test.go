package raftnet

import (
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

func TestRaftTalksOnlyToTheListedDisk(t *testing.T) {
	for name, announce := range map[string]func(*Transport) error{
		"an entry": func(tr *Transport) error {
			list := &raft.Log{Index: 1, Type: raft.LogConfiguration}
			return tr.Log(raft.NewInmemStore(), func() {}).StoreLogs([]*raft.Log{list})
		},
		"a snapshot": func(tr *Transport) error {
			tr.Restored(raft.SnapshotMeta{Index: 1})
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				net := memnet.New()
				from := transportOn(t, net, "a")
				to := transportOn(t, net, "b")
				go func() {
					for {
						select {
						case rpc := <-to.Consumer():
							rpc.Respond(&raft.TimeoutNowResponse{}, nil)
						case <-to.closed:
							return
						}
					}
				}()

				var listed atomic.Value
				from.Restrict(Electorate{Lists: func(id, disk string) bool { return id == "b" && disk == listed.Load() }})
				call := func() error { return from.HandOver(raft.Server{ID: "b", Address: "b"}) }

				listed.Store("an earlier disk")
				check.ErrorIs(t, call(), errOtherDisk)

				listed.Store("disk-b")
				check.NoError(t, call())

				// The connection of the last call is still open.
				listed.Store("a later disk")
				check.NoError(t, announce(from))
				check.ErrorIs(t, call(), errOtherDisk)
			})
		})
	}
}
