package webhooks

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/fsm/internal/shortener/changelog"
	"github.com/kgs-cluster/kgs/fsm/internal/txn/txntest"
	"github.com/kgs-cluster/kgs/fsm/pb"
)

func anyDomain(string) *pb.Result { return nil }

func TestFullQueue(t *testing.T) {
	log := txntest.New(t)
	hooks := New(&log.Tx, anyDomain)
	create := func(keys ...string) {
		for _, key := range keys {
			hooks.QueueChange(changelog.Created, key, nil)
		}
	}
	deliver := func(head uint64) { hooks.RecordDelivery(&pb.RecordDelivery{Id: "w", Head: head}) }
	wantBacklog := func(want string) []*pb.WebhookEvent {
		t.Helper()
		events, err := Events(log.DB, hooks.all[0].Webhook, MaxBacklog, math.MaxInt)
		log.Check(err)
		var got []string
		for _, e := range events {
			got = append(got, strings.TrimSpace(fmt.Sprint(e.Sequence%1000, " ", e.Type, " ", e.Key)))
		}
		if got := strings.Join(got, ", "); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
		return events
	}

	log.Apply(func() {
		hooks.Put(&pb.PutWebhook{
			Id:     "w",
			Create: true,
			Url:    new("https://receiver.example/"),
			Types:  new(uint32(math.MaxUint32)),
			Secret: []byte("s"),
		})
		create("a", "b", "c")
	})
	hooks.all[0].Bytes += MaxBytes
	log.Apply(func() { create("lost1") })
	filledAt := log.Now
	log.Now += time.Minute.Milliseconds()
	hooks.all[0].Bytes -= MaxBytes / 20
	log.Apply(func() {
		deliver(1)
		create("lost2")
	})
	hooks.all[0].Bytes -= MaxBytes / 2
	log.Apply(func() {
		deliver(2)
		create("d")
	})
	if gap := wantBacklog("3 LINK_CREATED c, 4 GAP, 5 LINK_CREATED d")[1]; gap.Dropped != 2 ||
		gap.From != filledAt ||
		gap.To != log.Now {
		t.Fatalf("got %v; want Dropped = 2, From = %d and To = %d", gap, filledAt, log.Now)
	}
	log.Apply(func() {
		hooks.Put(&pb.PutWebhook{Id: "w", Discard: true})
		deliver(3)
	})
	wantBacklog("6 GAP")
}
