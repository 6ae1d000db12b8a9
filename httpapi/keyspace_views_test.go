package httpapi

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestTakesCanBeListedNewestFirst(t *testing.T) {
	t.Parallel()
	withShop(t, 1, func(t *testing.T, s *shop) {
		for _, label := range []string{"a", "b", "c", "b", "d"} {
			s.take(`,"label":"` + label + `"`)
		}

		// pages returns the labels of a whole list, with a bar between two pages.
		pages := func(query string) string {
			var labels []string
			for cursor := ""; ; labels = append(labels, "|") {
				var page struct {
					Takes []struct{ Label string }
					Next  string `json:"next_cursor"`
				}
				answer := s.send("GET /v1/keyspaces/gifts/takes?"+query+cursor, "").wantStatus(200)
				check.NoError(t, json.Unmarshal(answer.Body.Bytes(), &page))

				for _, take := range page.Takes {
					labels = append(labels, take.Label)
				}
				if page.Next == "" {
					return strings.Join(labels, "")
				}
				cursor = "&cursor=" + page.Next
			}
		}

		check.Equal(t, pages("limit=2"), "ab|cb|d")
		check.Equal(t, pages("limit=2&order=oldest"), "ab|cb|d")
		check.Equal(t, pages("limit=2&order=newest"), "db|cb|a")
		check.Equal(t, pages("order=newest&label=b"), "bb")
		s.send("GET /v1/keyspaces/gifts/takes?order=label", "").wantProblem(400, "invalid_request")
	})
}

func TestAKeyspaceReportsItsUseOfTheLastWeek(t *testing.T) {
	t.Parallel()
	withShop(t, 1, func(t *testing.T, s *shop) {
		// In gifts, a code may contain the blocked word by chance, which also counts as use.
		s.send("POST /v1/keyspaces", `{"name":"plain","alphabet":"crockford32","length":10,"redeemable":true}`).wantStatus(201)
		s.send("POST /v1/keys", `{"keyspace":"plain","count":7}`).wantStatus(201)

		var history struct {
			Periods []struct {
				Start time.Time
				Keys  int
			}
		}
		answer := s.send("GET /v1/keyspaces/plain/history", "").wantStatus(200)
		check.NoError(t, json.Unmarshal(answer.Body.Bytes(), &history))

		check.Equal(t, len(history.Periods), 28)
		check.Equal(t, history.Periods[26].Keys, 0)
		check.Equal(t, history.Periods[27].Keys, 7)
		check.Equal(t, history.Periods[27].Start, time.Now().UTC().Truncate(6*time.Hour))
		s.send("GET /v1/keyspaces/none/history", "").wantProblem(404, "keyspace_not_found")
	})
}
