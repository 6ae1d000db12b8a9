package cluster

import (
	"runtime"
	"testing"
	"time"
	"weak"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// The log's cache must not retain raft's futures, which contain the results of entries.
func TestLogKeepsNoResults(t *testing.T) {
	n := alone(t)
	link := func() weak.Pointer[pb.Link] {
		o := n.CreateLinks(t.Context(), []CreateRequest{{Create: &pb.CreateLink{Link: &pb.Link{Url: "https://a.example/"}}}})[0]
		if o.Err != nil {
			t.Fatal(o.Err)
		}
		return weak.Make(o.Link)
	}()
	// Another entry replaces the one that raft's goroutines still refer to.
	if o := n.CreateLinks(t.Context(), []CreateRequest{{Create: &pb.CreateLink{Link: &pb.Link{Url: "https://b.example/"}}}})[0]; o.Err != nil {
		t.Fatal(o.Err)
	}
	for deadline := time.Now().Add(10 * time.Second); link.Value() != nil; runtime.GC() {
		if time.Now().After(deadline) {
			t.Fatal("the result of an entry is still in memory")
		}
	}
}
