package traces

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"golang.org/x/time/rate"
)

// retries makes the first wait shorter than the library does, because spans queue up meanwhile. The SDK
// limits the time for a batch too (OTEL_BSP_EXPORT_TIMEOUT, 30 s).
var retries = otlptracehttp.RetryConfig{
	Enabled:         true,
	InitialInterval: time.Second,
	MaxInterval:     30 * time.Second,
	MaxElapsedTime:  time.Minute,
}

// otlpClient sends batches of spans with the library's client. It drops batches that it cannot send, because
// they are not worth the memory. The SDK never calls it concurrently.
type otlpClient struct {
	otlptrace.Client
	transport *transport
	running   context.Context // ends with the node; nothing is retried afterwards
	log       hclog.Logger
	warning   rate.Sometimes
}

// newClient sets every option that the library would otherwise read from the environment itself.
func newClient(running context.Context, to collector, version string, log hclog.Logger) *otlpClient {
	headers := map[string]string{"User-Agent": "kgs/" + version}
	for name := range to.headers {
		headers[name] = to.headers.Get(name)
	}

	compression := otlptracehttp.NoCompression
	if to.gzip {
		compression = otlptracehttp.GzipCompression
	}

	t := newTransport(to)
	return &otlpClient{
		Client: otlptracehttp.NewClient(
			otlptracehttp.WithEndpointURL(to.url.String()),
			otlptracehttp.WithHeaders(headers),
			otlptracehttp.WithCompression(compression),
			otlptracehttp.WithEncoding(otlptracehttp.EncodingProtobuf),
			otlptracehttp.WithRetry(retries),
			otlptracehttp.WithTLSClientConfig(nil), // the transport has the certificates
			otlptracehttp.WithHTTPClient(&http.Client{Transport: t, Timeout: to.timeout, CheckRedirect: keepBody}),
		),
		transport: t,
		running:   running,
		log:       log,
		warning:   rate.Sometimes{Interval: time.Minute},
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

func (c *otlpClient) Stop(ctx context.Context) error {
	(&http.Client{Transport: c.transport.next}).CloseIdleConnections()
	return c.Client.Stop(ctx)
}

func (c *otlpClient) UploadTraces(ctx context.Context, spans []*tracepb.ResourceSpans) error {
	ctx, giveUp := context.WithCancel(ctx)
	defer giveUp()

	// A node that stops waits for the first attempt, but for no retry.
	var failure string // of the last attempt; the library's error may lack the status
	c.transport.onFailure = func(reason string) {
		if failure == "" {
			stop := context.AfterFunc(c.running, giveUp)
			context.AfterFunc(ctx, func() { stop() })
		}
		failure = reason
	}

	err := c.Client.UploadTraces(ctx, spans)
	// The library also returns an error if the collector accepts all spans, and only adds a remark.
	if err == nil || strings.HasSuffix(err.Error(), "(0 spans rejected)") {
		return nil
	}

	reason := fmt.Sprintf("%.300v", err) // it can quote a whole page
	if failure != "" {
		reason = fmt.Sprintf("%s (%s)", failure, reason)
	}
	if errors.As(err, new(*tls.CertificateVerificationError)) {
		reason = fmt.Sprintf("%s; set its CA with %sCERTIFICATE", failure, generalPrefix)
	}
	c.warning.Do(func() { c.log.Warn("dropping traces", "reason", reason) })
	return nil
}
