package fsm

import (
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func (d *driver) redeemOften(code string, orders int) {
	for order := range orders {
		d.ok(redeem(code, fmt.Sprint("z", order)))
	}
}

func codeReports(m *Machine, unapplied ...LogEntry) (pages []*pb.CodeReport) {
	for page, err := range m.CodeReportsAfter(slices.Values(unapplied)) {
		pages = append(pages, check.Must(page, err))
	}
	return pages
}

func lacksAny(m *Machine, pages []*pb.CodeReport) bool {
	return slices.ContainsFunc(pages, func(page *pb.CodeReport) bool { return check.Must(m.LacksCodeChanges(page)) })
}

// Two histories share ten gifts, of which the first is redeemed. Then each side goes on alone.
func TestP11_AClusterSeesWhichChangesOfCodesItLacks(t *testing.T) {
	type side func(d *driver, codes []string)
	batchOf := func(d *driver, code string) uint64 {
		return check.Must(check.Must(d.m.Codes(gifts.Name)).Verify(code)).Take.Id
	}

	nothing := func(*driver, []string) {}
	redeems := func(d *driver, codes []string) { d.ok(redeem(codes[1], "order-2")) }
	revokesCode := func(d *driver, codes []string) { d.ok(revoke(codes[1])) }
	revokesBatch := func(d *driver, codes []string) {
		d.ok(cmd(&pb.RevokeTake{Keyspace: gifts.Name, Take: batchOf(d, codes[0])}))
	}
	pauses := func(d *driver, codes []string) {
		d.ok(cmd(&pb.UpdateTake{Keyspace: gifts.Name, Take: batchOf(d, codes[0]), NotBefore: new(d.now + minute), KeepExpiry: true}))
	}
	refunds := func(d *driver, codes []string) { d.ok(undo(codes[0], "order-1")) }
	redeemsAndRefunds := func(d *driver, codes []string) {
		redeems(d, codes)
		d.ok(undo(codes[1], "order-2"))
	}
	usesOwnBatch := func(d *driver, _ []string) { d.ok(redeem(d.gifts(1)[0], "order-3")) }

	usesOwnBatchOften := func(d *driver, _ []string) {
		code := d.keysOf(gifts.Name, d.ok(takeCodes(gifts.Name, 1, 10_000)))[0]
		d.now++
		d.redeemOften(code, 10_000)
	}
	hidesARedemption := func(d *driver, codes []string) {
		redeems(d, codes)
		usesOwnBatchOften(d, codes)
	}

	redeemsLast := func(d *driver, codes []string) { d.ok(redeem(codes[2], "order-4")) }
	hidesAndRedeemsLast := func(d *driver, codes []string) {
		hidesARedemption(d, codes)
		redeemsLast(d, codes)
	}

	for name, c := range map[string]struct {
		apart   side
		cluster side
		lacks   bool
	}{
		"an old copy":                     {nothing, redeems, false},
		"a redemption":                    {redeems, nothing, true},
		"a redemption that was repeated":  {redeems, redeems, false},
		"a redemption of a revoked code":  {redeems, revokesCode, false},
		"a refund in the cluster":         {nothing, refunds, false},
		"a refunded redemption":           {redeemsAndRefunds, nothing, false},
		"a redemption before many others": {hidesARedemption, nothing, true},
		"a repeated one after them":       {hidesAndRedeemsLast, redeemsLast, true},
		"many common redemptions":         {hidesARedemption, hidesARedemption, false},
		"a revoked code":                  {revokesCode, nothing, true},
		"a code of a revoked batch":       {revokesCode, revokesBatch, false},
		"a revoked batch":                 {revokesBatch, nothing, true},
		"a paused batch":                  {pauses, nothing, true},
		"a batch that the cluster lacks":  {usesOwnBatch, nothing, false},
	} {
		t.Run(name, func(t *testing.T) {
			after := func(goOn side) *Machine {
				d, codes := shop(t)
				d.ok(redeem(codes[0], "order-1"))
				goOn(d, codes)
				return d.m
			}

			check.Equal(t, lacksAny(after(c.cluster), codeReports(after(c.apart))), c.lacks)
		})
	}
}

func TestAReportHasTheNewestRedemptions(t *testing.T) {
	cluster, _ := shop(t)
	apart, _ := shop(t)
	var code string
	for _, d := range []*driver{cluster, apart} {
		code = d.keysOf(gifts.Name, d.ok(takeCodes(gifts.Name, 1, 20_000)))[0]
		d.redeemOften(code, 10_500)
	}

	// The last redemption is only in the log.
	apart.now++
	report := codeReports(apart.m, apart.entry(redeem(code, "a")))[0]

	check.Equal(t, len(report.Rows), 10_000)
	check.Equal(t, check.Must(cluster.m.LacksCodeChanges(report)), true)
}

// Both sides have revoked the same 110,000 codes. Then one side revokes a code whose row comes last.
func TestP11_AnyNumberOfRevocationsIsCompared(t *testing.T) {
	cluster, _ := shop(t)
	apart, _ := shop(t)
	var last string
	for _, d := range []*driver{cluster, apart} {
		for range 11 {
			d.ok(cmd(&pb.ExcludeKeys{Keyspace: gifts.Name, Term: d.term, Keys: d.gifts(10_000), RevokeIssued: true}))
		}
		last = d.gifts(1)[0]
	}

	pages := codeReports(apart.m)
	check.Equal(t, lacksAny(cluster.m, pages), false)

	rows := 0
	for _, page := range pages {
		rows += len(page.Rows)
		if size := proto.Size(page); size > 1<<20 {
			t.Errorf("a page has %d bytes, want at most 1 MiB", size)
		}
	}
	check.Equal(t, rows, 110_000)

	apart.ok(revoke(last))
	check.Equal(t, lacksAny(cluster.m, codeReports(apart.m)), true)
}

func TestAReportOfOtherCodesSuspendsNothing(t *testing.T) {
	unrelated := proto.CloneOf(gifts)
	unrelated.Prefix = "H-"
	apart := newDriver(t)
	apart.ok(createKeyspace(unrelated))
	apart.redeemOften(apart.keysOf(gifts.Name, apart.ok(takeCodes(gifts.Name, 1, 20_000)))[0], 10_500)
	report := codeReports(apart.m)[0]

	cluster, _ := shop(t)
	check.Equal(t, check.Must(cluster.m.LacksCodeChanges(report)), false)
}
