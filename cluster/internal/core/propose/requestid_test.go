package propose

import (
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
)

// appliedLog is a state machine to which commands with effects that count are applied.
type appliedLog struct {
	t       *rapid.T
	db      *store.DB
	machine *fsm.Machine
	index   uint64
}

func newAppliedLog(t *rapid.T) *appliedLog {
	db, err := store.Open(store.Options{Dir: "data", FS: vfs.NewMem(), CacheBytes: 1 << 20, MemTableBytes: 256 << 10})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	machine, err := fsm.New(db)
	if err != nil {
		t.Fatal(err)
	}
	l := &appliedLog{t: t, db: db, machine: machine}
	l.apply(&pb.Command{Op: &pb.Command_InitCluster{InitCluster: &pb.InitCluster{
		ClusterId:     "c1",
		ReceiptSecret: make([]byte, 32),
		Keyspaces: []*pb.Keyspace{{
			Name:           fsm.DefaultKeyspace,
			Alphabet:       "0123456789",
			Length:         6,
			PermutationKey: make([]byte, 32),
		}},
	}}})
	return l
}

// generating is a command of which each execution shows.
func generating() *pb.Command {
	return &pb.Command{Op: &pb.Command_Generate{Generate: &pb.Generate{Keyspace: fsm.DefaultKeyspace, Count: 1}}}
}

func (l *appliedLog) apply(commands ...*pb.Command) []*pb.Result {
	l.index++
	data, err := proto.Marshal(&pb.Entry{Version: fsm.Version, Node: "n1", Commands: commands})
	if err != nil {
		l.t.Fatal(err)
	}
	results, err := l.machine.Apply([]fsm.LogEntry{{Index: l.index, Term: 1, Data: data}})
	if err != nil {
		l.t.Fatal(err)
	}
	return results[0]
}

func (l *appliedLog) executed() int {
	row, err := l.machine.Keyspace(fsm.DefaultKeyspace)
	if err != nil {
		l.t.Fatal(err)
	}
	return int(row.HighWaterMark)
}

// remembered are the answers that the state machine keeps for retries.
func (l *appliedLog) remembered() (n int) {
	err := l.db.Scan(store.Requests, nil, nil, func(_, value []byte) bool {
		row := &pb.Answers{}
		if err := proto.Unmarshal(value, row); err != nil {
			l.t.Fatal(err)
		}
		n += len(row.Answers)
		return true
	})
	if err != nil {
		l.t.Fatal(err)
	}
	return n
}

// Commands may take any time, and finish in any order. A command in flight can be retried, and is executed
// once. A finished command is never executed again. The state machine forgets the results of finished
// commands, except for a bounded number that each slow command holds back.
func TestRequestIDsWithAMachine(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const heldBack, most, mostOpen = 5, 4, 10
		log, ids := newAppliedLog(t), NewRequestIDs()
		ids.heldBack = heldBack
		var open [][]*pb.Command // calls in flight
		var late []*pb.Command   // finished
		executed := 0
		assign := func(n int) []*pb.Command {
			call := make([]*pb.Command, n)
			for i := range call {
				call[i] = generating()
			}
			ids.Assign(call)
			executed += n
			for i, r := range log.apply(call...) {
				if r.Code != pb.Code_OK {
					t.Fatalf("request %v: got %v, want OK", call[i].Request, r)
				}
			}
			return call
		}
		finish := func(call []*pb.Command) {
			ids.Finish(call)
			late = append(late, call...)
		}
		t.Repeat(map[string]func(*rapid.T){
			"number": func(t *rapid.T) {
				if len(open) < mostOpen {
					open = append(open, assign(rapid.IntRange(1, most).Draw(t, "commands")))
				}
			},
			"finish": func(t *rapid.T) {
				if len(open) > 0 {
					i := rapid.IntRange(0, len(open)-1).Draw(t, "call")
					finish(open[i])
					open = slices.Delete(open, i, i+1)
				}
			},
			"others": func(t *rapid.T) {
				for range rapid.IntRange(1, 20).Draw(t, "calls") {
					finish(assign(1))
				}
			},
			"repeat": func(t *rapid.T) {
				for _, call := range open {
					for i, r := range log.apply(call...) {
						if r.Code != pb.Code_OK {
							t.Fatalf("retry of request %v: got %v, want OK", call[i].Request, r)
						}
					}
				}
			},
			"late copy": func(t *rapid.T) {
				if len(late) > 0 {
					log.apply(rapid.SampledFrom(late).Draw(t, "command"))
				}
			},
			"": func(t *rapid.T) {
				if got := log.executed(); got != executed {
					t.Fatalf("got %d executions, want one for each of %d commands", got, executed)
				}
				// Each session: what it held back, and what was in flight in it then.
				bound := (len(ids.old)+1)*(heldBack+mostOpen*most) + len(late)/heldBack
				if got := log.remembered(); got > bound {
					t.Fatalf("%d answers of %d commands are remembered, in %d old sessions; want at most %d",
						got, executed, len(ids.old), bound)
				}
			},
		})
		for _, call := range open {
			finish(call)
		}
		for range len(ids.old) + 2 {
			finish(assign(1))
		}
		if got := log.remembered(); got > 1+len(late)/heldBack { // the last command of each session
			t.Fatalf("all is finished, and %d answers of %d commands are remembered; want at most %d",
				got, executed, 1+len(late)/heldBack)
		}
	})
}

// One command is in flight for long, and others follow in any number.
func TestALongRequestHoldsBackFewAnswers(t *testing.T) {
	ids := NewRequestIDs()
	ids.Assign([]*pb.Command{{}})
	held := 0
	call := make([]*pb.Command, 1000)
	for i := range call {
		call[i] = &pb.Command{}
	}
	for range 2 * fsm.MaxSessionResults / len(call) {
		ids.Assign(call)
		last := call[len(call)-1].Request
		held = max(held, int(last.Seq-last.Answered))
		ids.Finish(call)
	}
	if held > maxHeldBack+2*len(call) {
		t.Errorf("%d answers are held back, want at most %d", held, maxHeldBack+2*len(call))
	}
}

func TestRequestIDsOfTwoProcessesDiffer(t *testing.T) {
	if a, b := NewRequestIDs(), NewRequestIDs(); a.newest.id == b.newest.id {
		t.Errorf("both have session %x, want different ones", a.newest.id)
	}
}
