package httpapi

import (
	"net/http"

	"github.com/kgs-cluster/kgs/fsm"
)

// country returns the ISO 3166-1 code of the country that a request comes from, such as "DE", or "" if it is
// unknown.
func (s *Server) country(r *http.Request) string {
	if s.countryOf == nil {
		return ""
	}
	return s.countryOf(s.clientAddress(r))
}

// countMiss counts a request for a link ID that has no link.
func (s *Server) countMiss(r *http.Request, id string) {
	domain, _ := fsm.SplitID(id)
	s.visits.CountMiss(domain, r.Header, s.country(r), s.service.Now())
}
