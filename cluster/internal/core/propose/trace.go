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
	parents []context.Context // one for each traced request; usually none
	since   time.Time
}

func newSpans(ctx context.Context) spans {
	parents, _ := ctx.Value(parentsKey{}).([]context.Context)
	if parents == nil && trace.SpanContextFromContext(ctx).IsSampled() {
		parents = []context.Context{ctx}
	}
	return spans{parents, time.Now()}
}

func (s spans) end(tracer trace.Tracer, proposed time.Time, commands int, err error) {
	for _, parent := range s.parents {
		_, queue := tracer.Start(parent, "queue", trace.WithTimestamp(s.since))
		queue.End(trace.WithTimestamp(proposed))
		_, commit := tracer.Start(parent, "commit", trace.WithTimestamp(proposed), trace.WithAttributes(attribute.Int("kgs.entry_commands", commands)))
		if err != nil {
			commit.SetStatus(codes.Error, err.Error())
		}
		commit.End()
	}
}
