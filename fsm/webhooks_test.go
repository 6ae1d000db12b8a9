package fsm

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/store"
	"github.com/kgs-cluster/kgs/test/support/check"
)

const allEvents = math.MaxUint32

func addWebhook(id string, types uint32) *pb.Command {
	return cmd(&pb.PutWebhook{
		Id:     id,
		Create: true,
		Url:    new("https://receiver.example/"),
		Types:  &types,
		Secret: []byte("first"),
	})
}

func visitedOnce(key string) *pb.Command {
	return cmd(&pb.AddVisits{Links: []*pb.LinkVisits{{Key: key, Visits: &pb.Visits{Visits: 1}}}})
}

// hook returns the published row of a webhook, or nil.
func (d *driver) hook(id string) *pb.Webhook {
	hooks, _ := d.m.Webhooks()
	for _, h := range hooks {
		if h.Id == id {
			return h
		}
	}
	return nil
}

func (d *driver) backlog(id string) []*pb.WebhookEvent {
	return check.Must(d.m.WebhookEvents(d.hook(id), MaxWebhookBacklog, math.MaxInt))
}

// wantBacklog compares only the last digits of the sequence numbers, which start at a time.
func (d *driver) wantBacklog(id, want string) {
	d.t.Helper()
	var got []string
	for _, e := range d.backlog(id) {
		got = append(got, strings.TrimSpace(fmt.Sprint(e.Sequence%1000, " ", e.Type, " ", e.Key)))
	}
	check.Equal(d.t, strings.Join(got, ", "), want)
}

// sweepOf returns the next SweepWebhook.
func (d *driver) sweepOf(id string) *pb.Command {
	op := &pb.SweepWebhook{Id: id}
	if periods := d.hook(id).GetPeriods(); len(periods) > 0 {
		op.Period = periods[0].Number
	}
	return cmd(op)
}

func TestWebhookQueues(t *testing.T) {
	d := newDriver(t)
	d.apply(alias("before"), visitedOnce("before"))
	check.Equal(t, d.count(store.Webhooks), 0)
	d.apply(addWebhook("all", allEvents), addWebhook("deletions", 1<<pb.WebhookEvent_LINK_DELETED), addWebhook("other", allEvents),
		cmd(&pb.PutDomain{Name: "b.example", Create: true}), cmd(&pb.PutWebhook{Id: "other", Domain: new("b.example")}))
	d.apply(alias("a"), alias("a"), cmd(&pb.UpdateLink{Key: "a", Title: new("t")}), cmd(&pb.DeleteLink{Key: "a"}),
		cmd(&pb.CreateLink{Alias: "a", Domain: "b.example", Link: &pb.Link{Url: "https://c.example/"}}))
	d.reopen()
	d.wantBacklog("all", "1 LINK_CREATED a, 2 LINK_CHANGED a, 3 LINK_DELETED a, 4 LINK_CREATED ~b.example/a")
	d.wantBacklog("other", "1 LINK_CREATED ~b.example/a")
	check.Equal(t, string(d.backlog("other")[0].Link), string(d.backlog("all")[3].Link))

	stale, failed := d.hook("all"), cmd(&pb.RecordDelivery{Id: "all", Revision: 1, Error: "down"})
	d.apply(failed, failed)
	check.Equal(t, d.hook("all").Failures, uint32(1))
	d.apply(cmd(&pb.PutWebhook{Id: "all"}), failed) // the failure belongs to the old settings
	check.Equal(t, d.hook("all").Failures, uint32(0))
	d.apply(cmd(&pb.RecordDelivery{Id: "all", Head: 3}), cmd(&pb.RecordDelivery{Id: "all", Head: 2}))
	d.wantBacklog("all", "4 LINK_CREATED ~b.example/a")
	d.wantBacklog("deletions", "1 LINK_DELETED a")
	check.Equal(t, len(check.Must(d.m.WebhookEvents(stale, 10, math.MaxInt))), 0)

	d.refused(pb.Code_INVALID, cmd(&pb.RecordDelivery{Id: "all", Head: 5}))
	d.refused(pb.Code_INVALID, cmd(&pb.PutWebhook{Id: "all", Interval: new(int64(0))}))
	d.refused(pb.Code_INVALID, addWebhook("all", 0))
	d.refused(pb.Code_WEBHOOK_NOT_FOUND, cmd(&pb.PutWebhook{Id: "none"}))
	for i := 3; i < MaxWebhooks; i++ {
		d.ok(addWebhook(fmt.Sprint(i), 0))
	}
	d.refused(pb.Code_TOO_MANY_WEBHOOKS, addWebhook("more", 0))
}

