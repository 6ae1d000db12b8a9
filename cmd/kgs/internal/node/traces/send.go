package traces

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"time"

	"github.com/hashicorp/go-hclog"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"golang.org/x/time/rate"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
)

// The wait between attempts starts at firstWait and doubles, with a jitter of up to half. The
// SDK limits the time for a batch too (OTEL_BSP_EXPORT_TIMEOUT, 30 s).
const (
	firstWait    = time.Second
	maxTotalWait = time.Minute
	maxResponse  = 64 << 10
)

// otlpClient sends batches of spans. It drops batches that it cannot send, because they are not
// worth the memory. The SDK never calls it concurrently.
type otlpClient struct {
	collector
	running context.Context // ends with the node; nothing is retried afterwards
	log     hclog.Logger
	web     http.Client
	warning rate.Sometimes
}

func newClient(running context.Context, to collector, version string, log hclog.Logger) *otlpClient {
	if to.headers.Get("User-Agent") == "" {
		to.headers.Set("User-Agent", "kgs/"+version)
	}

	to.headers.Set("Content-Type", "application/x-protobuf")
	if to.gzip {
		to.headers.Set("Content-Encoding", "gzip")
	}

	transport := http.DefaultTransport.(*http.Transport).Clone()
	transport.TLSClientConfig = to.tls
	return &otlpClient{
		collector: to,
		running:   running,
		log:       log,
		warning:   rate.Sometimes{Interval: time.Minute},
		web:       http.Client{Transport: transport, Timeout: to.timeout, CheckRedirect: keepBody},
	}
}

// keepBody stops at a redirect that drops the body, such as one to a login page, whose 200
// would pass for a success.
func keepBody(next *http.Request, via []*http.Request) error {
	if next.Method != http.MethodPost || len(via) >= 10 {
		return http.ErrUseLastResponse
	}
	return nil
}

func (c *otlpClient) Start(context.Context) error { return nil }

func (c *otlpClient) Stop(context.Context) error {
	c.web.CloseIdleConnections()
	return nil
}

func (c *otlpClient) UploadTraces(ctx context.Context, spans []*tracepb.ResourceSpans) error {
	body, err := c.encode(spans)
	if err == nil {
		err = c.retry(ctx, body)
	}
	if err != nil {
		c.warning.Do(func() { c.log.Warn("dropping traces", "reason", err) })
	}
	return nil
}

func (c *otlpClient) encode(spans []*tracepb.ResourceSpans) ([]byte, error) {
	body, err := proto.Marshal(&tracepb.TracesData{ResourceSpans: spans}) // encoded like an ExportTraceServiceRequest
	if err != nil || !c.gzip {
		return body, err
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err = w.Write(body)
	err = errors.Join(err, w.Close())
	return packed.Bytes(), err
}

// retry sends a batch until the collector accepts it or refuses it for good.
func (c *otlpClient) retry(ctx context.Context, body []byte) error {
	for began, wait := time.Now(), firstWait; ; wait *= 2 {
		err := c.send(ctx, body)
		transient, ok := errors.AsType[*transientError](err)
		if !ok {
			return err
		}

		pause := max(wait+rand.N(wait/2), transient.after)
		if pause > maxTotalWait-time.Since(began) {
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

// transientError is a failure after which OTLP asks for another attempt.
type transientError struct {
	error
	after time.Duration // what the collector asks for, or 0
}

func (c *otlpClient) send(ctx context.Context, body []byte) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url, bytes.NewReader(body))
	if err != nil {
		return err
	}

	request.Header = c.headers
	response, err := c.web.Do(request)
	switch {
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("%w; set its CA with %sCERTIFICATE", err, generalPrefix)
	case err != nil: // no connection, or no answer
		return &transientError{error: err}
	}
	defer response.Body.Close()

	answer, _ := io.ReadAll(io.LimitReader(response.Body, maxResponse)) // the status decides
	if response.StatusCode/100 == 2 {
		return rejection(answer)
	}

	err = fmt.Errorf("%s answers %s", settings.WithoutPassword(c.url), response.Status)
	switch response.StatusCode {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return &transientError{err, retryAfter(response.Header)}
	}
	return err
}

// rejection returns an error if an ExportTraceServiceResponse says that some spans were
// rejected. The package with that type links gRPC.
func rejection(response []byte) error {
	partialSuccess, _ := protowire.ConsumeBytes(field(response, 1, protowire.BytesType))
	rejectedSpans, _ := protowire.ConsumeVarint(field(partialSuccess, 1, protowire.VarintType))
	errorMessage, _ := protowire.ConsumeBytes(field(partialSuccess, 2, protowire.BytesType))
	if rejectedSpans == 0 {
		return nil
	}
	return fmt.Errorf("the collector has rejected %d spans: %q", rejectedSpans, errorMessage)
}

// field returns a message from the value of a field on, or nil if it has no such field.
func field(message []byte, number protowire.Number, kind protowire.Type) []byte {
	for {
		n, k, size := protowire.ConsumeField(message)
		if size < 0 {
			return nil
		}
		if n == number && k == kind {
			return message[protowire.SizeTag(n):]
		}
		message = message[size:]
	}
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
