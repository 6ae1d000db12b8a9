package main

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"golang.org/x/time/rate"

	"github.com/kgs-cluster/kgs/cluster"
)

// Traces are sent to an OpenTelemetry collector by OTLP over HTTP. The SDK creates batches and reads its own
// environment variables (OTEL_TRACES_SAMPLER, OTEL_BSP_..., OTEL_SERVICE_NAME). Its HTTP client is not used
// because it links gRPC, which would be a third of this binary.
const (
	otlpEnv        = "OTEL_EXPORTER_OTLP_ENDPOINT"
	otlpTracesEnv  = "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT" // used unchanged, without adding /v1/traces
	otlpHeadersEnv = "OTEL_EXPORTER_OTLP_HEADERS"         // name=value,...
	otlpTimeout    = 10 * time.Second
	otlpEnd        = 2 * time.Second // for the remaining spans during a shutdown
)

// otlpURL returns the URL for traces, or "" if there is none.
func (f *serveFlags) otlpURL() string {
	if base := cmp.Or(f.otlpEndpoint, os.Getenv(otlpEnv)); base != "" && (f.otlpEndpoint != "" || os.Getenv(otlpTracesEnv) == "") {
		return strings.TrimRight(base, "/") + "/v1/traces"
	}
	return os.Getenv(otlpTracesEnv)
}

func (f *serveFlags) checkOTLP() error {
	text := f.otlpURL()
	u, err := url.Parse(text)
	if text == "" || err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" {
		return nil
	}
	name := "--otlp-endpoint"
	for _, variable := range []string{otlpTracesEnv, otlpEnv} {
		if f.otlpEndpoint == "" && os.Getenv(variable) != "" {
			name = variable
			break
		}
	}
	return fmt.Errorf("%s %q: want a URL such as http://127.0.0.1:4318", name, withoutPassword(text))
}

// startTraces returns a tracer, or nil without a collector. end sends the remaining spans.
func (f *serveFlags) startTraces(ctx context.Context, c cluster.Config, log hclog.Logger) (tracer trace.Tracer, end func(), err error) {
	to := f.otlpURL()
	if to == "" {
		return nil, func() {}, nil
	}
	exporter, err := otlptrace.New(ctx, &otlpClient{ending: ctx, url: to, headers: otlpHeaders(os.Getenv(otlpHeadersEnv)), log: log, warning: rate.Sometimes{Interval: time.Minute}})
	if err != nil {
		return nil, nil, err
	}
	about, err := traceResource(c)
	if err != nil {
		return nil, nil, err
	}
	provider := sdktrace.NewTracerProvider(sdktrace.WithBatcher(exporter), sdktrace.WithResource(about))
	return provider.Tracer("kgs"), func() {
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), otlpEnd)
		defer cancel()
		_ = provider.Shutdown(last) // otlpClient reports errors
	}, nil
}

// traceResource describes this node in its traces, with the attributes from OTEL_RESOURCE_ATTRIBUTES.
func traceResource(c cluster.Config) (*resource.Resource, error) {
	about, err := resource.New(context.Background(), resource.WithAttributes(
		attribute.String("service.name", "kgs"), attribute.String("service.instance.id", c.NodeID), attribute.String("service.version", c.Version),
	), resource.WithFromEnv())
	if err != nil {
		return nil, fmt.Errorf("traces: %w", err)
	}
	return about, nil
}

func otlpHeaders(list string) http.Header {
	header := http.Header{"Content-Type": {"application/x-protobuf"}}
	for pair := range strings.SplitSeq(list, ",") {
		if name, value, ok := strings.Cut(pair, "="); ok {
			if plain, err := url.PathUnescape(strings.TrimSpace(value)); err == nil {
				header.Set(strings.TrimSpace(name), plain)
			}
		}
	}
	return header
}

// otlpClient sends batches of spans. It drops batches that it cannot send, because they are not worth the
// memory. The SDK never calls it concurrently.
type otlpClient struct {
	ending  context.Context // of the node: nothing is retried after its end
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
