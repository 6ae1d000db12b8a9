package sim

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/oracle"
)

// maxRestores of a run: each burns the ten million keys that were generated
// ahead, and the reference model knows each by itself.
const maxRestores = 2

// Backups.
var (
	backup = &fault{name: "a backup", run: func(n *nemesis, name string) {
		p := n.anyone()
		if p == nil {
			return
		}
		n.w.mu.Lock()
		op := oracle.Op{Kind: oracle.Backup, File: fmt.Sprint("backup ", len(n.w.backups))}
		n.w.backups = append(n.w.backups, nil)
		at := len(n.w.backups) - 1
		n.w.mu.Unlock()
		var file bytes.Buffer
		err := n.request(p, &op, func(ctx context.Context) error { return p.node.Backup(ctx, &file) })
		n.w.note("%s: %s, through %s: %d bytes, %v", name, op.File, p.member.id, file.Len(), err)
		if op.Outcome != oracle.OK {
			return
		}
		if header, err := fsm.VerifyBackup(bytes.NewReader(file.Bytes())); err != nil {
			n.w.violate("backup", "%s: %v", op.File, err)
		} else {
			op.Index = header.Header.Index
		}
		n.w.history.Record(op)
		n.w.mu.Lock()
		n.w.backups[at] = file.Bytes()
		n.w.mu.Unlock()
		n.struck = true
	}}
	restoreBackup = &fault{
		name:  "restore of an old backup",
		alone: true,
		run: func(n *nemesis, name string) {
			n.w.mu.Lock()
			backups := n.w.backups
			n.w.mu.Unlock()
			p, which := n.anyone(), n.random.IntN(max(len(backups), 1))
			if p == nil || len(backups) < 3 || backups[which] == nil || n.w.restored == maxRestores {
				return
			}
			if late := n.follower(); late != nil && late != p && n.random.IntN(3) > 0 {
				n.slow(late.member, n.between(5*time.Millisecond, 60*time.Millisecond))
				defer n.slow(late.member, 0)
			}
			op := oracle.Op{Kind: oracle.Restore, File: fmt.Sprint("backup ", which)}
			err := n.request(p, &op, func(ctx context.Context) error {
				result, err := p.node.RestoreBackup(ctx, bytes.NewReader(backups[which]), cluster.RestoreRequest{})
				op.Index = result.Index
				return err
			})
			n.w.history.Record(op)
			n.w.note("%s: %s, through %s: at %d, %v", name, op.File, p.member.id, op.Index, err)
			n.struck = err == nil
			if op.Outcome != oracle.Refused {
				n.w.restored++
				n.w.audit()
			}
		},
	}
)

// request does something of a node that clients would ask for over HTTP, and
// notes times and outcome in op.
func (n *nemesis) request(p *process, op *oracle.Op, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	op.Client, op.Node, op.Call, op.Began = n.w.plan.clients+1, p.member.id, n.w.lived(), n.w.history.Tick()
	err := do(ctx)
	op.Return, op.Ended = n.w.lived(), n.w.history.Tick()
	switch {
	case p.isDead() || errors.Is(err, fsm.ErrOutcomeUnknown) || errors.As(err, new(*cluster.UnknownOutcomeError)):
		op.Outcome, op.Index = oracle.Unknown, 0
	case err != nil:
		op.Outcome, op.Code = oracle.Refused, err.Error()
	}
	return err
}
