package httpapi

import (
	"context"
	"net/http"
	"time"

	"github.com/labstack/echo/v4"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

// statsJSON are the visits of a link.
type statsJSON struct {
	Key       string               `json:"key"`
	Domain    string               `json:"domain,omitempty"`
	Visits    uint64               `json:"visits"`
	Bots      uint64               `json:"bots"`
	LastVisit string               `json:"last_visit,omitempty"`
	Days      []client.DayVisits   `json:"days"`
	Referrers []client.NamedVisits `json:"referrers"`
	Browsers  []client.NamedVisits `json:"browsers"`
	Systems   []client.NamedVisits `json:"systems"`
	Countries []client.NamedVisits `json:"countries,omitempty"`
}

// linkStats is GET /v1/links/{key}/stats.
func (s *Server) linkStats(ctx context.Context, c echo.Context) error {
	level, err := readLevel(c.Request())
	if err != nil {
		return err
	}
	key, err := linkKey(c)
	if err != nil {
		return err
	}
	key, v, err := s.service.Visits(ctx, level, key)
	if err != nil {
		return err
	}
	stats := statsJSON{
		Visits: v.GetVisits(), Bots: v.GetBots(), Days: make([]client.DayVisits, len(v.GetDays())),
		Referrers: namesJSON(v.GetReferrers()), Browsers: namesJSON(v.GetBrowsers()), Systems: namesJSON(v.GetSystems()),
		Countries: countriesJSON(v),
	}
	stats.Domain, stats.Key = fsm.SplitID(key)
	if v.GetLast() != 0 {
		stats.LastVisit = timestamp(v.GetLast())
	}
	for i, day := range v.GetDays() {
		stats.Days[i] = client.DayVisits{Date: time.Unix(int64(day)*24*60*60, 0).UTC().Format(time.DateOnly), Visits: int(v.Counts[i])}
	}
	return respondJSON(c, http.StatusOK, stats)
}

func namesJSON(counts map[string]uint64) []client.NamedVisits {
	list := []client.NamedVisits{}
	for _, n := range fsm.MostFirst(counts) {
		if n.Name == "" {
			n.Name = "other"
		}
		list = append(list, client.NamedVisits{Name: n.Name, Visits: int(n.Count)})
	}
	return list
}
