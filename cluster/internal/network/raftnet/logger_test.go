package raftnet

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestOnlyAppendsThatKeepFailingAreAWarning(t *testing.T) {
	for name, c := range map[string]struct {
		failures int
		pause    time.Duration
		peers    []raft.ServerID // take turns
		warns    bool
	}{
		"a firewall cuts them":    {12, 10 * time.Second, []raft.ServerID{"n3"}, true},
		"a node stops":            {12, 100 * time.Millisecond, []raft.ServerID{"n3"}, false},
		"a node restarts often":   {4, 15 * time.Second, []raft.ServerID{"n3"}, false},
		"a node restarts daily":   {12, 24 * time.Hour, []raft.ServerID{"n3"}, false},
		"several restart in turn": {12, 5 * time.Second, []raft.ServerID{"n2", "n3", "n4"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				var out strings.Builder
				log := NewLogger(t.Context(), hclog.New(&hclog.LoggerOptions{Output: &out, Level: hclog.Warn}))

				for i := range c.failures {
					peer := raft.Server{ID: c.peers[i%len(c.peers)]}
					log.Error("failed to appendEntries to", "peer", peer, "error", io.ErrUnexpectedEOF)
					time.Sleep(c.pause)
				}

				if c.warns {
					check.Contains(t, out.String(), "n3", io.ErrUnexpectedEOF.Error())
				} else {
					check.Equal(t, out.String(), "")
				}
			})
		})
	}
}
