package router

import (
	"net/http"

	"github.com/labstack/echo/v4"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"github.com/kgs-cluster/kgs/cluster"
)

// maxRequestID is the maximum length of an X-Request-Id. Ids with characters other than
// printable ASCII are ignored too.
const maxRequestID = 128

func givenRequestID(header http.Header) string {
	values := header["X-Request-Id"]
	if len(values) == 0 || len(values[0]) > maxRequestID {
		return ""
	}
	for _, c := range []byte(values[0]) {
		if c <= ' ' || c > '~' {
			return ""
		}
	}
	return values[0]
}

// identify gives the request the id chosen by its client, or else that of its trace, and starts
// its span. span is nil without a tracer.
func identify(c echo.Context, tracer trace.Tracer, method, route string) (span trace.Span) {
	r := c.Request()
	id := givenRequestID(r.Header)
	if id == "" && tracer == nil {
		return nil
	}

	ctx := r.Context()
	if tracer != nil {
		ctx = propagation.TraceContext{}.Extract(ctx, propagation.HeaderCarrier(r.Header))
		ctx, span = tracer.Start(ctx, method+" "+route, trace.WithSpanKind(trace.SpanKindServer),
			trace.WithAttributes(attribute.String("http.request.method", method), attribute.String("http.route", route)))
		if id == "" {
			id = span.SpanContext().TraceID().String()
		}
		span.SetAttributes(attribute.String("kgs.request_id", id))
	}

	c.Response().Header()["X-Request-Id"] = []string{id}
	c.SetRequest(r.WithContext(cluster.WithRequestID(ctx, id)))
	return span
}

// requestID returns the id set by identify, or "".
func requestID(c echo.Context) string { return c.Response().Header().Get("X-Request-Id") }

func endSpan(span trace.Span, status int) {
	span.SetAttributes(attribute.Int("http.response.status_code", status))
	if status >= http.StatusInternalServerError {
		span.SetStatus(codes.Error, "")
	}
	span.End()
}
