package keybuf

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/keyspace"
	"github.com/kgs-cluster/kgs/test/support/check"
)

var bufferSpace = sync.OnceValue(func() *keyspace.Permutation {
	perm, err := keyspace.NewPermutation(keyspace.Space{Alphabet: keyspace.Base62, Length: 6}, make([]byte, 32))
	if err != nil {
		panic(err)
	}
	return perm
})

func testBuffer(minKeys, maxKeys int, reserved ...string) *Buffer {
	return New(NewEncoder(0, bufferSpace(), reserved, nil), 0, minKeys, maxKeys)
}

func run(from, to uint64) keyspace.Run { return keyspace.Run{From: from, To: to} }

// popped takes n keys without waiting, or returns an error.
func popped(b *Buffer, n int) (keys []string, err error) {
	grants, more, err := b.PopForClient(nil, n)
	if err != nil {
		return nil, err
	}
	if more != nil {
		return nil, errors.New("not enough")
	}
	for _, g := range grants {
		length := len(g.Keys) / int(g.Count)
		for i := range int(g.Count) {
			keys = append(keys, string(g.Keys[i*length:(i+1)*length]))
		}
	}
	return keys, nil
}

// mustPop takes n keys that the buffer must have.
func mustPop(t *testing.T, b *Buffer, n int) {
	t.Helper()
	if _, err := popped(b, n); err != nil {
		t.Fatalf("taking %d keys: got %v, want the keys", n, err)
	}
}

// awaited takes n keys, and waits for them until ctx ends.
func awaited(ctx context.Context, b *Buffer, n int) ([]Grant, error) {
	return Await(ctx, func() ([]Grant, <-chan struct{}, error) { return b.PopForClient(nil, n) })
}

func TestBufferRule1OnlyALeaseOfThisTermEnters(t *testing.T) {
	b := testBuffer(10, 100)
	if b.Add(1, b.Encoder, 1, run(0, 10)) {
		t.Error("a closed buffer took keys")
	}
	b.Open(2, time.Now())
	for _, term := range []uint64{0, 1, 3} {
		if b.Add(term, b.Encoder, 1, run(0, 10)) {
			t.Errorf("a buffer of term 2 took keys of term %d", term)
		}
	}
	if !b.Add(2, b.Encoder, 1, run(0, 10)) || b.Stats().Available != 10 {
		t.Errorf("after a lease of its own term: got %+v, want 10 available keys", b.Stats())
	}
}

func TestBufferRule2NothingBeforeItOpens(t *testing.T) {
	b := testBuffer(10, 100)
	if keys, err := popped(b, 1); !errors.Is(err, ErrNotLeader) {
		t.Errorf("a closed buffer: got %v, %v; want ErrNotLeader", keys, err)
	}
	if count, _ := b.NextRefill(time.Now()); count != 0 {
		t.Errorf("a closed buffer asks for %d keys, want none", count)
	}
}

func TestBufferRule3ClosingEmptiesItForGood(t *testing.T) {
	b := testBuffer(10, 100)
	b.Open(1, time.Now())
	b.Add(1, b.Encoder, 1, run(0, 10))
	b.Close()
	b.Open(2, time.Now())
	if keys, err := popped(b, 1); err == nil {
		t.Errorf("the next term begins with %v, want no keys", keys)
	}
	check.Equal(t, b.Stats().Available, 0)
}

func TestBufferRule4DrainingReturnsWhatIsLeft(t *testing.T) {
	b := testBuffer(10, 100)
	b.Open(1, time.Now())
	b.Add(1, b.Encoder, 7, run(100, 110))
	mustPop(t, b, 4)
	left, handedOut := b.Drain()
	if len(left) != 1 || left[0].Lease != 7 || left[0].From != 104 || left[0].Count != 6 || handedOut != 4 {
		t.Errorf("Drain = %v, %d; want 6 keys of lease 7 from position 104, and 4 handed out", left, handedOut)
	}
	if keys, err := popped(b, 1); !errors.Is(err, ErrNotLeader) {
		t.Errorf("a drained buffer: got %v, %v; want ErrNotLeader", keys, err)
	}
}

