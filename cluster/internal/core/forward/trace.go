package forward

import (
	"context"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

// This file lets an operator follow a request from one node to the next. A forwarded request carries its id
// (WithRequestID) to the leader, which logs the id at debug level.
//
// If Config.Tracer is set, a traced request also gets OpenTelemetry spans. The forwarding node records the
// span "forward". Inside it, the leader records "propose" for a write, or "take" for a key request. A request
// that needs a log entry has two more spans: "queue" lasts until the leader proposes the log entry, and
// "commit" lasts until the entry is applied. Each request gets its own spans, even if it shares an RPC or a
// log entry with other requests.

type requestIDKey struct{}

// WithRequestID sets the id of a request for the logs.
func WithRequestID(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, requestIDKey{}, id)
}

const (
	spanContextBytes  = 16 + 8 + 1 // size of Origin.Trace: trace id, span id and flags
	maxRequestIDBytes = 128        // longer request ids are not logged
)

// encodeSpanContext returns the value of Origin.Trace.
func encodeSpanContext(span trace.SpanContext) []byte {
	traceID := span.TraceID()
	spanID := span.SpanID()

	encoded := make([]byte, 0, spanContextBytes)
	encoded = append(encoded, traceID[:]...)
	encoded = append(encoded, spanID[:]...)
	return append(encoded, byte(span.TraceFlags()))
}

// decodeSpanContext reverses encodeSpanContext. encoded must have spanContextBytes bytes.
func decodeSpanContext(encoded []byte) trace.SpanContext {
	return trace.NewSpanContext(trace.SpanContextConfig{
		TraceID:    trace.TraceID(encoded[:16]),
		SpanID:     trace.SpanID(encoded[16:24]),
		TraceFlags: trace.TraceFlags(encoded[24]),
		Remote:     true,
	})
}

// origin returns what the leader needs to log and trace a request, or nil if the request has no
// id. The HTTP API gives an id to every traced request.
func (r *Router) origin(ctx context.Context) *clusterpb.Origin {
	id, _ := ctx.Value(requestIDKey{}).(string)
	if id == "" {
		return nil
	}

	origin := &clusterpb.Origin{Request: id}
	if r.cfg.Tracer == nil {
		return origin
	}
	if span := trace.SpanContextFromContext(ctx); span.IsSampled() {
		origin.Trace = encodeSpanContext(span)
	}
	return origin
}

func noop() {}

// traceForward begins the span of an attempt at a leader on another node, if the request is
// traced. The returned function ends the span.
func (r *Router) traceForward(ctx context.Context, leader string) (context.Context, func()) {
	if r.cfg.Tracer == nil || !trace.SpanContextFromContext(ctx).IsSampled() {
		return ctx, noop
	}

	ctx, span := r.cfg.Tracer.Start(ctx, "forward",
		trace.WithSpanKind(trace.SpanKindClient),
		trace.WithAttributes(attribute.String("kgs.leader", leader)))
	return ctx, func() { span.End() }
}

// traceReceived logs the requests that another node forwarded in one RPC, and starts a span for each traced
// request. The returned context carries these spans to the proposer, which adds child spans to them. The
// returned function ends the spans.
func (s *Server) traceReceived(ctx context.Context, rpcName string, from mux.Identity, origins []*clusterpb.Origin) (context.Context, func()) {
	if len(origins) == 0 {
		return ctx, noop
	}

	var spans []trace.Span
	var parents []context.Context
	for _, origin := range origins {
		if s.Log.IsDebug() && len(origin.Request) <= maxRequestIDBytes {
			s.Log.Debug("forwarded request", "request", origin.Request, "from", from.NodeID, "rpc", rpcName)
		}
		if s.Tracer != nil && len(origin.Trace) == spanContextBytes {
			parent, span := s.startSpan(ctx, rpcName, from, origin)
			spans = append(spans, span)
			parents = append(parents, parent)
		}
	}
	if len(spans) == 0 {
		return ctx, noop
	}

	endSpans := func() {
		for _, span := range spans {
			span.End()
		}
	}
	return propose.WithParents(ctx, parents), endSpans
}

// startSpan begins the leader's span of one forwarded request, below the span on the other node.
func (s *Server) startSpan(ctx context.Context, rpcName string, from mux.Identity, origin *clusterpb.Origin) (context.Context, trace.Span) {
	ctx = trace.ContextWithSpanContext(ctx, decodeSpanContext(origin.Trace))
	return s.Tracer.Start(ctx, rpcName,
		trace.WithSpanKind(trace.SpanKindServer),
		trace.WithAttributes(
			attribute.String("kgs.from", from.NodeID),
			attribute.String("kgs.request_id", origin.Request),
		))
}
