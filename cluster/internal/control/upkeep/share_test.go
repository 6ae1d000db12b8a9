package upkeep

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

// stepTime is so long that each entry has one step.
const stepTime = longEntry

// pausesOfBuild builds an index in entries that take so long, and returns the pause after each but the last. It calls
// during in each entry, with its number.
func (l *leader) pausesOfBuild(t *testing.T, each time.Duration, during func(step int)) (pauses []time.Duration) {
	t.Helper()
	var links []*pb.Command
	for i := range 1500 {
		links = append(links, createLink(fmt.Sprint("link-", i), strings.Split("abcdefghijklmno", "")...))
	}
	l.Must(links...)
	l.Must(IndexCommand(0x61))

	var ended time.Time
	l.Intercept(func(cmd *pb.Command, apply func() []propose.Answer) []propose.Answer {
		if cmd.GetBuildIndex() == nil {
			return apply()
		}
		if !ended.IsZero() {
			pauses = append(pauses, time.Since(ended))
		}

		during(len(pauses))
		time.Sleep(each)
		ended = time.Now()
		return apply()
	})

	if !l.tasks.buildAll(t.Context()) {
		t.Fatal("buildAll = false, want true")
	}
	return pauses
}

func TestABuildPausesOnlyForOtherWriters(t *testing.T) {
	// It writes nothing that a client could read, but a client may be waiting for the keys.
	generate := &pb.Command{Op: &pb.Command_Generate{Generate: &pb.Generate{Keyspace: "default", Count: 1}}}

	for name, c := range map[string]struct {
		write func(l *leader, step int)
		want  string
	}{
		"nobody writes": {
			write: func(*leader, int) {},
			want:  "[0s 0s 0s 0s]",
		},
		"a link in each step": {
			write: func(l *leader, step int) { l.Must(createLink(fmt.Sprint("a-", step))) },
			want:  "[200ms 200ms 200ms 200ms]",
		},
		"keys in one step": {
			write: func(l *leader, step int) {
				if step == 1 {
					l.Must(generate)
				}
			},
			want: "[0s 200ms 0s 0s]",
		},
		"a further write in the pause": {
			write: func(l *leader, step int) {
				if step == 0 {
					l.Must(generate)
					time.AfterFunc(stepTime*3/2, func() { l.Must(generate) })
				}
			},
			want: "[200ms 200ms 0s 0s]",
		},
	} {
		withLeader(t, func(t *testing.T, l *leader) {
			pauses := l.pausesOfBuild(t, stepTime, func(step int) { c.write(l, step) })
			if got := fmt.Sprint(pauses); got != c.want {
				t.Errorf("%s: got the pauses %s, want %s", name, got, c.want)
			}
		})
	}
}
