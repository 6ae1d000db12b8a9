package keybuf

import (
	"bytes"
	"runtime"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// longKeys returns a permutation that is too large for tables.
func longKeys() *keyspace.Permutation {
	space := keyspace.Space{Alphabet: keyspace.Alphabets["crockford32"], Length: 10, Prefix: "V-", Check: true}
	return check.Must(keyspace.NewPermutation(space, make([]byte, keyspace.CipherKeySize)))
}

func TestOnlyABusyBufferUsesAllCores(t *testing.T) {
	perm := longKeys()
	b := New(NewEncoder(1, perm, nil, nil), 10, 10, 100)
	b.Open(1, time.Time{})
	check.Equal(t, b.chooseEncoding(perm).workers, 1)

	b.burst = hotKeys
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(runtime.NumCPU() + 2))
	check.Equal(t, b.chooseEncoding(perm).workers, uint64(runtime.NumCPU()))
}

func TestWorkersEncodeTheSameKeys(t *testing.T) {
	perm := longKeys()
	how := encoding{perm: perm, batchSize: 30, workers: 3}

	for count := uint64(1); count <= how.batchSize; count++ {
		got := how.keys(run(1000, 1000+count))
		if want := perm.AppendKeys(nil, 1000, count); !bytes.Equal(got, want) {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
}
