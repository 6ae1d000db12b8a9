package remote

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"
)

// ProbeTimeout is the usual timeout of a probe.
const ProbeTimeout = 2 * time.Second

// CheckReady checks once whether a node is ready. The error says why it is not.
func CheckReady(ctx context.Context, web *http.Client, url string, within time.Duration) error {
	return Probe(ctx, web, url, "/readyz?verbose", within)
}

// Probe requests a page below /readyz. If the node is not ready, the error is the text of that
// page.
func Probe(ctx context.Context, web *http.Client, url, page string, within time.Duration) error {
	_, err := ProbeHeader(ctx, web, url, page, within)
	return err
}

// ProbeHeader is Probe, and also returns the header of the response. It is nil if nothing has
// answered.
func ProbeHeader(ctx context.Context, web *http.Client, url, page string, within time.Duration) (http.Header, error) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimRight(url, "/")+page, nil)
	if err != nil {
		return nil, err
	}

	response, err := web.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()

	report, err := io.ReadAll(io.LimitReader(response.Body, 4096))
	if err == nil && response.StatusCode != http.StatusOK {
		err = errors.New(describeReport(response, report))
		if response.Header.Get("X-Kgs-Other-Side") != "" {
			err = otherSideError{err}
		}
		if state := response.Header.Get("X-Kgs-Catch-Up"); state != "" {
			err = catchUpError{err, state == "retrying"}
		}
	}
	return response.Header, err
}

// otherSideError is the report of a node that knows of another side of a split brain.
type otherSideError struct{ error }

// catchUpError is the report of a node that is being sent the whole state.
type catchUpError struct {
	error
	isRetry bool
}

func (e catchUpError) Unwrap() error { return e.error }

// describeReport returns a page of /readyz in one line. Something other than a node may have sent
// another kind of page.
func describeReport(response *http.Response, report []byte) string {
	var problem struct{ Title, Detail string }
	if json.Unmarshal(report, &problem) == nil && problem.Title != "" {
		return strings.TrimSuffix(problem.Title+": "+problem.Detail, ": ")
	}

	text := strings.TrimSpace(string(report))
	if text == "" || strings.HasPrefix(response.Header.Get("Content-Type"), "text/html") {
		return "HTTP status " + response.Status
	}
	return strings.ReplaceAll(text, "\n", ", ")
}
