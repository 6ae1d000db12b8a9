package request

import (
	"net/http"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/httpapi/internal/web/weburl"
)

// MaxValue is the maximum length in bytes of an API path, of a parameter under /v1, and of a
// header that describes a proxy. Valid ones are much shorter.
const MaxValue = 2048

// proxyHeaders are parsed for each short URL of a response.
var proxyHeaders = [...]string{"Forwarded", "X-Forwarded-Host", "X-Forwarded-Proto"}

// CheckHeaders refuses long values in the headers from which short URLs are made. A response
// has up to 10,000 short URLs, which would multiply the work and the size.
func CheckHeaders(r *http.Request) error {
	if len(r.Host) > weburl.MaxAuthority {
		return problem.Invalidf("header Host: at most %d bytes", weburl.MaxAuthority)
	}

	for _, name := range proxyHeaders {
		size := 0
		for _, line := range r.Header[name] {
			size += len(line)
		}
		if size > MaxValue {
			return problem.Invalidf("header %s: at most %d bytes", name, MaxValue)
		}
	}

	return nil
}
