package httpapi

import (
	"time"

	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/linkjson"
)

// CheckLink returns an error if every cluster would refuse a new link at the time now, even from an admin.
// body is the body of POST /v1/links. The error's text consists of the error code and the detail of the
// problem.
//
// It needs no node, so a cluster may still refuse a link that passes: for example, if its alias is
// in use, its domain does not exist, or its URL points to the cluster itself.
func CheckLink(body []byte, now time.Time) error {
	return linkjson.CheckOffline(body, now)
}
