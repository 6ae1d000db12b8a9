package fsm

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// After a restore the cache must not return rows of the replaced state. It fills again after each change.
func TestLinkCacheAfterARestore(t *testing.T) {
	d := newDriver(t)
	d.ok(alias("link"))
	read := func(want string) {
		t.Helper()
		for range 2 {
			link, err := d.m.Link("link")
			check.NoError(t, err)
			check.Equal(t, link.Title, want)
		}
		if ok, _, err := d.m.cache.Get("link", &pb.Link{}); !ok || err != nil {
			t.Errorf("the link after it was read: cached = %t, %v; want true and no error", ok, err)
		}
	}
	read("")
	before := d.stream()
	title := "new"
	d.ok(cmd(&pb.UpdateLink{Key: "link", Title: &title}))
	read("new")
	check.NoError(t, d.m.Restore(strings.NewReader(string(before))))
	read("")
}

// Readers run concurrently with the applying goroutine. No reader sees a link that is older than what any
// reader has seen before, or than what has been applied.
func TestLinkNeverGoesBack(t *testing.T) {
	d := newDriver(t)
	d.ok(alias("link"))
	var seen atomic.Int64 // the newest update that any reader has seen
	raise := func(to int64) {
		for was := seen.Load(); was < to && !seen.CompareAndSwap(was, to); was = seen.Load() {
		}
	}
	var done atomic.Bool
	var readers sync.WaitGroup
	for range 3 {
		readers.Go(func() {
			for !done.Load() {
				least := seen.Load()
				link, err := d.m.Link("link")
				var n int64
				switch {
				case errors.Is(err, ErrLinkDeleted):
					n = 1 << 40
				case err != nil:
					t.Error(err)
					return
				default:
					fmt.Sscanf(link.Title, "%d", &n)
				}
				if n < least {
					t.Errorf("update %d after update %d was seen", n, least)
					return
				}
				raise(n)
			}
		})
	}
	updates := int64(3000)
	if testing.Short() {
		updates = 150
	}
	for n := range updates {
		title := fmt.Sprint(n)
		d.ok(cmd(&pb.UpdateLink{Key: "link", Title: &title}))
		raise(n)
		if n == updates/3 || n == 2*updates/3 {
			check.NoError(t, d.m.Restore(strings.NewReader(string(d.stream()))))
		}
	}
	d.ok(deleteLink("link"))
	raise(1 << 40)
	done.Store(true)
	readers.Wait()
	if _, err := d.m.Link("link"); !errors.Is(err, ErrLinkDeleted) {
		t.Errorf("after the deletion: got %v, want ErrLinkDeleted", err)
	}
}

// BenchmarkLink measures a redirect without HTTP, with links that all fit into the cache
// and with links that do not.
func BenchmarkLink(b *testing.B) {
	for _, links := range []int{10_000, 2_000_000} {
		b.Run(fmt.Sprint("links=", links), func(b *testing.B) {
			d, id := benchDriver(b)
			keys := make([]string, links)
			for from := 0; from < links; from += 1000 {
				cmds := make([]*pb.Command, 1000)
				for i := range cmds {
					cmds[i] = d.generated(wide, id, uint64(from+i))
					keys[from+i] = cmds[i].GetCreateLink().Generated.Key
				}
				d.apply(cmds...)
			}
			check.NoError(b, d.m.db.Flush())
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if _, _, err := d.m.Find(keys[i*7919%links]); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// Reading ahead loads the links that nobody has followed yet, but no tombstones.
func TestLinkCacheReadsAhead(t *testing.T) {
	d := newDriver(t)
	const links = 40
	for i := range links {
		d.ok(alias(fmt.Sprint("link-", i)))
	}
	d.ok(cmd(&pb.DeleteLink{Key: fmt.Sprint("link-", links-1)}))
	for i := range links {
		if _, err := d.m.Link(fmt.Sprint("link-", i)); errors.Is(err, ErrLinkDeleted) != (i == links-1) {
			t.Errorf("link %d: %v", i, err)
		}
	}
	if hits, _ := d.m.LinkCacheLookups(); hits < links/2 || d.m.LinkCacheBytes() == 0 {
		t.Errorf("%d hits in %d bytes; want at least %v hits and some bytes",
			hits, d.m.LinkCacheBytes(), links/2)
	}
}
