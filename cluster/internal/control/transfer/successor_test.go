package transfer

import (
	"errors"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/kgs-cluster/kgs/cluster/internal/core/failure"
	"github.com/kgs-cluster/kgs/cluster/internal/network/peers"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

func TestChooseSuccessor(t *testing.T) {
	says := func(id string, last uint64, fault, full string) candidate {
		return candidate{Member: peers.Member{Server: raft.Server{ID: raft.ServerID(id)}, Status: &clusterpb.StatusResponse{
			LastLog:  last,
			Fault:    fault,
			DiskFull: full,
		}}}
	}
	refused := errors.New("connection refused")
	away := candidate{peers.Member{Server: raft.Server{ID: "away"}, Err: refused}, refused}
	hung, full, fuller := says("hung", 99, "the disk hangs", ""), says("full", 50, "disk full", "1 MB free"), says("fuller", 40, "disk full", "1 MB free")
	stalled := says("stalled", 9, "", "")
	stalled.Status.Stall = "its state is old"
	slow := says("slow", 9, "", "")
	slow.Status.SlowDisk = true
	for name, c := range map[string]struct {
		found []candidate
		why   occasion
		want  string // "": refused
	}{
		"the longest log":           {[]candidate{says("a", 5, "", ""), says("b", 7, "", ""), says("c", 6, "", "")}, planned, "b"},
		"of those that are well":    {[]candidate{away, hung, full, says("a", 5, "", "")}, leaving, "a"},
		"a slow disk ranks last":    {[]candidate{slow, says("a", 5, "", ""), slow}, planned, "a"},
		"but it may lead":           {[]candidate{away, slow}, planned, "slow"},
		"a full disk is a fault":    {[]candidate{away, hung, full}, planned, ""},
		"but better than no leader": {[]candidate{away, hung, full, fuller}, leaving, "full"},
		"no progress":               {[]candidate{away, stalled}, planned, ""},
		"under a sick leader":       {[]candidate{away, full, stalled}, sick, "stalled"},
		"a hanging one is not":      {[]candidate{away, hung}, leaving, ""},
	} {
		got, err := choose(c.found, c.why)
		if string(got.ID) != c.want || (c.want == "") != errors.Is(err, failure.ErrRefused) {
			t.Errorf("%s: got %q, %v; want %q, or ErrRefused if that is empty",
				name, got.ID, err, c.want)
		}
		if err != nil && !strings.Contains(err.Error(), "away: connection refused") {
			t.Errorf("%s: no reason in %v", name, err)
		}
	}
}
