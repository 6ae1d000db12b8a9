package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/kgs-cluster/kgs/test/plaintext"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// freeHooks never restrict an erasure.
func freeHooks() EraseHooks {
	return EraseHooks{
		Room:     func(int64) error { return nil },
		Turn:     func(context.Context) (func(), error) { return func() {}, nil },
		Progress: func(float64) {},
		Waiting:  func() {},
	}
}

var secretPattern = regexp.MustCompile(`<secret \d+>`)

// secrets writes rows whose keys and values each contain a unique text, and knows which texts are dead.
type secrets struct {
	t      *testing.T
	db     *DB
	random *rand.Rand
	keys   []string
	values map[string]string // by key
	dead   map[string]bool
}

func newSecrets(t *testing.T, db *DB, seed uint64) *secrets {
	return &secrets{t: t, db: db, random: rand.New(rand.NewPCG(seed, 0)), values: map[string]string{}, dead: map[string]bool{}}
}

func (s *secrets) next() string {
	return fmt.Sprintf("<secret %d>", s.random.Uint64())
}

// write commits some insertions, overwrites and deletions.
func (s *secrets) write(count int) {
	commit(s.t, s.db, s.db.Applied().Index+1, func(b *Batch) {
		for range count {
			if len(s.keys) == 0 || s.random.IntN(2) == 0 {
				s.keys = append(s.keys, s.next())
				s.put(b, s.keys[len(s.keys)-1])
				continue
			}

			at := s.random.IntN(len(s.keys))
			key := s.keys[at]
			s.dead[s.values[key]] = true
			if s.random.IntN(2) == 0 {
				s.put(b, key)
				continue
			}
			b.Delete(LinkTags, []byte(key))
			s.dead[key] = true
			s.keys = append(s.keys[:at], s.keys[at+1:]...)
		}
	})
}

func (s *secrets) put(b *Batch, key string) {
	s.values[key] = s.next()
	b.Put(LinkTags, []byte(key), []byte(s.values[key]))
}

// leftovers returns the files that hold dead texts, with one example each.
func (s *secrets) leftovers() map[string]string {
	found := map[string]string{}
	for path, content := range check.Must(plaintext.Read(s.db.opts.FS, s.db.opts.Dir)) {
		for _, text := range secretPattern.FindAll(content, -1) {
			if s.dead[string(text)] {
				found[path] = string(text)
			}
		}
	}
	return found
}

func TestEraseLeavesNoDeadRow(t *testing.T) {
	for seed := range orShort[uint64](30, 5) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			fs := vfs.NewMem()
			s := newSecrets(t, openFS(t, fs), seed)
			defer func() { check.NoError(t, s.db.Close()) }()

			for range 2 {
				// A View that is open during a compaction leaves dead rows in the bottom level.
				var views []*View
				for range 1 + s.random.IntN(12) {
					s.write(1 + s.random.IntN(100))
					switch s.random.IntN(5) {
					case 0:
						views = append(views, check.Must(s.db.View()))
					case 1:
						compact(t, s.db)
					case 2:
						check.NoError(t, s.db.Flush())
					}
				}
				for _, view := range views {
					check.NoError(t, view.Close())
				}
				applied, digest := digestOf(t, s.db)

				check.NoError(t, s.db.Erase(t.Context(), freeHooks()))
				check.DeepEqual(t, s.leftovers(), map[string]string{})

				check.NoError(t, s.db.Close())
				s.db = openFS(t, fs)
				appliedAfter, digestAfter := digestOf(t, s.db)
				check.Equal(t, appliedAfter, applied)
				check.Equal(t, digestAfter, digest)
			}
		})
	}
}

// Pebble never rewrites such a file by itself: no later write overlaps it, and it has no deletions.
func TestEraseRewritesAQuietFileOfTheBottomLevel(t *testing.T) {
	db := openFS(t, vfs.NewMem())
	defer db.Close()
	holders := func() []string { return check.Must(plaintext.Read(db.opts.FS, "data")).Holding("secret") }

	commit(t, db, 1, func(b *Batch) { b.Put(Links, []byte("key"), []byte("secret")) })
	view := check.Must(db.View())
	commit(t, db, 2, func(b *Batch) { b.Put(Links, []byte("key"), []byte("public")) })
	compact(t, db)
	check.NoError(t, view.Close())
	compact(t, db)
	check.Equal(t, len(holders()), 1)

	check.NoError(t, db.Erase(t.Context(), freeHooks()))
	check.DeepEqual(t, holders(), nil)
}

