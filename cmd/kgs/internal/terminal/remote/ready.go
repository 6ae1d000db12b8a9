package remote

import (
	"context"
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
		err = errors.New(strings.ReplaceAll(strings.TrimSpace(string(report)), "\n", ", "))
	}
	return response.Header, err
}
