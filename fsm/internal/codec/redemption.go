package codec

import "github.com/kgs-cluster/kgs/fsm/pb"

// redemption holds the messages of a ChangeCode command, so that they need only one allocation.
type redemption struct {
	command pb.Command
	request pb.RequestID
	op      pb.Command_ChangeCode
	change  pb.ChangeCode
}

const changeCodeTag = 121<<3 | delimited

// decodeRedemption returns nil unless the command redeems a code, and has at most a request id besides.
func decodeRedemption(data []byte) *pb.Command {
	if !isPlain(data, changeCodeTag) {
		return nil
	}
	c, r := &redemption{}, reader{rest: data}
	for r.next() {
		switch r.tag {
		case 1<<3 | delimited:
			c.command.Request = &c.request
			r.require(decodeRequest(r.bytes, &c.request))
		case changeCodeTag:
			c.command.Op, c.op.ChangeCode = &c.op, &c.change
			r.require(decodeChange(r.bytes, &c.change))
		default:
			return nil
		}
	}
	if r.failed {
		return nil
	}
	return &c.command
}

func decodeChange(data []byte, op *pb.ChangeCode) bool {
	r := reader{rest: data}
	for r.next() {
		switch r.tag {
		case 2<<3 | delimited:
			op.Keyspace = r.text()
		case 3<<3 | delimited:
			op.Code = r.text()
		case 4<<3 | delimited:
			op.Reference = r.text()
		default:
			return false
		}
	}
	return !r.failed
}
