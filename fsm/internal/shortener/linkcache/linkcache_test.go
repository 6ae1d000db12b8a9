package linkcache

import (
	"fmt"
	"hash/maphash"
	"math/rand/v2"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// sameShard returns keys of the same shard, which compete for space.
func sameShard(c *Cache, n int) (keys []string) {
	for i := 0; len(keys) < n; i++ {
		key := fmt.Sprint("k", i)
		if s, _ := c.shardOf(maphash.String(seed, key)); s == &c.shards[0] {
			keys = append(keys, key)
		}
	}
	return keys
}

// Readers and the applying goroutine take their steps in any order. A hit always matches
// the store at that moment.
func TestCacheHoldsWhatTheStoreHolds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		type reader struct { // a reader that missed a row in the cache
			key     string
			version uint64
			row     []byte
		}
		c := &Cache{}
		keys := sameShard(c, 8)
		stored := map[string][]byte{}
		var changes map[string][]byte // forgotten, but not committed to the store yet
		var committed bool
		var missed, loaded []reader
		row := func() []byte {
			row, err := proto.Marshal(&pb.Link{CreatedAt: rapid.Int64().Draw(t, "what")})
			check.NoError(t, err)
			return row
		}
		drawKey := rapid.SampledFrom(keys)
		look := func(key string) (ok bool, version uint64) {
			got := &pb.Link{}
			ok, version, err := c.Get(key, got)
			check.NoError(t, err)
			want := &pb.Link{}
			check.NoError(t, proto.Unmarshal(stored[key], want))
			if ok && (stored[key] == nil || !proto.Equal(got, want)) {
				t.Fatalf("%s is from %d in the cache, but from %d in the store (exists: %v)", key, got.CreatedAt, want.CreatedAt, stored[key] != nil)
			}
			return ok, version
		}
		take := func(from *[]reader) reader {
			i := rapid.IntRange(0, len(*from)-1).Draw(t, "reader")
			r := (*from)[i]
			*from = append((*from)[:i], (*from)[i+1:]...)
			return r
		}
		t.Repeat(map[string]func(*rapid.T){
			"reader asks": func(t *rapid.T) {
				key := drawKey.Draw(t, "key")
				if ok, version := look(key); !ok {
					missed = append(missed, reader{key: key, version: version})
				}
			},
			"reader loads": func(t *rapid.T) {
				if len(missed) == 0 {
					t.Skip("no reader has missed a row")
				}
				r := take(&missed)
				if r.row = stored[r.key]; r.row != nil {
					loaded = append(loaded, r)
				}
			},
			"reader fills": func(t *rapid.T) {
				if len(loaded) == 0 {
					t.Skip("no reader has loaded a row")
				}
				r := take(&loaded)
				c.Put([]byte(r.key), r.row, r.version)
			},
			"create": func(t *rapid.T) {
				if key := drawKey.Draw(t, "key"); stored[key] == nil {
					stored[key] = row()
				}
			},
			"change": func(t *rapid.T) {
				key := drawKey.Draw(t, "key")
				if committed || stored[key] == nil {
					t.Skip("no change is possible")
				}
				c.Forget(key)
				if changes == nil {
					changes = map[string][]byte{}
				}
				changes[key] = row()
			},
			"change all": func(t *rapid.T) {
				if committed || len(stored) == 0 {
					t.Skip("no change is possible")
				}
				c.ForgetAll()
				changes = map[string][]byte{}
				for key := range stored {
					changes[key] = row()
				}
			},
			"commit": func(t *rapid.T) {
				if changes == nil || committed {
					t.Skip("nothing to commit")
				}
				for key, row := range changes {
					stored[key] = row
				}
				committed = true
			},
			"settle": func(t *rapid.T) {
				c.Settle()
				changes, committed = nil, false // if not committed, the entry has failed
			},
			"": func(*rapid.T) {
				for _, key := range keys {
					look(key)
				}
			},
		})
	})
}

// rowOf returns the row of a link with a URL of this length.
func rowOf(t *testing.T, length int, createdAt int64) []byte {
	row, err := proto.Marshal(&pb.Link{Url: strings.Repeat("u", length), CreatedAt: createdAt})
	check.NoError(t, err)
	return row
}