// The state has files in three levels, so that the marker must pass through a level between the top and the bottom.
func TestEraseOfALargeStateTakesSmallSteps(t *testing.T) {
	if testing.Short() {
		t.Skip("its point is its size")
	}
	options := smallOptions(vfs.NewMem())
	options.baseBytes = 64 << 10
	options.targetBytes = 8 << 10
	s := newSecrets(t, check.Must(Open(options)), 1)
	defer s.db.Close()

	s.write(100)
	view := check.Must(s.db.View())
	for range 60 {
		s.write(1000)
	}
	compact(t, s.db)
	check.NoError(t, view.Close())
	s.write(1000)

	var steps []int64
	hooks := freeHooks()
	hooks.Room = func(bytes int64) error {
		steps = append(steps, bytes)
		return nil
	}
	check.NoError(t, s.db.Erase(t.Context(), hooks))

	check.DeepEqual(t, s.leftovers(), map[string]string{})
	check.Greater(t, len(steps), 3)
	check.Less(t, slices.Max(steps), check.Must(s.db.TableBytes(LinkTags))/2)
}

func TestEraseWaitsForWhatHoldsOldRows(t *testing.T) {
	holders := map[string]func(*DB) io.Closer{
		"a View":       func(db *DB) io.Closer { return check.Must(db.View()) },
		"a Reader":     func(db *DB) io.Closer { return check.Must(db.Reader()) },
		"a Checkpoint": func(db *DB) io.Closer { return check.Must(db.Checkpoint()) },
		"a scan": func(db *DB) io.Closer {
			return check.Must(newIterator(db.current.Load().pdb, &everyRow))
		},
	}
	for name, hold := range holders {
		t.Run(name, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				s := newSecrets(t, openFS(t, vfs.NewMem()), 1)
				defer s.db.Close()
				s.write(200)
				check.NoError(t, s.db.Flush())
				holder := hold(s.db)
				s.write(200)

				hasWaited := false
				hooks := freeHooks()
				hooks.Waiting = func() { hasWaited = true }
				limited, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				check.ErrorIs(t, s.db.Erase(limited, hooks), context.DeadlineExceeded)
				check.True(t, hasWaited, "Erase has reported that it waits")

				time.AfterFunc(time.Minute, func() { holder.Close() })
				check.NoError(t, s.db.Erase(t.Context(), freeHooks()))
				check.DeepEqual(t, s.leftovers(), map[string]string{})
			})
		})
	}
}

func TestEraseStopsWithoutRoom(t *testing.T) {
	s := newSecrets(t, openFS(t, vfs.NewMem()), 1)
	defer s.db.Close()
	s.write(200)

	full := errors.New("no room")
	hooks := freeHooks()
	hooks.Room = func(int64) error { return full }
	check.ErrorIs(t, s.db.Erase(t.Context(), hooks), full)

	s.write(200)
	check.NoError(t, s.db.Erase(t.Context(), freeHooks()))
	check.DeepEqual(t, s.leftovers(), map[string]string{})
}

func TestEraseEndsWhenTheStateIsReplaced(t *testing.T) {
	db := openFS(t, vfs.NewMem())
	defer db.Close()
	fill(t, db, 1, 100)
	stream := streamOf(t, db)

	hooks := freeHooks()
	hooks.Turn = func(context.Context) (func(), error) {
		_, err := db.Restore(bytes.NewReader(stream))
		return func() {}, err
	}
	check.ErrorIs(t, db.Erase(t.Context(), hooks), ErrReplaced)
}

func TestAPowerLossDuringEraseLosesNothing(t *testing.T) {
	disk := vfs.NewCrashableMem()
	var mu sync.Mutex
	var crashes []*vfs.MemFS
	var isErasing atomic.Bool
	db := openFS(t, errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if isErasing.Load() && op.Kind.ReadOrWrite() == errorfs.OpIsWrite && op.Kind != errorfs.OpFileWrite {
			mu.Lock()
			defer mu.Unlock()
			random := rand.New(rand.NewPCG(uint64(len(crashes)), 0))
			crashes = append(crashes, disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50, RNG: random}))
		}
		return nil
	})))
	fill(t, db, 1, 200)
	check.NoError(t, db.Flush())
	_, want := digestOf(t, db)

	isErasing.Store(true)
	check.NoError(t, db.Erase(t.Context(), freeHooks()))
	isErasing.Store(false)
	check.NoError(t, db.Close())

	check.Greater(t, len(crashes), 20)
	for _, crashed := range crashes {
		db := openFS(t, crashed)
		check.NoError(t, db.Erase(t.Context(), freeHooks()))
		_, got := digestOf(t, db)
		check.Equal(t, got, want)
		check.NoError(t, db.Close())
	}
}
