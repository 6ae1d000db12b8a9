package erasure

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// Each seed puts a unique marker into every field that P17 names, and mixes changes of links with backups, restores,
// joins, crashes and compactions. KGS_ERASURE_FROM and KGS_ERASURE_SEEDS choose other seeds.
func TestP17_NoFileKeepsOldText(t *testing.T) {
	from := check.Must(strconv.ParseUint(cmp.Or(os.Getenv("KGS_ERASURE_FROM"), "0"), 10, 64))
	seeds := check.Must(strconv.ParseUint(cmp.Or(os.Getenv("KGS_ERASURE_SEEDS"), "4"), 10, 64))
	if testing.Short() {
		seeds = 1
	}

	for seed := from; seed < from+seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) { newHistory(t, seed).run() })
		})
	}
}

var markerPattern = regexp.MustCompile(`mark[0-9a-f]{16}`)

// retention is how long the cluster of a history keeps expired links.
const retention = day

// history drives a cluster, and knows which markers it may still have.
type history struct {
	*site
	random *rand.Rand

	links    map[string]*pb.Link  // those that exist, by key
	replaced map[string]time.Time // when each marker was deleted or replaced
	answered map[string]time.Time // when it was last in an answer that is stored for retries
	retries  []retry
	backup   []byte
	backedUp map[string]*pb.Link
	staged   map[string]time.Time // when a restore has put this piece of a compressed backup into the log
	stopped  string               // the id of a node that is down, or ""
	nodes    int
}

// retry repeats a request that was first sent at a time.
type retry struct {
	sent   time.Time
	repeat func()
}

func newHistory(t *testing.T, seed uint64) *history {
	h := &history{
		random:   rand.New(rand.NewPCG(seed, 0)),
		links:    map[string]*pb.Link{},
		replaced: map[string]time.Time{},
		answered: map[string]time.Time{},
		staged:   map[string]time.Time{},
		nodes:    3,
	}
	h.site = newSite(t, h.nodes, nil)
	check.NoError(t, h.leader().SetRetention(harness.Patient(t), &pb.SetRetention{ExpiredKept: retention.Milliseconds()}, nil).Err)
	return h
}

func (h *history) run() {
	steps := []func(){
		h.create, h.create, h.edit, h.edit, h.delete, h.delete, h.visit, h.retry, h.flush,
		h.backUp, h.restore, h.join, h.crash, h.stopOrStart, h.compactAndJudge, h.wait, h.wait,
	}
	h.create()
	for range 40 {
		steps[h.random.IntN(len(steps))]()
	}

	h.delete()
	h.startStopped()
	h.passAndJudge(10 * day)
	for key, link := range h.links {
		h.CheckLinks(h.t, map[string]string{key: link.Url})
	}
}

func (h *history) marker() string { return fmt.Sprintf("mark%016x", h.random.Uint64()) }

func (h *history) anyNode() *cluster.Node {
	up := slices.Sorted(slices.Values(h.Up()))
	return h.Node(up[h.random.IntN(len(up))])
}

// someKeys returns about a third of the keys, in a seeded order, although the keys themselves are random.
func (h *history) someKeys() []string {
	keys := slices.SortedFunc(maps.Keys(h.links), func(a, b string) int { return cmp.Compare(h.links[a].Url, h.links[b].Url) })
	return slices.DeleteFunc(keys, func(string) bool { return h.random.IntN(3) > 0 })
}

func markersOf(link *pb.Link) []string {
	return markerPattern.FindAllString(string(check.Must(proto.Marshal(link))), -1)
}

// set records that a link has changed at a time. link is nil for a deletion.
func (h *history) set(key string, link *pb.Link, at time.Time) {
	for _, marker := range markersOf(h.links[key]) {
		h.replaced[marker] = at
	}
	for _, marker := range markersOf(link) {
		delete(h.replaced, marker)
	}

	h.links[key] = link
	if link == nil {
		delete(h.links, key)
	}
}

func (h *history) create() {
	for range 1 + h.random.IntN(10) {
		link := &pb.Link{
			Url:          "https://example.com/?to=" + h.marker(),
			Title:        h.marker(),
			Tags:         []string{"all", h.marker()},
			Rules:        []*pb.Rule{{Url: "https://example.com/" + h.marker(), Languages: []string{"de"}}},
			PasswordHash: h.marker(),
		}
		if h.random.IntN(4) == 0 {
			link.ExpiresAt = h.now().Add(2 * day).UnixMilli()
		}

		idem := harness.Idem(fmt.Sprint(h.random.Uint64()))
		send := func() cluster.Outcome {
			return harness.Create(harness.Patient(h.t), h.anyNode(), &pb.CreateLink{Link: proto.CloneOf(link)}, idem)
		}
		created := send()
		check.NoError(h.t, created.Err)
		h.set(created.Key, link, h.now())
		h.retries = append(h.retries, retry{h.now(), func() { check.True(h.t, send().Replayed, "a retry is replayed") }})
	}
}

