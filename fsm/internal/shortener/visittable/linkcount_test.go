package visittable

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

func TestMayReach(t *testing.T) {
	row, err := proto.Marshal(&pb.Visits{Visits: 300, Bots: 2})
	if err != nil {
		t.Fatal(err)
	}

	for name, c := range map[string]struct {
		row   []byte
		least uint64
		want  bool
	}{
		"more visits":         {row, 299, true},
		"just enough":         {row, 300, true},
		"too few":             {row, 301, false},
		"no row":              {nil, 1, true},
		"another field first": {row[3:], 5, true},
		"a damaged total":     {row[:2], 301, true},
	} {
		if got := MayReach(c.row, c.least); got != c.want {
			t.Errorf("%s: MayReach = %t, want %t", name, got, c.want)
		}
	}
}
