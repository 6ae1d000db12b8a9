package visits

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/internal/fakenode"
)

// Visits around midnight, and after the clock was set back.
func TestVisitsOfSeveralDays(t *testing.T) {
	v := NewCounter(&fakenode.Node{}, nil)
	browser, bot := http.Header{"User-Agent": {firefox}}, http.Header{"User-Agent": {"curl/8.5.0"}}
	day := func(n int64, after time.Duration) time.Time { return time.Unix(n*24*60*60, 0).Add(after) }
	v.Count("abc", browser, "DE", day(20_000, 23*time.Hour))
	v.Count("abc", bot, "FR", day(20_000, 24*time.Hour-1))
	v.Count("abc", bot, "FR", day(20_001, 0))
	v.Count("abc", browser, "DE", day(20_000, 23*time.Hour))
	v.Count("abc", browser, "", day(20_001, time.Minute))
	want := &pb.Visits{Visits: 5, Bots: 2, Last: day(20_001, time.Minute).UnixMilli(), Days: []uint32{20_000, 20_001}, Counts: []uint64{3, 2},
		Hours: []uint32{480_023, 480_024}, HourCounts: []uint64{3, 2}, Countries: []uint32{uint32(fsm.CountryOf("DE"))}, CountryCounts: []uint64{2},
		Browsers: map[string]uint64{"Firefox": 3}, Systems: map[string]uint64{"Linux": 3}}
	if add := v.take(); len(add.Links) != 1 || add.Links[0].Key != "abc" || !proto.Equal(add.Links[0].Visits, want) {
		t.Errorf("got %v, want %v", add, want)
	}
}

func TestVisitsOfVeryManyLinks(t *testing.T) {
	node := &fakenode.Node{}
	v := NewCounter(node, prometheus.NewCounter(prometheus.CounterOpts{}))
	for i := range maxPendingLinks + 50_000 {
		v.Count(fmt.Sprint("key", i), http.Header{}, "", time.Now())
	}
	kept := 0
	for i := range v.shards {
		kept += len(v.shards[i].links)
	}
	var m dto.Metric
	if err := v.lost.Write(&m); err != nil {
		t.Fatal(err)
	}
	if lost := m.Counter.GetValue(); kept > maxPendingLinks || kept+int(lost) != maxPendingLinks+50_000 {
		t.Errorf("%d links wait, %v visits were lost", kept, lost)
	}
	some := v.take()
	if got := len(some.Links); got > linksPerEntry || got < linksPerEntry/2 {
		t.Errorf("%d links are in a command", got)
	}
	v.putBack(some)
	v.propose(context.Background())
	if got := len(node.Visited); got > linksPerSecond || got < linksPerSecond/2 {
		t.Errorf("%d links were brought at once", got)
	}
	v.Finish(context.Background())
	if got := len(node.Visited); got != kept {
		t.Errorf("%d of %d links were brought in the end", got, kept)
	}
}

// The first visit of a link since the last proposal, and further ones.
func BenchmarkCountVisit(b *testing.B) {
	now := time.Now()
	for name, header := range map[string]http.Header{
		"browser": {"User-Agent": {firefox}, "Referer": {"https://news.example/some/page"}},
		"bot":     {"User-Agent": {"curl/8.5.0"}},
	} {
		for _, links := range []int{1_000, maxPendingLinks / 2} {
			keys := make([]string, links)
			for i := range keys {
				keys[i] = fmt.Sprintf("%06d", i)
			}
			b.Run(fmt.Sprintf("%s/links=%d/first", name, links), func(b *testing.B) {
				b.ReportAllocs()
				var v *Counter
				for i := 0; b.Loop(); i++ {
					if i%links == 0 {
						v = NewCounter(&fakenode.Node{}, nil)
					}
					v.Count(keys[i%links], header, "", now)
				}
			})
			b.Run(fmt.Sprintf("%s/links=%d", name, links), func(b *testing.B) {
				v := NewCounter(&fakenode.Node{}, nil)
				for _, key := range keys {
					v.Count(key, header, "", now)
				}
				b.ReportAllocs()
				for i := 0; b.Loop(); i++ {
					v.Count(keys[i%links], header, "", now)
				}
			})
		}
	}
}
