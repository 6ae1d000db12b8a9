package httpapi

import "net/http"

// country returns the ISO 3166-1 code of the country that a request comes from, such as "DE", or "" if it is
// unknown.
func (s *Server) country(r *http.Request) string {
	if s.countryOf == nil {
		return ""
	}
	return s.countryOf(s.clientAddress(r))
}