func TestBufferRule5AWaitEnds(t *testing.T) {
	for _, c := range []struct {
		name string
		end  func(*Buffer, context.CancelFunc)
		want error
	}{
		{"at its deadline", func(_ *Buffer, cancel context.CancelFunc) { cancel() }, ErrBusy},
		{"with leadership", func(b *Buffer, _ context.CancelFunc) { b.Close() }, ErrNotLeader},
		{"with a transfer", func(b *Buffer, _ context.CancelFunc) { b.Drain() }, ErrNotLeader},
		{"with the key space", func(b *Buffer, _ context.CancelFunc) {
			b.FailWaits(fsm.ErrKeyspaceExhausted)
		}, fsm.ErrKeyspaceExhausted},
		{"with enough keys", func(b *Buffer, _ context.CancelFunc) { b.Add(1, b.Encoder, 2, run(10, 20)) }, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				b := testBuffer(10, 100)
				b.Open(1, time.Now())
				b.Add(1, b.Encoder, 1, run(0, 5))
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				result := make(chan error, 1)
				go func() {
					grants, err := awaited(ctx, b, 12)
					if err != nil && len(grants) > 0 {
						err = fmt.Errorf("keys with an error: %v, %w", grants, err)
					}
					result <- err
				}()
				synctest.Wait()
				c.end(b, cancel)
				check.ErrorIs(t, <-result, c.want)
			})
		})
	}
}

func TestBufferHandsOutNoReservedWord(t *testing.T) {
	blocked := string(bufferSpace().AppendKey(nil, 5))
	b := testBuffer(10, 100, blocked, "not-a-key")
	b.Open(1, time.Now())
	b.Add(1, b.Encoder, 1, run(0, 10))
	keys, err := popped(b, 9)
	check.NoError(t, err)
	for _, key := range keys {
		if key == blocked {
			t.Errorf("the reserved word %s was handed out", key)
		}
	}
	if keys, err := popped(b, 1); err == nil {
		t.Errorf("got a tenth key %v, want only nine", keys)
	}
}

func TestBufferHoldsWhatItHasNotHandedOut(t *testing.T) {
	b := testBuffer(10, 100)
	b.Open(1, time.Now())
	b.Add(1, b.Encoder, 1, run(10, 20))
	mustPop(t, b, 3)
	for pos, want := range map[uint64]bool{9: false, 10: false, 12: false, 13: true, 19: true, 20: false} {
		if held, _, err := b.Holds(0, pos); held != want || err != nil {
			t.Errorf("position %d is held: %t, %v; want %t", pos, held, err, want)
		}
	}
}

// The buffer holds each key of a lease until the key is handed out, even before it is added. For
// later leases the answer is not valid.
func TestBufferSaysUpToWhichLeaseItKnows(t *testing.T) {
	b := testBuffer(10, 100)
	expect := func(pos uint64, held bool, knownTo uint64) {
		t.Helper()
		if h, s, err := b.Holds(0, pos); h != held || s != knownTo || err != nil {
			t.Errorf("position %d is held: %t, known up to index %d, %v; want %t, %d", pos, h, s, err, held, knownTo)
		}
	}
	b.Open(3, time.Now())
	expect(10, false, 0)
	b.RecordLease(2, 9, 0, []keyspace.Run{run(10, 20)}) // of another term
	expect(10, false, 0)
	b.RecordLease(3, 7, 0, []keyspace.Run{run(10, 20), run(30, 40)})
	expect(10, true, 7)
	b.push(3, Grant{0, 1, 10, 5, make([]byte, 5*b.Encoder.Perm.Space().Length)})
	expect(10, true, 7)
	mustPop(t, b, 5)
	expect(10, false, 7) // given
	expect(15, true, 7)
	b.push(3, Grant{0, 1, 32, 8, make([]byte, 8*b.Encoder.Perm.Space().Length)}) // this skips the positions before it
	expect(15, false, 7)
	expect(30, false, 7)
	expect(39, true, 7)

	b.Close()
	if _, _, err := b.Holds(0, 10); !errors.Is(err, ErrNotLeader) {
		t.Errorf("Holds of a closed buffer: got %v, want ErrNotLeader", err)
	}
	b.Open(3, time.Now()) // a failed transfer: clients still have their keys
	expect(10, false, 7)
	b.Close()
	b.Open(4, time.Now())
	expect(10, false, 0)
}

