package identity

import "testing"

func TestOnlyALoserFromThisClustersPastMaySendFloors(t *testing.T) {
	self := Hello{ClusterID: "c", NodeID: "n1", DiskID: "d1", Process: 1, Stored: 20}

	for name, c := range map[string]struct {
		change func(*Hello, *View, *Handshake)
		want   Reason
	}{
		"a node that is unknown here": {func(*Hello, *View, *Handshake) {}, ""},
		"a removed disk":              {func(_ *Hello, k *View, _ *Handshake) { k.Record = Record{Listed: true, Disk: "d2", Removed: true} }, ""},
		"a replaced disk":             {func(_ *Hello, k *View, _ *Handshake) { k.Record = Record{Listed: true, Disk: "new"} }, ""},
		"a barred id":                 {func(_ *Hello, k *View, _ *Handshake) { k.Record = Record{Listed: true, Removed: true, Barred: true} }, Barred},
		"another cluster":             {func(_ *Hello, _ *View, m *Handshake) { m.Peer.ClusterID = "other" }, OtherCluster},
		"no cluster":                  {func(_ *Hello, _ *View, m *Handshake) { m.Peer.ClusterID = "" }, Unspecified},
		"a drill":                     {func(_ *Hello, _ *View, m *Handshake) { m.Peer.Lineage.Drill = 1 }, Unspecified},
		"the same side":               {func(_ *Hello, _ *View, m *Handshake) { m.Peer.Lineage = Lineage{} }, Unspecified},
		"a connection for raft":       {func(_ *Hello, _ *View, m *Handshake) { m.Raft = true }, Unspecified},
		"this node is empty":          {func(self *Hello, _ *View, _ *Handshake) { self.Stored = 0 }, Unspecified},
	} {
		self, k := self, View{}
		m := Handshake{Peer: Hello{ClusterID: "c", NodeID: "n2", DiskID: "d2", Lineage: Lineage{Count: 1, ID: 7}, Damaged: true, Yielded: true}}
		c.change(&self, &k, &m)

		var got Reason
		if refusal := CheckPeer(self, k, m); refusal != nil {
			got = refusal.Reason
		}
		if got != c.want {
			t.Errorf("%s: refused as %q, want %q", name, got, c.want)
		}
	}
}