func TestWebhookVisits(t *testing.T) {
	d := newDriver(t)
	d.ok(addWebhook("w", 1<<pb.WebhookEvent_VISITS))
	commands := []*pb.Command{visitedOnce("unknown")}
	for i := range linksPerEvent + 1 {
		key := fmt.Sprint("k", i)
		commands = append(commands, alias(key), visitedOnce(key), visitedOnce(key))
	}
	d.apply(commands...)
	d.apply(d.sweepOf("w"), visitedOnce("k0")) // too late for the first period
	for range 2 * maxPeriods {
		d.now += minute
		d.ok(visitedOnce("k0"))
	}
	for range maxPeriods {
		d.ok(d.sweepOf("w"))
	}
	events, sum := d.backlog("w"), uint64(0)
	for _, e := range events {
		for _, v := range e.Visits {
			sum += v.Visits
		}
	}
	check.Equal(t, int(sum), 2*(linksPerEvent+1)+1+2*maxPeriods)
	check.Equal(t, len(events[0].Visits), linksPerEvent)
	check.Equal(t, events[0].To-events[0].From, minute)
	check.Equal(t, d.count(store.Webhooks), 1+len(events))
}

func TestWebhooksInRestoresAndRecoveries(t *testing.T) {
	d := newDriver(t)
	d.apply(addWebhook("w", allEvents), alias("a"), alias("b"))
	file := d.backup()
	d.restored(file, 0)
	complete := d.stageJob(file, 0)
	d.prepare()
	d.apply(alias("c"), cmd(&pb.RecordDelivery{Id: "w", Head: 1}))
	d.ok(complete)
	check.Equal(t, d.hook("w").Pause, pb.Webhook_RUNNING)
	d.now += minute
	d.ok(cmd(&pb.RecoverCluster{Node: &pb.Node{Id: "n1"}}))
	d.wantBacklog("w", "2 LINK_CREATED b, 3 RESTORED, 4 LINK_CREATED c, 5 RESTORED, 1 RECOVERED")
	check.Equal(t, d.hook("w").Sequence, uint64(d.now)*1000+1)
	check.Equal(t, d.hook("w").Pause, pb.Webhook_BY_RECOVERY)

	staging := elsewhere(t)
	staging.restored(file, 1)
	check.Equal(t, staging.count(store.Webhooks), 0)
}

// A receiver skips what is not above the last sequence number that it has seen, even in a history that is lost.
func TestWebhookSequenceExceedsLostHistories(t *testing.T) {
	recovery := cmd(&pb.RecoverCluster{Node: &pb.Node{Id: "n1"}})
	for name, goOn := range map[string]func(survivor *driver, file []byte){
		"another recovery": func(d *driver, _ []byte) { d.ok(recovery) },
		"a later backup":   func(d *driver, file []byte) { d.restored(file, 1) },
	} {
		lost, survivor := newDriver(t), newDriver(t)
		lost.ok(addWebhook("w", allEvents))
		survivor.ok(addWebhook("w", allEvents))
		lost.now += minute
		lost.ok(recovery)
		lost.apply(alias("a"), alias("b"))
		survivor.now += 2 * minute
		goOn(survivor, lost.backup())
		if notice, seen := survivor.backlog("w")[0], lost.hook("w").Sequence; notice.Sequence <= seen {
			t.Errorf("%s: %v after sequence %d", name, notice, seen)
		}
	}
}

// After the loss of all nodes, the admin creates the webhook again, for the same receiver.
func TestWebhookSequenceExceedsThatOfALostCluster(t *testing.T) {
	lost, next := newDriver(t), newDriver(t)
	lost.ok(addWebhook("old", allEvents))
	lost.apply(alias("a"), alias("b"))

	next.now = lost.now + minute
	next.ok(addWebhook("new", allEvents))
	next.apply(alias("c"))
	if first, seen := next.backlog("new")[0], lost.hook("old").Sequence; first.Sequence <= seen {
		t.Errorf("%v after sequence %d", first, seen)
	}
}

