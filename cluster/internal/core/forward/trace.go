package forward

import (
	"context"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"github.com/kgs-cluster/kgs/cluster/internal/core/propose"
	"github.com/kgs-cluster/kgs/cluster/internal/network/mux"
	clusterpb "github.com/kgs-cluster/kgs/cluster/pb"
)

// The id of a request (WithRequestID) is sent to the leader, which logs it at level debug. With
// Config.Tracer, a request has these spans below that of the front end:
//
//	forward            on the node of the front end, unless it leads
//	  propose or take  on the leader
//	    queue          until the log entry is proposed
//	    commit         until the entry is committed and applied
//
// Requests share RPCs and log entries, but no spans.

type requestIDKey struct{}

// WithRequestID sets the id of a request for the logs.
func WithRequestID(ctx context.Context, id string) context.Context {
	return context.WithValue(ctx, requestIDKey{}, id)
}

const (
	tracedBytes    = 16 + 8 + 1 // size of Origin.trace: trace id, span id and flags
	maxOriginBytes = 128        // longer request ids are not logged
)

// origin returns what the leader needs to log and trace a request, or nil.
func (r *Router) origin(ctx context.Context) *clusterpb.Origin {
	id, _ := ctx.Value(requestIDKey{}).(string)
	if id == "" {
		return nil
	}

	o := &clusterpb.Origin{Request: id}
	if r.cfg.Tracer == nil {
		return o
	}
	if s := trace.SpanContextFromContext(ctx); s.IsSampled() {
		traceID, spanID := s.TraceID(), s.SpanID()
		o.Trace = append(append(append(o.Trace, traceID[:]...), spanID[:]...), byte(s.TraceFlags()))
	}
	return o
}

func noop() {}

// traceForward begins the span of an attempt at a leader on another node.
func (r *Router) traceForward(ctx context.Context, leader string) (context.Context, func()) {
	if r.cfg.Tracer == nil || !trace.SpanContextFromContext(ctx).IsSampled() {
		return ctx, noop
	}
	ctx, span := r.cfg.Tracer.Start(ctx, "forward", trace.WithSpanKind(trace.SpanKindClient),
		trace.WithAttributes(attribute.String("kgs.leader", leader)))
	return ctx, func() { span.End() }
}

// traceReceived logs the requests that another node forwards, and begins their spans.
func (s *Server) traceReceived(ctx context.Context, name string, from mux.Identity, origins []*clusterpb.Origin) (context.Context, func()) {
	if len(origins) == 0 {
		return ctx, noop
	}

	var spans []trace.Span
	var parents []context.Context
	for _, o := range origins {
		if s.Log.IsDebug() && len(o.Request) <= maxOriginBytes {
			s.Log.Debug("forwarded request", "request", o.Request, "from", from.NodeID, "rpc", name)
		}
		if s.Tracer == nil || len(o.Trace) != tracedBytes {
			continue
		}

		remote := trace.NewSpanContext(trace.SpanContextConfig{
			TraceID:    trace.TraceID(o.Trace[:16]),
			SpanID:     trace.SpanID(o.Trace[16:24]),
			TraceFlags: trace.TraceFlags(o.Trace[24]),
			Remote:     true,
		})

		parent, span := s.Tracer.Start(trace.ContextWithSpanContext(ctx, remote), name, trace.WithSpanKind(trace.SpanKindServer),
			trace.WithAttributes(attribute.String("kgs.from", from.NodeID), attribute.String("kgs.request_id", o.Request)))
		spans, parents = append(spans, span), append(parents, parent)
	}

	if len(spans) == 0 {
		return ctx, noop
	}

	return propose.WithParents(ctx, parents), func() {
		for _, span := range spans {
			span.End()
		}
	}
}
