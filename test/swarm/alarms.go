package swarm

import (
	"bytes"
	"errors"
	"io"
	"os"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
)

// kgs repairs some damage to raft's invariants, or stops a node before that damage spreads. The repair could
// hide a fault from the other checks. Nothing in a history causes such damage, so each alarm is a violation.

// checkExit judges why a process has exited by itself.
func (w *world) checkExit(m *machine, err error) {
	// A node may get entries for a join that a new leader then truncates. The cluster removes such a node
	// (membership.Manager.RemoveStrays).
	if !m.isFounder && !m.process.watched.HasJoined() && strings.Contains(err.Error(), "this node was removed") {
		m.mayBeRemoved = true
	}

	isDamaged := errors.Is(err, fsm.ErrDiverged) || errors.Is(err, fsm.ErrDamaged) || errors.Is(err, cluster.ErrLogCorrupt)
	hasWrongList := strings.Contains(err.Error(), "this node leads with")
	mayStopForGood := m.mayBeRemoved || w.emptied != nil

	switch {
	case isDamaged:
		w.violate(noDamage, "%s exits: %v", m.name, err)
	case hasWrongList, cluster.IsPermanent(err) && !mayStopForGood:
		w.violate(noNeedlessExit, "%s exits: %v", m.name, err)
	}
}

// alarms are parts of the warnings about such damage.
var alarms = []string{"wrong member list", "restart the leader", "the log lacks entry"}

// logger returns a logger that reports alarms. It prints nothing unless KGS_TEST_LOG contains a level.
func (w *world) logger(m *machine) hclog.Logger {
	options := &hclog.LoggerOptions{
		Name:   m.name,
		Level:  hclog.Warn,
		Output: alarmWriter{w.record},
		TimeFn: time.Now,
	}

	if level := hclog.LevelFromString(os.Getenv("KGS_TEST_LOG")); level != hclog.NoLevel {
		options.Level = min(level, hclog.Warn)
		options.Output = io.MultiWriter(options.Output, os.Stderr)
	}
	return hclog.New(options)
}

type alarmWriter struct{ record *record }

func (a alarmWriter) Write(line []byte) (int, error) {
	for _, alarm := range alarms {
		if bytes.Contains(line, []byte(alarm)) {
			a.record.violate(noAlarm, "%s", bytes.TrimSpace(line))
		}
	}
	return len(line), nil
}
