package identity

import (
	"iter"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

var (
	entryFields   = new(pb.Entry).ProtoReflect().Descriptor().Fields()
	commandFields = new(pb.Command).ProtoReflect().Descriptor().Fields()

	commandsField = entryFields.ByName("commands").Number()
	nodeFields    = []protowire.Number{
		commandFields.ByName("put_node").Number(),
		commandFields.ByName("remove_node").Number(),
		commandFields.ByName("readmit_node").Number(),
		commandFields.ByName("recover_cluster").Number(),
	}
)

// nodeCommands returns the commands in an encoded log entry that may add, change or remove a node. It skips
// all other commands without decoding them. That keeps handshakes fast: a handshake reads the log entries
// that are not applied yet, and under load those hold thousands of commands.
func nodeCommands(entry []byte) (commands []*pb.Command) {
	for number, encoded := range messages(entry) {
		if number != commandsField || !isNodeCommand(encoded) {
			continue
		}

		cmd := &pb.Command{}
		if proto.Unmarshal(encoded, cmd) == nil {
			commands = append(commands, cmd)
		}
	}
	return commands
}

func isNodeCommand(encoded []byte) bool {
	for number := range messages(encoded) {
		if slices.Contains(nodeFields, number) {
			return true
		}
	}
	return false
}

// hasChange reports whether an encoded log entry has a change for a client. Under load, the
// first command is one.
func hasChange(entry []byte) bool {
	for number, encoded := range messages(entry) {
		if number != commandsField {
			continue
		}

		cmd := &pb.Command{}
		if proto.Unmarshal(encoded, cmd) == nil && fsm.IsChange(cmd) {
			return true
		}
	}
	return false
}

// IsEmptyEntry reports whether an encoded log entry has only a KeepAlive.
func IsEmptyEntry(entry []byte) bool {
	commands := 0
	for number, encoded := range messages(entry) {
		if number != commandsField {
			continue
		}

		commands++
		cmd := &pb.Command{}
		if proto.Unmarshal(encoded, cmd) != nil || cmd.GetKeepAlive() == nil {
			return false
		}
	}
	return commands == 1
}

// messages yields the length-delimited fields of an encoded message. It stops at damage, which
// the state machine reports.
func messages(data []byte) iter.Seq2[protowire.Number, []byte] {
	return func(yield func(protowire.Number, []byte) bool) {
		for rest := data; len(rest) > 0; {
			number, kind, size := protowire.ConsumeField(rest)
			if size < 0 {
				return
			}

			if kind == protowire.BytesType {
				_, _, tagSize := protowire.ConsumeTag(rest)
				value, _ := protowire.ConsumeBytes(rest[tagSize:])
				if !yield(number, value) {
					return
				}
			}
			rest = rest[size:]
		}
	}
}