// An operator may recover several times within minutes, and then start again from the first copy.
func TestWebhookSequenceExceedsRepeatedRecoveries(t *testing.T) {
	recovery := cmd(&pb.RecoverCluster{Node: &pb.Node{Id: "n1"}})
	lost, survivor := newDriver(t), newDriver(t)
	lost.ok(addWebhook("w", allEvents))
	survivor.ok(addWebhook("w", allEvents))
	for range 2 {
		lost.now += minute
		lost.ok(recovery)
	}
	survivor.now = lost.now + minute
	survivor.ok(recovery)
	if notice, seen := survivor.backlog("w")[0], lost.hook("w").Sequence; notice.Sequence <= seen {
		t.Errorf("%v after sequence %d", notice, seen)
	}
}

// The domain may be deleted after the front end has checked it.
func TestWebhookNeedsItsDomain(t *testing.T) {
	d := newDriver(t)
	create := addWebhook("w", allEvents)
	create.GetPutWebhook().Domain = new("b.example")
	d.refused(pb.Code_DOMAIN_NOT_FOUND, create)
	d.ok(addWebhook("w", allEvents))
	d.refused(pb.Code_DOMAIN_NOT_FOUND, cmd(&pb.PutWebhook{Id: "w", Domain: new("b.example")}))
	d.ok(cmd(&pb.PutWebhook{Id: "w", Domain: new(DefaultDomain)}))
}

func TestSetClockCorrectsWebhooks(t *testing.T) {
	d := newDriver(t)
	now := d.now
	d.now += 365 * 24 * 60 * minute
	d.apply(addWebhook("w", allEvents), alias("a"), alias("b"), alias("c"), cmd(&pb.RecordDelivery{Id: "w", Head: 1}),
		cmd(&pb.RecordDelivery{
			Id:       "w",
			Revision: 1,
			Error:    "down",
		}), cmd(&pb.PutWebhook{
			Id:      "w",
			Secret:  []byte("second"),
			Overlap: minute,
		}))
	d.now = now
	d.ok(setClock(now, ""))
	d.reopen()
	if h := d.hook("w"); max(h.CreatedAt, h.Oldest, h.DeliveredAt, h.ErrorAt) != now ||
		h.OldSecretUntil != now+MaxWebhookOverlap.Milliseconds() {
		t.Errorf("at %d: %v", now, h)
	}
	d.ok(cmd(&pb.RecordDelivery{Id: "w", Head: 2}))
	check.Equal(t, d.hook("w").Oldest, now)
	check.Equal(t, d.ok(setClock(now, "")).Count, uint64(0))
}

func TestWebhookSecrets(t *testing.T) {
	d := newDriver(t)
	rotate := cmd(&pb.PutWebhook{Id: "w", Secret: []byte("second"), Overlap: minute})
	d.apply(addWebhook("w", 0), rotate, rotate)
	check.Equal(t, string(d.hook("w").OldSecret), "first")
	if row := d.ok(cmd(&pb.PutWebhook{Id: "w"})).Webhook; row.Secret != nil || row.OldSecret != nil {
		t.Fatalf("got %v, want no Secret and no OldSecret", row)
	}
	d.ok(cmd(&pb.PutWebhook{Id: "w", Secret: []byte("third")}))
	check.Equal(t, d.hook("w").OldSecretUntil, int64(0))
}

func setHeader(id, value string) *pb.Command {
	return cmd(&pb.PutWebhook{Id: id, Headers: &pb.WebhookHeaders{List: []*pb.WebhookHeader{{Name: "Authorization", Value: value}}}})
}

func TestWebhookHeaders(t *testing.T) {
	d := newDriver(t)
	d.apply(addWebhook("w", 0), setHeader("w", "first"), setHeader("w", "second"))
	shown := d.ok(cmd(&pb.PutWebhook{Id: "w"})).Webhook.Headers
	check.Equal(t, fmt.Sprint(len(shown), shown[0].Name, shown[0].Value), "1Authorization")
	d.reopen()
	check.Equal(t, d.hook("w").Headers[0].Value, "second")
	d.ok(cmd(&pb.PutWebhook{Id: "w", Headers: &pb.WebhookHeaders{}}))
	check.Equal(t, len(d.hook("w").Headers), 0)
}

