package repair

import (
	"cmp"
	"slices"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// An entry means the same keys only if all earlier entries were applied. So the repair marks the
// entries behind an unreadable one, and the state machine trusts only the keys that they name. Package
// keytable explains the rule.

// Gap is a range of log entries that cannot be read.
type Gap struct {
	First uint64
	Last  uint64
}

// markBehindGap marks the commands from the first gap on.
func (p *Plan) markBehindGap() error {
	if len(p.Gaps) == 0 {
		return nil
	}
	from := p.Gaps[0].First

	// The leader gives a key to a new link only while the key has none. So if an earlier command
	// names the same key, that command was refused, perhaps because of a lost entry. It must not
	// succeed now, and take the key from the acknowledged link.
	type namedKey struct{ index, nth uint64 }
	lastGenerated := map[string]namedKey{}
	err := p.editCommands(from, func(index uint64, entry *pb.Entry) {
		for nth, c := range entry.Commands {
			if key := c.GetCreateLink().GetGenerated().GetKey(); key != "" {
				lastGenerated[key] = namedKey{index, uint64(nth)}
			}
		}
	})
	if err != nil {
		return err
	}

	return p.editCommands(from, func(index uint64, entry *pb.Entry) {
		for nth, c := range slices.Backward(entry.Commands) {
			link := c.GetCreateLink()
			last := lastGenerated[cmp.Or(link.GetAlias(), link.GetTakenKey(), link.GetGenerated().GetKey())]
			if cmp.Or(cmp.Compare(index, last.index), cmp.Compare(uint64(nth), last.nth)) < 0 {
				entry.Commands = slices.Delete(entry.Commands, nth, nth+1)
			}
		}

		entry.BehindGap = true
		entry.Version = fsm.Version // an older build would ignore the mark, so it must stop here
	})
}

// editCommands lets edit change each entry of p.Log that has commands, from an index on.
func (p *Plan) editCommands(from uint64, edit func(index uint64, entry *pb.Entry)) error {
	last, err := p.Log.LastIndex()
	if err != nil {
		return err
	}

	for index := from; index <= last; index++ {
		var stored raft.Log
		if err := p.Log.GetLog(index, &stored); err != nil {
			return err
		}
		if stored.Type != raft.LogCommand {
			continue
		}

		var entry pb.Entry
		if err := proto.Unmarshal(stored.Data, &entry); err != nil {
			return err
		}
		edit(index, &entry)

		if stored.Data, err = proto.Marshal(&entry); err != nil {
			return err
		}
		if err := p.Log.StoreLog(&stored); err != nil {
			return err
		}
	}
	return nil
}
