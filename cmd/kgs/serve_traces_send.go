package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

// Waits before the second and the later attempts, and for all of them together, as in the SDK's own exporters.
// The SDK also limits the time for a batch (OTEL_BSP_EXPORT_TIMEOUT, 30 s).
const (
	otlpFirstWait = 5 * time.Second
	otlpMaxWait   = 30 * time.Second
	otlpPatience  = time.Minute
)

// retry sends a batch until the collector accepts it or refuses it for good.
func (c *otlpClient) retry(ctx context.Context, spans []*tracepb.ResourceSpans) error {
	body, err := proto.Marshal(&tracepb.TracesData{ResourceSpans: spans}) // encoded like an ExportTraceServiceRequest
	if err != nil {
		return err
	}
	wait := otlpFirstWait
	for began := time.Now(); ; wait = min(2*wait, otlpMaxWait) {
		err := c.send(ctx, body)
		var busy *otlpBusyError
		if !errors.As(err, &busy) {
			return err
		}
		pause := max(wait, busy.after)
		if time.Since(began)+pause > otlpPatience {
			return err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return err
		case <-c.ending.Done():
			return err
		}
	}
}

// otlpBusyError is a refusal after which the protocol allows another attempt.
type otlpBusyError struct {
	error
	after time.Duration // what the collector asks for, or 0
}

func (c *otlpClient) send(ctx context.Context, body []byte) error {
	ctx, cancel := context.WithTimeout(ctx, otlpTimeout)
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
	err = fmt.Errorf("%s answers %s", withoutPassword(c.url), response.Status)
	switch response.StatusCode {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return &otlpBusyError{err, retryAfter(response.Header)}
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
