package httpapi

import (
	"context"
	"encoding/json"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/harness"
)

// busyCluster gets visits all the time, so its leader folds the journal only once a minute.
type busyCluster struct {
	t       *testing.T
	node    *cluster.Node
	s       *Server
	batches atomic.Uint64
}

// withBusyCluster runs a test at the leader and at a follower. The links "clicked" and "ignored" have the tag t.
func withBusyCluster(t *testing.T, test func(*testing.T, *busyCluster)) {
	specificationFor(t)
	for _, role := range []string{"leader", "follower"} {
		t.Run(role, func(t *testing.T) {
			check.Bubble(t, func(t *testing.T) {
				c := startCluster(t, 3)
				wanted := map[string]string{"leader": "n1", "follower": "n2"}[role]
				if c.WaitLeader() != wanted {
					check.NoError(t, c.Node("n1").Transfer(harness.Patient(t), wanted))
				}

				b := &busyCluster{t: t, node: c.Node("n1"), s: newServer(t, c.Node("n1"))}
				for _, alias := range []string{"clicked", "ignored"} {
					send(t, b.s, "POST", "/v1/links", `{"url":"https://t.org/","tags":["t"],"alias":"`+alias+`"}`).wantStatus(201)
				}

				ctx, stop := context.WithCancel(t.Context())
				var visitors sync.WaitGroup
				defer visitors.Wait()
				defer stop()
				visitors.Go(func() {
					for ; ctx.Err() == nil; time.Sleep(500 * time.Millisecond) {
						b.visit("other")
					}
				})

				time.Sleep(5 * time.Second)
				test(t, b)
			})
		})
	}
}

func (b *busyCluster) visit(key string) {
	batch := &pb.RecordVisits{Source: b.batches.Add(1), Number: 1, Links: []*pb.VisitGroup{harness.VisitsOf(key, 1)}}
	if err := b.node.RecordVisits(b.t.Context(), batch); err != nil {
		b.t.Error(err)
	}
}

func (b *busyCluster) report(path string) (report client.VisitReport) {
	check.NoError(b.t, json.Unmarshal(send(b.t, b.s, "GET", path, "").wantStatus(200).Body.Bytes(), &report))
	return report
}

func TestAReportSaysThatItLagsUntilAClientWaits(t *testing.T) {
	t.Parallel()
	withBusyCluster(t, func(t *testing.T, b *busyCluster) {
		clickedAt := time.Now()
		b.visit("clicked")

		// Reads do not hurry the journal.
		for range 10 {
			time.Sleep(time.Second)
			report := b.report("/v1/visits?tag=t")
			check.Equal(t, report.AllTime.Visits, 0)
			check.True(t, report.Lagging && !report.CountedUntil.After(clickedAt), "the report says that it lags")
			check.Equal(t, b.report("/v1/visits/links?tag=t").Counted, report.Counted)
		}

		own := b.report("/v1/links/clicked/visits")
		check.Equal(t, own.AllTime.Visits, 1)
		check.True(t, !own.Lagging && own.CountedUntil.After(clickedAt), "the report of one link is complete")

		began := time.Now()
		cursor := send(t, b.s, "GET", "/v1/visits/wait", "").bulkStep().NextCursor
		for cursor != "" {
			cursor = send(t, b.s, "GET", "/v1/visits/wait?cursor="+url.QueryEscape(cursor), "").bulkStep().NextCursor
		}
		check.Less(t, time.Since(began), 5*time.Second)

		report := b.report("/v1/visits?tag=t")
		check.Equal(t, report.AllTime.Visits, 1)
		check.True(t, report.CountedUntil.After(clickedAt), "the report has counted up to the click")
	})
}

func TestABulkActionOnUnvisitedLinksSparesOneThatWasJustVisited(t *testing.T) {
	t.Parallel()
	withBusyCluster(t, func(t *testing.T, b *busyCluster) {
		b.visit("clicked")

		// With so little time, the wait takes several steps.
		step := func(cursor string) client.BulkResult {
			body := `{"tag":"t","visited":false,"cursor":"` + cursor + `"}`
			return send(t, b.s, "POST", bulkPath, body, "X-Kgs-Timeout: 200ms").bulkStep()
		}
		for cursor := step("").NextCursor; cursor != ""; {
			cursor = step(cursor).NextCursor
		}

		send(t, b.s, "GET", "/v1/links/clicked", "").wantStatus(200)
		send(t, b.s, "GET", "/v1/links/ignored", "").wantStatus(404)
	})
}

// stuckJournal never folds its journal.
type stuckJournal struct{ *testNode }

func (n stuckJournal) AwaitVisits(_ context.Context, _ uint64, patience time.Duration) (uint64, error) {
	time.Sleep(patience)
	return 7, nil
}

func TestTheWaitForVisitsEndsAfterThreeMinutes(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"a": {Url: "https://t.org/"}})
		s := newServer(t, stuckJournal{node})
		step := func(cursor string) exchange {
			return send(t, s, "POST", bulkPath, `{"visited":false,"cursor":"`+cursor+`"}`)
		}

		cursor := step("").bulkStep().NextCursor
		time.Sleep(170 * time.Second)
		cursor = step(cursor).bulkStep().NextCursor
		time.Sleep(10 * time.Second)
		step(cursor).wantProblem(503, "busy", "three minutes")
		check.Equal(t, node.counts().Links, 1)
	})
}

// lateReader gets its turn two seconds after it has caught up with the leader.
type lateReader struct{ *testNode }

func (n lateReader) CatchUpOnce(ctx context.Context) (context.Context, error) {
	defer time.Sleep(2 * time.Second)
	return n.testNode.CatchUpOnce(ctx)
}

// A follower may not have applied the visits that reached the log while the request waited for its turn.
func TestAReportHasCountedOnlyUntilItsNodeCaughtUp(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		node := nodeWith(t, linksByKey{"a": {Url: "https://t.org/", Tags: []string{"t"}}})
		s := newServer(t, lateReader{node})

		for _, path := range []string{"/v1/visits", "/v1/visits/links", "/v1/visits/reach?tag=t", "/v1/links/a/stats"} {
			began := node.Now()
			var report client.Counted
			check.NoError(t, json.Unmarshal(send(t, s, "GET", path, "").wantStatus(200).Body.Bytes(), &report))
			check.Less(t, report.CountedUntil.Sub(began).Abs(), time.Second)
		}
	})
}