// Many callers take keys while the buffer is refilled.
func TestBufferConcurrentTakers(t *testing.T) {
	b := testBuffer(1000, 5000)
	b.Open(1, time.Now())
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	const takers, each, takes = 8, 7, 200
	var mu sync.Mutex
	seen := map[string]bool{}
	var all sync.WaitGroup
	for range takers {
		all.Go(func() {
			for range takes {
				grants, err := awaited(ctx, b, each)
				if err != nil {
					t.Errorf("taking %d keys: got %v, want the keys", each, err)
					return
				}
				mu.Lock()
				for _, g := range grants {
					for i := range int(g.Count) {
						key := string(g.Keys[i*6 : (i+1)*6])
						if seen[key] {
							t.Errorf("key %s was handed out twice", key)
						}
						seen[key] = true
					}
				}
				mu.Unlock()
			}
		})
	}
	filled := make(chan uint64)
	taken := make(chan struct{})
	go func() {
		var at uint64
		for lease := uint64(1); ; lease++ {
			if n, _ := b.NextRefill(time.Now()); n > 0 {
				b.Add(1, b.Encoder, lease, run(at, at+uint64(n)))
				at += uint64(n)
			}
			select {
			case <-b.RefillDue:
			case <-taken:
				filled <- at
				return
			}
		}
	}()
	all.Wait()
	close(taken)
	added := <-filled
	var left uint64
	grants, _ := b.Drain()
	for _, g := range grants {
		left += g.Count
	}
	if len(seen) != takers*each*takes || uint64(len(seen))+left != added {
		t.Errorf("%d keys are taken and %d left, want %d taken and %d in all", len(seen), left, takers*each*takes, added)
	}
}

// While a key space grows, the buffer has keys of two tiers. No request gets both, and a large
// request does not wait until the shorter keys are gone.
func TestBufferOfTwoTiers(t *testing.T) {
	b := testBuffer(100, 1000)
	longer := b.Encoder
	longer.Space = 9
	longer.Perm, _ = keyspace.NewPermutation(keyspace.Space{Alphabet: keyspace.Base62, Length: 7}, make([]byte, 32))
	b.Open(1, time.Now())
	b.RecordLease(1, 5, 0, []keyspace.Run{run(0, 5)})
	b.Add(1, b.Encoder, 1, run(0, 5))
	b.RecordLease(1, 6, 9, []keyspace.Run{run(0, 30)})
	if held, _, _ := b.Holds(9, 3); !held {
		t.Error("a key on its way is not held")
	}
	if held, _, _ := b.Holds(0, 20); held {
		t.Error("the same position of another length is held")
	}
	b.Add(1, longer, 2, run(0, 10))
	b.Add(1, b.Encoder, 3, run(100, 103))
	b.Add(1, longer, 4, run(20, 30))
	took := func(n int, spaces ...uint32) {
		t.Helper()
		grants, more, err := b.PopForClient(nil, n)
		if err != nil || more != nil || CountKeys(grants) != uint64(n) {
			t.Fatalf("got %v, %v; want %d keys at once", grants, err, n)
		}
		for i, g := range grants {
			if len(spaces) != len(grants) ||
				g.Space != spaces[i] ||
				len(g.Keys) != int(g.Count)*map[uint32]int{0: 6, 9: 7}[g.Space] {
				t.Fatalf("%d keys: %v, want those of %v", n, grants, spaces)
			}
		}
	}
	took(1, 0)
	took(12, 9, 9)
	took(6, 0, 0)
	for space, want := range map[uint32]bool{0: true, 9: false} {
		if held, _, _ := b.Holds(space, 102); held != want {
			t.Errorf("position 102 of length %d is held: %t, want %t", space, held, want)
		}
	}
	// Nine are left, eight of one tier. A request for nine waits for a lease.
	if _, more, err := b.PopForClient(nil, 9); more == nil || err != nil {
		t.Fatalf("asked for nine keys of two lengths: got keys or the error %v, want a wait", err)
	}
	if count, _ := b.NextRefill(time.Now()); count < 9 {
		t.Errorf("the next refill has %d keys, want at least 9", count)
	}
	took(8, 9)
	took(1, 0)
	b.Add(1, longer, 5, run(40, 42))
	left, _ := b.Drain()
	if len(left) != 1 || left[0].Space != 9 || left[0].Count != 2 {
		t.Errorf("%v is left, want one grant with 2 of the longer keys", left)
	}
}

