package keytable

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/internal/core/spacerow"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// Otherwise a request that asks for the setting would succeed, although the key space lacks it.
func TestEachSettingMakesAKeySpaceDiffer(t *testing.T) {
	for name, given := range check.EachField[pb.Keyspace]() {
		wanted := &pb.Keyspace{}
		spacerow.Inherit(wanted, given)

		isSetting := proto.Equal(wanted, given)
		if !isSetting || name == "Name" || name == "Retired" || name == "WritersNeedReceipt" { // nobody can ask for these two
			continue
		}

		existing := &pb.Keyspace{Grow: new(false)}
		if found := differences(existing, existing, wanted); len(found) != 1 {
			t.Errorf("differences finds %q for %s, want one difference", found, name)
		}
	}
}
