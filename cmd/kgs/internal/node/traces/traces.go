// Package traces sends a node's spans to an OpenTelemetry collector, by OTLP over HTTP.
//
// The OpenTelemetry SDK groups the spans into batches, and package otlptracehttp sends the batches. The SDK reads some
// environment variables itself: OTEL_TRACES_SAMPLER, OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES.
//
// If the collector is down, the node retries a batch for 30 s. Then it drops the batch, and logs "dropping traces". Up
// to 2,048 further spans are queued meanwhile, and any more are lost.
package traces

import (
	"context"
	"errors"
	"time"

	"github.com/go-logr/logr"
	"github.com/hashicorp/go-hclog"
	"github.com/spf13/pflag"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

// shutdownTimeout is the time for the remaining spans during a shutdown.
const shutdownTimeout = 2 * time.Second

// Flags select the collector.
type Flags struct{ endpoint string }

// Register adds the flags.
func (f *Flags) Register(flags *pflag.FlagSet) {
	flags.StringVar(&f.endpoint, "otlp-endpoint", "", "`URL` of an OpenTelemetry collector for traces over HTTP, such as http://127.0.0.1:4318 (default: OTEL_EXPORTER_OTLP_ENDPOINT; no traces without either)")
}

// Check checks the URL of the collector.
func (f *Flags) Check() error {
	_, err := findCollector(f.endpoint)
	return err
}

// Warnings describes the settings that are ignored. Start logs the same.
func (f *Flags) Warnings() []string {
	to, _ := f.open() // Check and CheckFiles report the error
	return to.warnings
}

// CheckFiles checks the rest of what Start needs if there is a collector: its certificates.
func (f *Flags) CheckFiles() error {
	_, err := f.open()
	return err
}

func (f *Flags) open() (collector, error) {
	to, err := findCollector(f.endpoint)
	if err != nil || to.url == nil {
		return to, err
	}
	err = to.loadTLS()
	return to, err
}

// Start returns a tracer, or nil without a collector. end sends the remaining spans.
func (f *Flags) Start(ctx context.Context, nodeID, version string, log hclog.Logger) (tracer trace.Tracer, end func(), err error) {
	to, err := f.open()
	for _, warning := range to.warnings {
		log.Warn(warning)
	}
	if err != nil || to.url == nil {
		return nil, func() {}, err
	}

	otel.SetLogger(logr.Discard()) // it would repeat the warnings outside the format of the log
	exporter, err := otlptrace.New(ctx, newClient(ctx, to, version, log))
	if err != nil {
		return nil, nil, err
	}

	// By default, the SDK prints its complaints, such as one about OTEL_TRACES_SAMPLER, outside
	// the format of the log.
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) {
		if !errors.Is(err, resource.ErrPartialResource) { // checkAttributes has a better warning
			log.Warn("the SDK reports an error", "error", err)
		}
	}))

	provider := sdktrace.NewTracerProvider(
		sdktrace.WithBatcher(exporter, to.batching...),
		sdktrace.WithResource(newResource(nodeID, version)),
	)
	return provider.Tracer("kgs"), func() {
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
		defer cancel()
		_ = provider.Shutdown(last) // otlpClient reports errors
	}, nil
}

// newResource describes this node in its traces, with the valid attributes from
// OTEL_RESOURCE_ATTRIBUTES.
func newResource(nodeID, version string) *resource.Resource {
	defaults := resource.WithAttributes(
		attribute.String("service.name", "kgs"),
		attribute.String("service.instance.id", nodeID),
		attribute.String("service.version", version),
	)
	about, err := resource.New(context.Background(), defaults, resource.WithFromEnv())
	if err != nil {
		otel.Handle(err)
	}
	return about
}
