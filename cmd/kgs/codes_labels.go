package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
)

const (
	maxLabelsCompared = 10_000
	maxSimilarLabels  = 5
)

// noteUnknownLabel explains an empty list if no batch has the label. It ignores errors, because the
// list itself is right.
func noteUnknownLabel(ctx context.Context, s *remote.Session, keyspace, label string) {
	if label == "" {
		return
	}
	for range s.Takes(ctx, keyspace, label) {
		return // a batch, or an error
	}

	advice := "'kgs codes labels' lists the labels"
	if similar := similarLabels(ctx, s, keyspace, label); len(similar) > 0 {
		advice = "did you mean " + strings.Join(similar, " or ") + "?"
	}
	fmt.Fprintf(s.Stderr, "note: no batch has the label %q; %s\n", label, advice)
}

// similarLabels returns some of the labels that the user may have meant, in quotes.
func similarLabels(ctx context.Context, s *remote.Session, keyspace, typed string) (similar []string) {
	compared := 0
	for known, err := range s.Labels(ctx, keyspace) {
		if err != nil || compared == maxLabelsCompared || len(similar) == maxSimilarLabels {
			break
		}

		compared++
		if known.Label != "" && areSimilar(known.Label, typed) {
			similar = append(similar, strconv.Quote(known.Label))
		}
	}
	return similar
}

// areSimilar reports whether, apart from case, one text contains the other, or they differ by one typo.
func areSimilar(a, b string) bool {
	a, b = strings.ToLower(a), strings.ToLower(b)
	if strings.Contains(a, b) || strings.Contains(b, a) {
		return true
	}

	x, y := []rune(a), []rune(b)
	for len(x) > 0 && len(y) > 0 && x[0] == y[0] {
		x, y = x[1:], y[1:]
	}
	for len(x) > 0 && len(y) > 0 && x[len(x)-1] == y[len(y)-1] {
		x, y = x[:len(x)-1], y[:len(y)-1]
	}

	isSwap := len(x) == 2 && len(y) == 2 && x[0] == y[1] && x[1] == y[0]
	return isSwap || max(len(x), len(y)) == 1
}
