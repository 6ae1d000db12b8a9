package serve

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestLogWithoutLeader(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var log clitest.Buffer
		var led atomic.Bool
		go warnWithoutLeader(t.Context(), func() []cluster.Check {
			return []cluster.Check{{Name: "cluster", OK: true}, {Name: "leader", OK: led.Load()}}
		}, hclog.New(&hclog.LoggerOptions{Output: &log}))
		time.Sleep(95 * time.Second)
		led.Store(true)
		time.Sleep(time.Hour)
		if strings.Count(log.String(), "cluster recover") != 2 {
			t.Errorf("want one line per minute without a leader:\n%s", &log)
		}
	})
}

func TestLogWithoutLeaderInASplitBrain(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var log clitest.Buffer
		go warnWithoutLeader(t.Context(), func() []cluster.Check {
			return []cluster.Check{{Name: "cluster", OK: true}, {Name: "leader", OtherSide: true}}
		}, hclog.New(&hclog.LoggerOptions{Output: &log}))

		time.Sleep(35 * time.Second)
		clitest.CheckOneLine(t, log.String(), "start no node until you have chosen a side")
	})
}

func TestTheNoticeOfDroppedLinesFollowsTheFormatButNotTheLevel(t *testing.T) {
	f := nodeFlags{logFormat: "json", logLevel: "error"}
	clitest.CheckOneLine(t, string(f.droppedNotice(7)), `"@level":"warn"`, `"lines":7`)
}

func TestLogOfSlowStop(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var log clitest.Buffer
		running, stop := context.WithCancel(t.Context())
		done := reportSlowStop(running, hclog.New(&hclog.LoggerOptions{Output: &log}), "the disk")
		time.Sleep(time.Hour)
		stop()
		time.Sleep(stopReport + time.Second)
		done()
		time.Sleep(time.Hour)
		clitest.CheckOneLine(t, log.String(), "still stopping", "the disk")
	})
}