func TestSameTier(t *testing.T) {
	of := func(space uint32, froms ...uint64) (grants []Grant) {
		for _, from := range froms {
			grants = append(grants, Grant{Space: space, From: from, Count: 2})
		}
		return grants
	}
	for _, c := range []struct {
		before, more []Grant
		want         uint64
	}{{nil, nil, 0}, {nil, of(9, 1), 2}, {of(0, 1), of(0, 3, 5), 6}, {of(0, 1), nil, 2}, {of(0, 1, 3), of(9, 1), 2}} {
		got := SameTier(c.before, c.more)
		if CountKeys(got) != c.want || len(got) > 0 && len(c.more) > 0 && got[0].Space != c.more[0].Space {
			t.Errorf("SameTier(%v, %v) = %v, want %d keys of the newer length", c.before, c.more, got, c.want)
		}
	}
}

// BenchmarkBufferPop takes keys one by one. Expect at least 10 million per second and core, and no
// allocations.
func BenchmarkBufferPop(b *testing.B) {
	const lease = 1 << 20
	buffer := testBuffer(2*lease, 2*lease)
	buffer.Open(1, time.Now())
	b.ReportAllocs()
	var room [1]Grant
	for left := 0; b.Loop(); left-- {
		if left == 0 {
			b.StopTimer()
			buffer.Add(1, buffer.Encoder, 1, run(0, lease))
			left = lease
			b.StartTimer()
		}
		if _, more, err := buffer.PopForClient(room[:0], 1); err != nil || more != nil {
			b.Fatalf("got a wait or the error %v, want a key at once", err)
		}
	}
}

func TestOnlyABusyBufferKeepsPrecomputedTables(t *testing.T) {
	b, now := testBuffer(10, 100), time.Now()
	b.Open(1, now)
	if b.chooseEncoding(bufferSpace()).perm != bufferSpace() {
		t.Error("a quiet buffer has precomputed tables, want none")
	}
	for i, taken := range []uint64{hotKeys - 1, 1, hotKeys - 1, hotKeys - 1} {
		if b.chooseEncoding(bufferSpace()).perm != bufferSpace() {
			t.Errorf("tables after %d looks: single large requests do not pay for them", i)
		}
		b.taken, now = taken, now.Add(200*time.Millisecond)
		b.NextRefill(now)
	}
	b.Add(1, b.Encoder, 1, run(7, 8))
	if fast := b.hot.fast; fast == nil || fast != b.chooseEncoding(bufferSpace()).perm {
		t.Error("a busy buffer does not keep its tables")
	}
	if keys, err := popped(b, 1); err != nil || keys[0] != string(bufferSpace().AppendKey(nil, 7)) {
		t.Errorf("got %v, %v; want the key at position 7", keys, err)
	}
	b.NextRefill(now.Add(time.Minute))
	if b.hot.fast != nil {
		t.Error("the tables are kept after a minute without demand, want them dropped")
	}
}
