package linkcache

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/kgs-cluster/kgs/fsm/pb"
)

// sameShard returns keys of the same shard, which compete for space.
func sameShard(c *Cache, n int) (keys []string) {
	for i := 0; len(keys) < n; i++ {
		key := fmt.Sprint("k", i)
		if s, _ := c.shardOf(key); s == &c.shards[0] {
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
			check(t, err)
			return row
		}
		drawKey := rapid.SampledFrom(keys)
		look := func(key string) (ok bool, version uint64) {
			got := &pb.Link{}
			ok, version, err := c.Get(key, got)
			check(t, err)
			want := &pb.Link{}
			check(t, proto.Unmarshal(stored[key], want))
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
				c.Put(r.key, r.row, r.version)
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

// Many rows compete for space. A hit always returns the latest row.
func TestCacheUnderPressure(t *testing.T) {
	c := &Cache{}
	keys := sameShard(c, 100)
	rows := map[string]*pb.Link{}
	random := rand.New(rand.NewPCG(1, 2))
	hits := 0
	for i := range 50_000 {
		key := keys[random.IntN(len(keys))]
		switch random.IntN(10) {
		case 0:
			c.Forget(key)
			c.Settle()
			delete(rows, key)
		case 1:
			link := &pb.Link{Url: strings.Repeat("u", random.IntN(maxRow)), CreatedAt: int64(i)}
			row, err := proto.Marshal(link)
			check(t, err)
			c.Put(key, row, c.version.Load())
			rows[key] = link
			if len(row) > maxRow { // put ignores such a row, and the previous one is outdated
				c.Forget(key)
				c.Settle()
			}
		default:
			got := &pb.Link{}
			ok, _, err := c.Get(key, got)
			if err != nil || ok && !proto.Equal(got, rows[key]) {
				t.Fatalf("step %d: %s has the row from %d, want that from %d: %v", i, key, got.CreatedAt, rows[key].GetCreatedAt(), err)
			}
			if ok {
				hits++
			}
		}
	}
	if hits == 0 {
		t.Error("there was no hit")
	}
}

// A row that is read regularly stays in the cache, no matter how many others are
// added. The memory is limited.
func TestCacheKeepsWhatIsAskedFor(t *testing.T) {
	c := &Cache{}
	keys := sameShard(c, 2)
	row, err := proto.Marshal(&pb.Link{Url: strings.Repeat("u", 1000)})
	check(t, err)
	c.Put(keys[0], row, 0)
	c.Put(keys[1], row, 0)
	for i := range 200_000 {
		c.Put(fmt.Sprint(i), row, 0)
		if ok, _, err := c.Get(keys[0], &pb.Link{}); !ok || err != nil {
			t.Fatalf("dropped after %d others: %v", i, err)
		}
	}
	if ok, _, _ := c.Get(keys[1], &pb.Link{}); ok {
		t.Error("a row that was not read again is still in the cache")
	}
	for i := range c.shards {
		for _, g := range []*generation{&c.shards[i].young, &c.shards[i].old} {
			if cap(g.rows) > 2*generationSize || len(g.at) > generationSize/1000 {
				t.Fatalf("shard %d: %d bytes, %d rows", i, cap(g.rows), len(g.at))
			}
		}
	}
}

// Two keys with the same hash are not confused.
func TestCacheTellsKeysApart(t *testing.T) {
	g := generation{at: map[uint64]uint32{}}
	g.put(1, "abc", []byte("row of abc"))
	g.put(1, "abd", []byte("row of abd"))
	g.put(2, "ab", []byte("cd"))
	for _, c := range []struct {
		hash     uint64
		key, row string
	}{{1, "abc", ""}, {1, "abd", "row of abd"}, {1, "ab", ""}, {2, "ab", "cd"}, {2, "abcd", ""}, {3, "abc", ""}} {
		if row, ok := g.find(c.hash, c.key); string(row) != c.row || ok != (c.row != "") {
			t.Errorf("%d %s: %q, %v", c.hash, c.key, row, ok)
		}
	}
}

func TestCacheCountsLookups(t *testing.T) {
	c := &Cache{}
	for range 3 {
		ok, version, err := c.Get("k", &pb.Link{})
		check(t, err)
		if !ok {
			c.Put("k", nil, version)
		}
	}
	if hits, misses := c.Lookups(); hits != 2 || misses != 1 {
		t.Errorf("%d hits, %d misses", hits, misses)
	}
}

func check(t interface{ Fatal(...any) }, err error) {
	if err != nil {
		t.Fatal(err)
	}
}
