package raftnet

import (
	"errors"
	"io"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/disk"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
	"github.com/kgs-cluster/kgs/cluster/internal/storage/snapshots"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

// stream is a snapshot whose sender is slow or stops.
type stream struct {
	left  int
	stops int // stop when this many bytes are left; 0: never
	read  int
	pause time.Duration // once, after the first MiB
}

func (s *stream) Read(p []byte) (int, error) {
	if s.left <= s.stops && s.stops > 0 {
		<-time.After(time.Hour)
	}
	if s.read >= 1<<20 {
		time.Sleep(s.pause)
		s.pause = 0
	}
	if s.left == 0 {
		return 0, io.EOF
	}
	<-time.After(time.Millisecond)
	n := min(len(p), s.left)
	clear(p[:n]) // would be a request of type 0 if it were read as one
	s.left -= n
	s.read += n
	return n, nil
}

func TestSnapshotsOnTheirWayIn(t *testing.T) {
	const size = 8 << 20
	for name, row := range map[string]struct {
		stops, index int
		pause        time.Duration
		room         error
		later        bool // another snapshot arrives
		arrives      bool
		most         int // maximum number of bytes that are sent
	}{
		"arrives":                  {index: 20, arrives: true, most: size},
		"its sender pauses":        {index: 20, pause: stallTimeout / 2, arrives: true, most: size},
		"no room":                  {index: 20, room: disk.ErrFull, most: size / 2},
		"its sender falls silent":  {index: 20, stops: size / 2, most: size * 3 / 4},
		"a later leader sends one": {index: 20, later: true, most: size},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				net := memnet.New()
				from, other, to := transportOn(t, net, "a"), transportOn(t, net, "b"), transportOn(t, net, "c")
				files := vfs.NewMem()
				snaps, err := snapshots.New(files, "snapshots", nil)
				if err != nil {
					t.Fatal(err)
				}
				snaps.Room = func(int64) error { return row.room }
				to.receiver.Store(newReceiver(snaps, func() uint64 { return 0 }, hclog.NewNullLogger()))
				installed := 0
				go func() {
					for {
						select {
						case rpc := <-to.Consumer():
							installed++
							if request, ok := rpc.Command.(*raft.InstallSnapshotRequest); !ok {
								t.Errorf("the stream was taken for %+v", rpc.Command)
							} else if k := snaps.Offered(); k == nil ||
								k.Size != request.Size ||
								k.End != (raftlog.Position{Index: request.LastLogIndex, Term: 3}) {
								t.Errorf("%+v has arrived, want Size = %d and End = %+v",
									k, request.Size, raftlog.Position{Index: request.LastLogIndex, Term: 3})
							}
							rpc.Respond(&raft.InstallSnapshotResponse{Success: true}, nil)
						case <-to.closed:
							return
						}
					}
				}()
				send := func(by *Transport, term uint64, data *stream) error {
					return by.InstallSnapshot("c", "c", &raft.InstallSnapshotRequest{
						Term:         term,
						LastLogIndex: uint64(row.index),
						LastLogTerm:  3,
						Size:         int64(data.left),
					}, new(raft.InstallSnapshotResponse), data)
				}
				data := &stream{left: size, stops: row.stops, pause: row.pause}
				done := make(chan error, 1)
				go func() { done <- send(from, 4, data) }()
				if row.later {
					<-time.After(5 * time.Millisecond)
					if err := send(other, 5, &stream{left: 1 << 20}); err != nil {
						t.Error(err)
					}
					if err := send(other, 3, &stream{left: 1 << 20}); err == nil {
						t.Error("one of an older leader was installed")
					}
				}
				if err := <-done; (err == nil) != row.arrives || data.read > row.most {
					t.Errorf("%v, %d of %d bytes sent", err, data.read, size)
				}
				if installed != 0 != (row.arrives || row.later) {
					t.Errorf("%d installed, want any: %t", installed, row.arrives || row.later)
				}
				if left, err := files.List("snapshots"); err != nil || len(left) > 0 {
					t.Errorf("left behind: got %v, %v; want len(left) = 0 and no error", left, err)
				}
			})
		})
	}
}

// A snapshot that arrives while raft installs another one waits for its turn.
func TestSnapshotsAreInstalledInTurn(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		net := memnet.New()
		to := transportOn(t, net, "c")
		snaps, err := snapshots.New(vfs.NewMem(), "snapshots", nil)
		if err != nil {
			t.Fatal(err)
		}
		to.receiver.Store(newReceiver(snaps, func() uint64 { return 0 }, hclog.NewNullLogger()))
		go func() {
			for {
				select {
				case rpc := <-to.Consumer():
					time.Sleep(time.Second)
					rpc.Respond(&raft.InstallSnapshotResponse{Success: true}, nil)
				case <-to.closed:
					return
				}
			}
		}()
		done := make(chan error)
		for i, by := range []*Transport{transportOn(t, net, "a"), transportOn(t, net, "b")} {
			go func() {
				request := &raft.InstallSnapshotRequest{
					Term:         uint64(4 + i),
					LastLogIndex: 20,
					LastLogTerm:  3,
					Size:         1000,
				}
				done <- by.InstallSnapshot("c", "c", request, new(raft.InstallSnapshotResponse), &stream{left: 1000})
			}()
			time.Sleep(100 * time.Millisecond)
		}
		if err := errors.Join(<-done, <-done); err != nil {
			t.Error(err)
		}
	})
}
