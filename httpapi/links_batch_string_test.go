package httpapi

import (
	"strconv"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestABatchInOneJSONStringIsRefused(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		s := newServer(t, nodeWith(t, nil))
		const line, asLines = `{"url":"https://a.example/"}` + "\n", "Content-Type: application/x-ndjson"

		for _, path := range []string{"/v1/links/batch", "/v1/links/batch/preview", "/v1/links/batch/update"} {
			for _, lines := range []int{2, 5000} { // the longer body exceeds the limit of a line
				send(t, s, "POST", path, strconv.Quote(strings.Repeat(line, lines)), asLines).wantProblem(400, "invalid_request", "one JSON string")
			}
		}

		// One bad line does not spoil the others.
		send(t, s, "POST", "/v1/links/batch", `"heading"`+"\n"+line, asLines).wantStatus(200).wantText("short_url")
	})
}