func TestOversizedEventCountsOnce(t *testing.T) {
	d := newDriver(t)
	dropped := cmd(&pb.RecordDelivery{Id: "w", Head: 1, Dropped: true})
	d.apply(addWebhook("w", allEvents), alias("a"), alias("b"), dropped, dropped)
	check.Equal(t, d.hook("w").Dropped, uint64(1))
	d.wantBacklog("w", "2 LINK_CREATED b")
}

// randomWebhookCommand returns a command that may affect the webhooks 0 to 2.
func (d *driver) randomWebhookCommand(random *rand.Rand) *pb.Command {
	id, key := fmt.Sprint(random.IntN(3)), fmt.Sprint("k", d.index/4+random.Uint64N(4))
	h := d.hook(id)
	choices := []*pb.Command{
		addWebhook(id, random.Uint32()|random.Uint32()), d.sweepOf(id),
		cmd(&pb.RecordDelivery{Id: id, Head: h.GetHead() + random.Uint64N(3)}),
		cmd(&pb.RecordDelivery{Id: id, Revision: h.GetRevision(), Failures: h.GetFailures(), Error: "down"}),
		alias(key), visitedOnce(key), cmd(&pb.UpdateLink{Key: key, Title: &id}),
	}
	if random.IntN(8) == 0 {
		choices = []*pb.Command{cmd(&pb.DeleteWebhook{Id: id}), cmd(&pb.DeleteLink{Key: key}), cmd(&pb.PutWebhook{Id: id, Discard: true}),
			cmd(&pb.PutWebhook{Id: id, Interval: new(random.Int64N(3) * minute)}), setHeader(id, key)}
	}
	return choices[random.IntN(len(choices))]
}

// Replicas agree on random logs, the counters match the queues, and deleted webhooks leave no rows.
func TestWebhookReplicasAreEqual(t *testing.T) {
	for seed := range uint64(4) {
		d, h, random := newDriver(t), &history{}, rand.New(rand.NewPCG(seed, 1))
		complete := d.stageJob(d.backup(), 0)
		start := d.stream()
		for i := range 150 {
			d.now += random.Int64N(minute / 4)
			commands := []*pb.Command{d.randomWebhookCommand(random), d.randomWebhookCommand(random), d.randomWebhookCommand(random)}
			if i == 60 {
				commands = []*pb.Command{complete}
			}
			h.entries = append(h.entries, d.entry(commands...))
			h.results = append(h.results, check.Must(d.m.Apply(h.entries[i:]))[0])
			h.applied, h.digests = append(h.applied, d.m.db.Applied()), append(h.digests, d.digest())
		}
		check.Equal(t, h.results[60][0].Code, pb.Code_OK)
		r := &replica{driver: newDriver(t), h: h}
		check.NoError(t, r.m.Restore(bytes.NewReader(start)))
		for r.next < len(h.entries) {
			r.take(1+random.IntN(10), 0)
			switch random.IntN(12) {
			case 0:
				r.move()
			case 1:
				r.crash(50, seed)
			}
		}
		hooks, _ := d.m.Webhooks()
		for _, hook := range hooks {
			size := 0
			for _, e := range d.backlog(hook.Id) {
				size += proto.Size(e)
			}
			check.Equal(t, uint64(size), hook.Bytes)
			for d.do(cmd(&pb.DeleteWebhook{Id: hook.Id})); d.hook(hook.Id) != nil; {
				d.ok(d.sweepOf(hook.Id))
			}
		}
		check.Equal(t, d.count(store.Webhooks), 0)
	}
}

func TestAUniqueWebhookSharesNeitherURLNorName(t *testing.T) {
	unique := func(id, url, name string) *pb.Command {
		c := addWebhook(id, allEvents)
		op := c.GetPutWebhook()
		op.Url, op.Name, op.Unique = &url, &name, true
		return c
	}

	d := newDriver(t)
	d.ok(unique("a", "https://a.example/", "crm"))
	d.refused(pb.Code_WEBHOOK_EXISTS, unique("b", "https://a.example/", ""))
	d.refused(pb.Code_WEBHOOK_EXISTS, unique("b", "https://b.example/", "crm"))
	d.ok(unique("b", "https://b.example/", ""))
	d.ok(unique("c", "https://c.example/", ""))

	d.ok(cmd(&pb.DeleteWebhook{Id: "a"}))
	d.ok(unique("d", "https://a.example/", "crm"))
}
