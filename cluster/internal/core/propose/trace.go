package propose

import (
	"context"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"
)

type parentsKey struct{}

// WithParents returns the context of a call that serves several traced requests. Each gets its
// own spans.
func WithParents(ctx context.Context, parents []context.Context) context.Context {
	return context.WithValue(ctx, parentsKey{}, parents)
}

// spans traces how long a call waits for its log entry.
type spans struct {
	parents  []context.Context // one for each traced request; usually none
	queuedAt time.Time
}

// newSpans begins to trace a call that is queued now. The spans go to the requests that
// WithParents has put into ctx, or else to the trace of ctx if it is sampled.
func newSpans(ctx context.Context) spans {
	parents, _ := ctx.Value(parentsKey{}).([]context.Context)
	if parents == nil && trace.SpanContextFromContext(ctx).IsSampled() {
		parents = []context.Context{ctx}
	}
	return spans{parents: parents, queuedAt: time.Now()}
}

// record adds two spans to each traced request: "queue" until its entry was proposed, and
// "commit" from then until now. commandCount and err describe the entry.
func (s spans) record(tracer trace.Tracer, proposedAt time.Time, commandCount int, err error) {
	for _, parent := range s.parents {
		_, queue := tracer.Start(parent, "queue", trace.WithTimestamp(s.queuedAt))
		queue.End(trace.WithTimestamp(proposedAt))

		_, commit := tracer.Start(parent, "commit",
			trace.WithTimestamp(proposedAt),
			trace.WithAttributes(attribute.Int("kgs.entry_commands", commandCount)))
		if err != nil {
			commit.SetStatus(codes.Error, err.Error())
		}
		commit.End()
	}
}
