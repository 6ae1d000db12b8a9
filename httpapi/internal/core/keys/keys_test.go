package keys

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestTermsOfCodes(t *testing.T) {
	for body, want := range map[string]cluster.CodeTerms{
		`{"label":"spring","uses":3,"ttl":"2d"}`: {Label: "spring", Uses: 3, TTL: 48 * time.Hour},
		`{"expires_at":"1970-01-02T00:00:00Z"}`:  {ExpiresAt: 86_400_000},
	} {
		take := cluster.TakeRequest{Count: 1}
		if err := decodeKeyRequest([]byte(body), &take); err != nil || take.Terms != want {
			t.Errorf("%s: got %+v, %v; want %+v", body, take.Terms, err, want)
		}
	}
}

// The fast path copies eight bytes at once, whatever the length of the keys.
func TestAppendEach(t *testing.T) {
	for length := 1; length <= 10; length++ {
		for count := 1; count <= 10; count++ {
			keys, want := cluster.Keys{Length: length}, "before"
			for i := range count {
				key := keyspace.Base62[i:][:length]
				keys.Bytes, want = append(keys.Bytes, key...), want+key+`","`
			}
			if got := appendEach([]byte("before"), keys, `","`); string(got) != want {
				t.Errorf("%d keys of length %d: got %s, want %s", count, length, got, want)
			}
		}
	}
}

func TestKeyspaceJSON(t *testing.T) {
	encode := func(stats cluster.KeyspaceStats) string {
		return string(check.Must(json.Marshal(newKeyspaceJSON(stats))))
	}
	stats := cluster.KeyspaceStats{
		Name:        "default",
		Alphabet:    "01",
		Length:      6,
		Size:        64,
		Generated:   3,
		Unused:      1,
		Used:        2,
		Rate:        1.5,
		Exhausted:   90e9,
		Issued:      2,
		Left:        44,
		Burned:      3,
		Excluded:    4,
		BlockedKeys: 5,
		Aliases:     6,
	}
	want := `{"name":"default","alphabet":"01","length":6,"size":64,"issued":2,"left":44,"burned":3,"excluded":4,"blocked":5,"aliases":6,` +
		`"generated":3,"unused":1,"used":2,"returned":0,"buffered":0,"lost":0,"rate":1.5,"exhausted_in_seconds":90}`
	check.Equal(t, encode(stats), want)

	stats.Grows = true
	stats.Lengths = []cluster.LengthStats{{Length: 5, Size: 32, Used: 2}, {Length: 6, Size: 32, Unused: 1}}
	want = strings.TrimSuffix(want, "}") + `,"grows":true,"lengths":[{"length":5,"size":32,"unused":0,"used":2},{"length":6,"size":32,"unused":1,"used":0}]}`
	check.Equal(t, encode(stats), want)
	check.Contains(t, encode(cluster.KeyspaceStats{GrowthBlocked: "why"}), `,"growth_blocked":"why"}`)
}

func TestPurposeNames(t *testing.T) {
	for purpose, want := range map[pb.Purpose]string{pb.Purpose_BLOCKED: "blocked", pb.Purpose_RETURNED: "returned"} {
		check.Equal(t, purposeName(&pb.Used{Purpose: purpose}), want)
	}
}
