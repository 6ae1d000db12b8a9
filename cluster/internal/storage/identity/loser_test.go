package identity

import "testing"

func TestOnlyALoserFromThisClustersPastMaySendFloors(t *testing.T) {
	self := Card{ClusterID: "c", NodeID: "n1", DiskID: "d1", Process: 1, Stored: 20}

	for name, c := range map[string]struct {
		change func(*Card, *Knowledge, *Meeting)
		want   Reason
	}{
		"a node that is unknown here": {func(*Card, *Knowledge, *Meeting) {}, ""},
		"a removed disk":              {func(_ *Card, k *Knowledge, _ *Meeting) { k.Row = Row{Listed: true, Disk: "d2", Removed: true} }, ""},
		"a replaced disk":             {func(_ *Card, k *Knowledge, _ *Meeting) { k.Row = Row{Listed: true, Disk: "new"} }, ""},
		"a barred id":                 {func(_ *Card, k *Knowledge, _ *Meeting) { k.Row = Row{Listed: true, Removed: true, Barred: true} }, Barred},
		"another cluster":             {func(_ *Card, _ *Knowledge, m *Meeting) { m.Peer.ClusterID = "other" }, OtherCluster},
		"no cluster":                  {func(_ *Card, _ *Knowledge, m *Meeting) { m.Peer.ClusterID = "" }, Unjudged},
		"a drill":                     {func(_ *Card, _ *Knowledge, m *Meeting) { m.Peer.Lineage.Drill = 1 }, Unjudged},
		"the same side":               {func(_ *Card, _ *Knowledge, m *Meeting) { m.Peer.Lineage = Lineage{} }, Unjudged},
		"a connection for raft":       {func(_ *Card, _ *Knowledge, m *Meeting) { m.Raft = true }, Unjudged},
		"this node is empty":          {func(self *Card, _ *Knowledge, _ *Meeting) { self.Stored = 0 }, Unjudged},
	} {
		self, k := self, Knowledge{}
		m := Meeting{Peer: Card{ClusterID: "c", NodeID: "n2", DiskID: "d2", Lineage: Lineage{Count: 1, ID: 7}, Damaged: true, Yielded: true}}
		c.change(&self, &k, &m)

		var got Reason
		if refusal := Judge(self, k, m); refusal != nil {
			got = refusal.Reason
		}
		if got != c.want {
			t.Errorf("%s: refused as %q, want %q", name, got, c.want)
		}
	}
}
