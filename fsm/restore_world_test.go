package fsm

import (
	"bytes"
	"fmt"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/cmdset"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// backups contains the backups of a world, and the one that is being staged.
type backups struct {
	take func() []byte // creates a backup of a machine that follows the world
	made [][]byte

	parts [][]byte
	next  int
	op    *pb.RestoreBackup
	job   bool
}

// backupCommand returns the next part of a backup, the restore when all parts are staged, or sometimes
// either of them out of order.
func (w *world) backupCommand() *pb.Command {
	b := w.backups
	if len(b.made) == 0 || w.chance(4, "another backup") {
		b.made = append(b.made, b.take())
	}
	if b.op == nil || w.chance(12, "a new restore") {
		w.beginRestore()
		if b.job = w.model.State.Version >= 5 && !w.chance(4, "without a job"); b.job {
			c := cmd(&pb.BeginRestore{
				Restore:   b.op.Restore,
				Size:      b.op.Parts,
				PartSize:  1,
				Floor:     b.op.Floor,
				Floors:    b.op.Floors,
				Attended:  w.chance(2, "attended"),
				Disasters: b.op.Disasters,
			})
			c = w.withRareFields(c)
			if w.chance(4, "idempotent") {
				c = idempotent(c, fmt.Sprint("k", w.draw(12, "key")))
			}
			return c
		}
	}
	if b.job && w.chance(20, "abort") {
		return cmd(&pb.AbortRestore{
			Restore: b.op.Restore,
			Failure: pb.RestoreJob_Failure(w.draw(3, "failure")),
			Detail:  "why",
		})
	}
	at := b.next
	if w.chance(8, "out of place") {
		at = w.draw(len(b.parts)+1, "part")
	}
	front := w.fronts[uint64(1+w.draw(3, "session"))]
	if at < len(b.parts) {
		if at == b.next {
			b.next++
		}
		return w.send(front, cmd(&pb.StageBackup{
			Restore: b.op.Restore,
			Part:    uint64(at),
			Data:    b.parts[at],
			Job:     b.job,
		}))
	}
	op := proto.CloneOf(b.op)
	if op.Term = w.term; w.chance(6, "another term") {
		op.Term--
	} else if w.chance(2, "done") {
		b.op = nil
	}
	c := cmd(op)
	if w.chance(4, "idempotent") {
		c = idempotent(c, fmt.Sprint("k", w.draw(12, "key")))
	}
	return w.send(front, c)
}

func (w *world) beginRestore() {
	b := w.backups
	file, floors := pick(w, b.made, "backup"), w.floors()
	if w.chance(8, "damaged") {
		floors = nil // otherwise a refusal could come before the damage is found
		file = bytes.Clone(file)
		file[w.draw(len(file), "damage")] ^= 1
	}
	b.parts, b.next = nil, 0
	for n := w.draw(3, "more parts"); n > 0 && len(file) > n; n-- {
		b.parts, file = append(b.parts, file[:len(file)/(n+1)]), file[len(file)/(n+1):]
	}
	b.parts = append(b.parts, file)
	b.op = &pb.RestoreBackup{
		Restore: fmt.Sprint("r", w.index),
		Parts:   uint64(len(b.parts)),
		Floor:   uint64(w.draw(3, "floor") * 2000),
		Floors:  floors,
		Grow:    w.chance(2, "grow"),
	}
	b.op.Disasters = w.thorough && w.model.State.Version >= cmdset.Disasters && w.chance(2, "disasters")
}