func has(c *Cache, key string) bool {
	ok, _, err := c.Get(key, &pb.Link{})
	return ok && err == nil
}

// Many rows compete for space. A hit always returns the latest row, and the cache stays within its limit.
func TestCacheUnderPressure(t *testing.T) {
	const limit = 8 * chunkSize
	c := &Cache{}
	c.SetLimit(limit * shardCount)
	keys := sameShard(c, 300)
	stored := map[string]int64{}
	random := rand.New(rand.NewPCG(1, 2))
	for i := range int64(20_000) {
		key, got := keys[random.IntN(len(keys))], &pb.Link{}
		if random.IntN(10) == 0 {
			c.Forget(key)
			c.Settle()
			stored[key] = i
		}
		ok, version, err := c.Get(key, got)
		if err != nil || ok && got.CreatedAt != stored[key] {
			t.Fatalf("step %d: %s has the row from %d, want that from %d: %v", i, key, got.CreatedAt, stored[key], err)
		}
		if !ok {
			c.Put([]byte(key), rowOf(t, random.IntN(maxRow+100)>>random.IntN(8), stored[key]), version)
		}
	}
	s, used := &c.shards[0], 0
	for id := range s.at {
		used += s.find(id).size()
	}
	if stats := c.Stats(); stats.Hits < 2000 || stats.Bytes > limit || s.used != int64(used) {
		t.Errorf("%+v; %d bytes are counted as used, want %d", stats, s.used, used)
	}
}

// A row that is read regularly stays in the cache, no matter how many others are added.
func TestCacheKeepsWhatIsAskedFor(t *testing.T) {
	c := &Cache{}
	c.SetLimit(4 * chunkSize * shardCount)
	keys, row := sameShard(c, 1000), rowOf(t, 1000, 1)
	for i, key := range keys {
		c.Put([]byte(key), row, 0)
		if !has(c, keys[0]) || i == 1 && !has(c, keys[1]) {
			t.Fatalf("dropped after %d others", i)
		}
	}
	if has(c, keys[1]) || !has(c, keys[len(keys)-1]) {
		t.Error("a row that was read only once has not made room for the newest one")
	}
}

// A link with a visit limit changes at every visit. That neither fills the cache nor evicts other links.
func TestChangesTakeNoMemory(t *testing.T) {
	c := &Cache{}
	c.SetLimit(1 << 30)
	keys, row := sameShard(c, 100), rowOf(t, 1000, 1)
	for _, key := range keys {
		c.Put([]byte(key), row, 0)
	}
	before := c.Stats().Bytes
	for range 10_000 {
		c.Forget(keys[0])
		c.Settle()
		c.Put([]byte(keys[0]), row, c.version.Load())
	}
	if after := c.Stats().Bytes; after > 2*before+chunkSize {
		t.Errorf("the cache has grown from %d to %d bytes, want at most %d",
			before, after, 2*before+chunkSize)
	}
	for _, key := range keys[1:] {
		if !has(c, key) {
			t.Fatalf("%s was evicted", key)
		}
	}
}

// Two keys with the same hash are not confused.
func TestCacheTellsKeysApart(t *testing.T) {
	c := &Cache{}
	s, id := c.shardOf(maphash.String(seed, "ab"))
	s.put(id, []byte("abc"), nil, defaultLimit)
	if has(c, "ab") {
		t.Error("ab has the row of abc")
	}
	if !c.Put([]byte("ab"), nil, 0) || !has(c, "ab") || s.used != entryHeader+2 {
		t.Errorf("ab has not replaced abc: %d bytes are used", s.used)
	}
}

func TestCacheCountsLookups(t *testing.T) {
	c := &Cache{}
	for range 3 {
		if !has(c, "k") {
			c.Put([]byte("k"), nil, 0)
		}
	}
	if stats := c.Stats(); stats.Hits != 2 || stats.Misses != 1 {
		t.Errorf("got %+v, want Hits = 2 and Misses = 1", stats)
	}
}
