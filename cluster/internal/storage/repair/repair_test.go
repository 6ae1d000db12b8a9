package repair

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/storage/raftlog"
)

// A log of format 1 has no checksums, and raft panics at a configuration that it cannot decode.
func TestAnUnreadableConfigurationIsAGap(t *testing.T) {
	sound := raft.EncodeConfiguration(raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: "n1:1"}}})
	p, m := &Plan{Log: raft.NewInmemStore()}, &members{}
	complete, err := p.fill(raftlog.Remains{Entries: []raft.Log{
		{Index: 1, Type: raft.LogConfiguration, Data: sound},
		{Index: 2, Type: raft.LogConfiguration, Data: sound[:len(sound)/2]},
		{Index: 3, Type: raft.LogNoop},
	}}, m)
	if err != nil || complete != 1 || m.index != 1 {
		t.Errorf("complete up to %d, members of %d: %v; want 1, 1 and no error",
			complete, m.index, err)
	}
}
