// Package traces sends a node's spans to an OpenTelemetry collector, by OTLP over HTTP.
//
// The SDK creates the batches and reads its own environment variables (OTEL_TRACES_SAMPLER, OTEL_BSP_...,
// OTEL_SERVICE_NAME). Its HTTP client is not used because it links gRPC, which would be a third of this binary.
package traces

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
	"github.com/spf13/pflag"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
	"golang.org/x/time/rate"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/settings"
)

const (
	endpointEnv       = "OTEL_EXPORTER_OTLP_ENDPOINT"
	tracesEndpointEnv = "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT" // used unchanged, without adding /v1/traces
	headersEnv        = "OTEL_EXPORTER_OTLP_HEADERS"         // name=value,...
	sendTimeout       = 10 * time.Second
	shutdownTimeout   = 2 * time.Second // for the remaining spans during a shutdown
)

// Flags select the collector.
type Flags struct{ endpoint string }

// Register adds the flags.
func (f *Flags) Register(flags *pflag.FlagSet) {
	flags.StringVar(&f.endpoint, "otlp-endpoint", "", "`URL` of an OpenTelemetry collector for traces over HTTP, such as http://127.0.0.1:4318 (default: OTEL_EXPORTER_OTLP_ENDPOINT; no traces without either)")
}

// collectorURL returns the URL for traces, or "" if there is none.
func (f *Flags) collectorURL() string {
	if base := cmp.Or(f.endpoint, os.Getenv(endpointEnv)); base != "" && (f.endpoint != "" || os.Getenv(tracesEndpointEnv) == "") {
		return strings.TrimRight(base, "/") + "/v1/traces"
	}
	return os.Getenv(tracesEndpointEnv)
}

// Check checks the URL of the collector.
func (f *Flags) Check() error {
	text := f.collectorURL()
	u, err := url.Parse(text)
	if text == "" || err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" {
		return nil
	}
	name := "--otlp-endpoint"
	for _, variable := range []string{tracesEndpointEnv, endpointEnv} {
		if f.endpoint == "" && os.Getenv(variable) != "" {
			name = variable
			break
		}
	}
	return fmt.Errorf("%s %q: want a URL such as http://127.0.0.1:4318", name, settings.WithoutPassword(text))
}

// CheckAttributes checks OTEL_RESOURCE_ATTRIBUTES if there is a collector.
func (f *Flags) CheckAttributes() (err error) {
	if f.collectorURL() != "" {
		_, err = newResource("", "")
	}
	return err
}

// Start returns a tracer, or nil without a collector. end sends the remaining spans.
func (f *Flags) Start(ctx context.Context, nodeID, version string, log hclog.Logger) (tracer trace.Tracer, end func(), err error) {
	to := f.collectorURL()
	if to == "" {
		return nil, func() {}, nil
	}
	exporter, err := otlptrace.New(ctx, &otlpClient{running: ctx, url: to, headers: parseHeaders(os.Getenv(headersEnv)), log: log, warning: rate.Sometimes{Interval: time.Minute}})
	if err != nil {
		return nil, nil, err
	}
	about, err := newResource(nodeID, version)
	if err != nil {
		return nil, nil, err
	}
	provider := sdktrace.NewTracerProvider(sdktrace.WithBatcher(exporter), sdktrace.WithResource(about))
	return provider.Tracer("kgs"), func() {
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
		defer cancel()
		_ = provider.Shutdown(last) // otlpClient reports errors
	}, nil
}

// newResource describes this node in its traces, with the attributes from OTEL_RESOURCE_ATTRIBUTES.
func newResource(nodeID, version string) (*resource.Resource, error) {
	about, err := resource.New(context.Background(), resource.WithAttributes(
		attribute.String("service.name", "kgs"), attribute.String("service.instance.id", nodeID), attribute.String("service.version", version),
	), resource.WithFromEnv())
	if err != nil {
		return nil, fmt.Errorf("traces: %w", err)
	}
	return about, nil
}

func parseHeaders(list string) http.Header {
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
