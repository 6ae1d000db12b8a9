package refmodel

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestTheModelKnowsEachSetting(t *testing.T) {
	for name, from := range check.EachField[pb.Keyspace]() {
		got, want := &pb.Keyspace{}, &pb.Keyspace{}
		copySettings(got, from)
		spacerow.Inherit(want, from)

		if !proto.Equal(got, want) {
			t.Errorf("%s: copySettings gives %v, want %v", name, got, want)
		}
		check.Equal(t, described(from), spacerow.Space(from))
	}
}