func (h *history) edit() {
	for _, key := range h.someKeys() {
		op := &pb.UpdateLink{Key: key}
		switch h.random.IntN(5) {
		case 0:
			op.Url = new("https://example.com/?to=" + h.marker())
		case 1:
			op.Title = new(h.marker())
		case 2:
			op.SetTags, op.Tags = true, []string{h.marker()}
		case 3:
			op.SetRules = true
		case 4:
			op.PasswordHash = new(h.marker())
		}

		edited := harness.Update(harness.Patient(h.t), h.anyNode(), op, harness.Idem(fmt.Sprint(h.random.Uint64())))
		check.NoError(h.t, edited.Err)
		h.set(key, edited.Link, h.now())
		for _, marker := range markersOf(edited.Link) {
			h.answered[marker] = h.now()
		}
	}
}

func (h *history) delete() {
	for _, key := range h.someKeys() {
		check.NoError(h.t, harness.Delete(harness.Patient(h.t), h.anyNode(), key).Err)
		h.set(key, nil, h.now())
	}
}

// visit gives the tags rows in the sums of visits.
func (h *history) visit() {
	for _, key := range h.someKeys() {
		harness.MustVisit(h.t, h.anyNode(), harness.VisitsOf(key, 3))
	}
}

// retry logs the text of links again that may be deleted by now.
func (h *history) retry() {
	for _, r := range h.retries {
		if h.now().Sub(r.sent) < day-time.Hour {
			r.repeat()
		}
	}
	h.retries = nil
}

func (h *history) flush() { _ = h.anyNode().Snapshot() } // there may be nothing new

func (h *history) backUp() {
	h.backup = harness.MustBackup(h.t, h.anyNode())
	h.backedUp = maps.Clone(h.links)
}

func (h *history) restore() {
	if h.backup == nil || h.stopped != "" {
		return
	}
	harness.MustRestore(h.t, h.anyNode(), h.backup)

	for key := range h.links {
		h.set(key, nil, h.now())
	}
	for key, link := range h.backedUp {
		h.set(key, link, h.now())
	}
	h.staged[string(h.backup[len(h.backup)-24:])] = h.now()
	h.retries = nil
	h.wait()
}

func (h *history) join() {
	if h.nodes < 4 && h.stopped == "" {
		h.nodes++
		id := fmt.Sprint("n", h.nodes)
		h.RunJoining(id, nil)
		h.WaitRole(h.t, id, "voter")
	}
}

func (h *history) crash() {
	id := h.anyNode().ID()
	h.Kill(id)
	h.Restart(id)
	h.WaitReady(h.t)
}

func (h *history) stopOrStart() {
	if h.stopped != "" {
		h.startStopped()
		return
	}
	h.stopped = h.anyNode().ID()
	h.Stop(h.stopped)
}

// startStopped gives the node time to catch up and to erase.
func (h *history) startStopped() {
	if h.stopped != "" {
		h.Restart(h.stopped)
		h.stopped = ""
		time.Sleep(30 * time.Second)
		h.judge(10*day, 0)
	}
}

func (h *history) wait() { h.passAndJudge(time.Duration(1+h.random.IntN(6)) * day / 2) }

func (h *history) passAndJudge(d time.Duration) {
	for ; d > 0; d -= day / 2 {
		h.pass(day / 2)
		h.noteExpired()
		h.judge(10*day, 0)
	}
}

// noteExpired finds the links that the cluster has deleted by itself, which it must do within a day.
func (h *history) noteExpired() {
	for key, link := range h.links {
		if link.ExpiresAt == 0 {
			continue
		}
		if _, stored, _ := h.leader().Link(harness.Patient(h.t), cluster.Linearizable, key); stored == nil || stored.DeletedAt != 0 {
			h.set(key, nil, h.now())
		}
	}
}

func (h *history) compactAndJudge() {
	if h.stopped == "" {
		h.compact()
		h.noteExpired()
		h.judge(0, 2*day)
	}
}

// judge fails if a file has a text that was replaced at least so long ago, unless an answer had it recently.
func (h *history) judge(age, answersKept time.Duration) {
	h.t.Helper()
	now := h.now()
	for _, id := range h.Up() {
		files := h.files(id)
		for path, content := range files {
			for _, marker := range markerPattern.FindAll(content, -1) {
				at, isReplaced := h.replaced[string(marker)]
				if isReplaced && now.Sub(at) >= age && now.Sub(h.answered[string(marker)]) >= answersKept {
					h.t.Fatalf("%s has %s, which was replaced %s ago", path, marker, now.Sub(at))
				}
			}
		}

		for piece, at := range h.staged {
			if paths := files.Holding(piece); now.Sub(at) >= age && paths != nil {
				h.t.Fatalf("%s have a backup that was restored %s ago", paths, now.Sub(at))
			}
		}
	}
}
