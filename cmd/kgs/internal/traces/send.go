package traces

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/hashicorp/go-hclog"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"golang.org/x/time/rate"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/settings"
)

// Waits before the second and the later attempts, and for all of them together, as in the SDK's own exporters.
// The SDK also limits the time for a batch (OTEL_BSP_EXPORT_TIMEOUT, 30 s).
const (
	firstWait    = 5 * time.Second
	maxWait      = 30 * time.Second
	maxTotalWait = time.Minute
)

// otlpClient sends batches of spans. It drops batches that it cannot send, because they are not worth the
// memory. The SDK never calls it concurrently.
type otlpClient struct {
	running context.Context // ends with the node; nothing is retried afterwards
	url     string
	headers http.Header
	log     hclog.Logger
	web     http.Client
	warning rate.Sometimes
}

func (c *otlpClient) Start(context.Context) error { return nil }

func (c *otlpClient) Stop(context.Context) error {
	c.web.CloseIdleConnections()
	return nil
}

func (c *otlpClient) UploadTraces(ctx context.Context, spans []*tracepb.ResourceSpans) error {
	if err := c.retry(ctx, spans); err != nil {
		c.warning.Do(func() { c.log.Warn("dropping traces", "reason", err) })
	}
	return nil
}

// retry sends a batch until the collector accepts it or refuses it for good.
func (c *otlpClient) retry(ctx context.Context, spans []*tracepb.ResourceSpans) error {
	body, err := proto.Marshal(&tracepb.TracesData{ResourceSpans: spans}) // encoded like an ExportTraceServiceRequest
	if err != nil {
		return err
	}
	wait := firstWait
	for began := time.Now(); ; wait = min(2*wait, maxWait) {
		err := c.send(ctx, body)
		var busy *busyError
		if !errors.As(err, &busy) {
			return err
		}
		pause := max(wait, busy.after)
		if time.Since(began)+pause > maxTotalWait {
			return err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return err
		case <-c.running.Done():
			return err
		}
	}
}

// busyError is a refusal after which the protocol allows another attempt.
type busyError struct {
	error
	after time.Duration // what the collector asks for, or 0
}

func (c *otlpClient) send(ctx context.Context, body []byte) error {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header = c.headers
	response, err := c.web.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, io.LimitReader(response.Body, 64<<10))
	if response.StatusCode/100 == 2 {
		return err
	}
	err = fmt.Errorf("%s answers %s", settings.WithoutPassword(c.url), response.Status)
	switch response.StatusCode {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return &busyError{err, retryAfter(response.Header)}
	}
	return err
}

// retryAfter reads Retry-After, which contains seconds or a date.
func retryAfter(header http.Header) time.Duration {
	text := header.Get("Retry-After")
	if seconds, err := strconv.Atoi(text); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if at, err := http.ParseTime(text); err == nil {
		return time.Until(at)
	}
	return 0
}
