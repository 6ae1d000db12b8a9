package httpapi

import (
	"time"

	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/linkjson"
)

// CheckLink validates the body of a POST /v1/links request without contacting a node. It returns an error only if every
// cluster would refuse the link at the given time, even from an admin. The error's text consists of the API's error
// code and detail message.
//
// A real cluster may still refuse a link that passes: for example, if the link's alias is in use, its domain does not
// exist, or its URL points to the cluster itself.
func CheckLink(body []byte, now time.Time) error {
	return linkjson.CheckOffline(body, now)
}
