package search

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

const (
	links     = 10_000
	perPage   = 100 // links that a request reads
	scanAfter = 3 * perPage
)

// node has links whose names are their places in the order newest, from 1 on.
type node struct {
	matches  func(place int) bool
	isSilent bool  // it reports no progress
	failure  error // of each request of a scan but the first

	lookups, scanned, sent int
}

func cursorOf(place int) string {
	return base64.RawURLEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, uint32(place)))
}

func placeOf(cursor string) int {
	if cursor == "" {
		return 0
	}
	return int(binary.BigEndian.Uint32(check.Must(base64.RawURLEncoding.DecodeString(cursor))))
}

func (n *node) ListLinks(_ context.Context, q client.LinkQuery, _ ...client.Option) (page client.LinkPage, err error) {
	byKey := q.Order == client.OrderKey
	if byKey && q.Cursor != "" && n.failure != nil {
		return page, n.failure
	}

	start := placeOf(q.Cursor)
	at := start
	for ; at < min(start+perPage, links) && len(page.Links) < q.Limit; at++ {
		place := at + 1
		if byKey {
			place = at*6181%links + 1 // a permutation
			n.scanned++
		} else {
			n.lookups++
		}

		if n.matches(place) && place > placeOf(q.After) && place < cmp.Or(placeOf(q.Before), links+1) {
			page.Links = append(page.Links, client.Link{Key: strconv.Itoa(place)})
			page.Cursors = append(page.Cursors, cursorOf(place))
			n.sent++
		}
	}

	if at < links {
		page.NextCursor = cursorOf(at)
	}
	if !n.isSilent {
		page.Progress = client.ListProgress{Read: at - start, Candidates: links, ScanAfter: scanAfter}
	}
	return page, nil
}

func (n *node) collect(t *testing.T, limit int, cursor string) client.LinkPage {
	t.Helper()
	q := client.LinkQuery{Order: client.OrderNewest, Limit: limit, Cursor: cursor}
	page, err := Collect(t.Context(), n, q, func(Progress) {})
	check.NoError(t, err)
	return page
}

func none(int) bool         { return false }
func rare(place int) bool   { return place%211 == 0 }
func common(place int) bool { return place%3 == 0 }
func old(place int) bool    { return place > 6000 }

func TestAScanFindsWhatReadingInOrderFinds(t *testing.T) {
	for name, matches := range map[string]func(int) bool{"none": none, "rare": rare, "common": common, "old": old} {
		for _, limit := range []int{1, 10, 47, 2500} {
			t.Run(fmt.Sprint(name, limit), func(t *testing.T) {
				inOrder := &node{matches: matches, isSilent: true}
				scanning := &node{matches: matches}

				cursor := ""
				for range 2 {
					want := inOrder.collect(t, limit, cursor)
					check.DeepEqual(t, scanning.collect(t, limit, cursor), want)
					cursor = want.NextCursor
				}
			})
		}
	}
}

func TestACommonWordNeedsNoScan(t *testing.T) {
	n := &node{matches: common}
	n.collect(t, 100, "")
	check.Equal(t, n.scanned, 0)
}

func TestOldLinksNeedOneScan(t *testing.T) {
	n := &node{matches: old}
	n.collect(t, 10, "")

	check.Equal(t, n.lookups, scanAfter)
	check.Equal(t, n.scanned, links)
	if n.sent > 200 {
		t.Errorf("the node sent %d of its 4000 matches, want at most 200", n.sent)
	}
}

func TestAFailedScanFailsTheSearch(t *testing.T) {
	n := &node{matches: rare, failure: context.Canceled}
	_, err := Collect(t.Context(), n, client.LinkQuery{Order: client.OrderNewest, Limit: 10}, func(Progress) {})
	check.ErrorIs(t, err, context.Canceled)
}

func TestProgressNeverGoesBack(t *testing.T) {
	var read []int
	_, err := Collect(t.Context(), &node{matches: none}, client.LinkQuery{Order: client.OrderNewest, Limit: 10}, func(p Progress) {
		read = append(read, p.Read)
	})

	check.NoError(t, err)
	check.DeepEqual(t, read, slices.Sorted(slices.Values(read)))
	check.Equal(t, read[len(read)-1], links-perPage)
}
