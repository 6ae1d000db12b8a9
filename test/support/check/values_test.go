package check

import (
	"fmt"
	"io"
	"maps"
	"strings"
	"testing"

	"google.golang.org/protobuf/types/known/wrapperspb"
)

// recorder keeps the message of a failed check.
type recorder struct{ message string }

func (r *recorder) Helper() {}

func (r *recorder) Fatalf(format string, args ...any) { r.message = fmt.Sprintf(format, args...) }

func TestAFailedCheckSaysWhatItGotAndWanted(t *testing.T) {
	wrapped := fmt.Errorf("reading: %w", io.EOF)
	type private struct{ n int }

	for _, c := range []struct {
		check func(T)
		want  string // "" if the check passes
	}{
		{func(t T) { Equal(t, 1, 1) }, ""},
		{func(t T) { Equal(t, "", "a") }, `got "", want "a"`},
		{func(t T) { NotEqual(t, 1, 2) }, ""},
		{func(t T) { NotEqual(t, 1, 1) }, "got 1, want another value"},
		{func(t T) { Less(t, 1, 2) }, ""},
		{func(t T) { Less(t, 2, 2) }, "got 2, want less than 2"},
		{func(t T) { Greater(t, 2, 1) }, ""},
		{func(t T) { Greater(t, 2, 2) }, "got 2, want more than 2"},
		{func(t T) { True(t, true, "it rains") }, ""},
		{func(t T) { True(t, false, "it rains") }, "want that it rains, got the opposite"},
		{func(t T) { False(t, false, "it rains") }, ""},
		{func(t T) { False(t, true, "it rains") }, "it rains, want the opposite"},
		{func(t T) { DeepEqual(t, []private{{1}}, []private{{1}}) }, ""},
		{func(t T) { DeepEqual(t, []private{{1}}, []private{{2}}) }, "(-want +got)"},
		{func(t T) { DeepEqual(t, wrapperspb.Int32(1), wrapperspb.Int32(1)) }, ""},
		{func(t T) { DeepEqual(t, wrapperspb.Int32(1), wrapperspb.Int32(2)) }, "(-want +got)"},
		{func(t T) { Contains(t, "abc", "a", "c") }, ""},
		{func(t T) { Contains(t, "abc", "a", "d") }, `got "abc", want it to contain "d"`},
		{func(t T) { NoError(t, nil, nil) }, ""},
		{func(t T) { NoError(t, nil, io.EOF) }, `got the error "EOF", want none`},
		{func(t T) { Error(t, wrapped, "reading") }, ""},
		{func(t T) { Error(t, nil) }, "got no error, want one"},
		{func(t T) { Error(t, nil, "disk") }, `got no error, want one that contains ["disk"]`},
		{func(t T) { Error(t, io.EOF, "disk") }, `got "EOF", want it to contain "disk"`},
		{func(t T) { ErrorIs(t, wrapped, io.EOF, "reading") }, ""},
		{func(t T) { ErrorIs(t, nil, nil) }, ""},
		{func(t T) { ErrorIs(t, nil, io.EOF) }, `got no error, want the error "EOF"`},
		{func(t T) { ErrorIs(t, io.EOF, nil) }, `got the error "EOF", want no error`},
		{func(t T) { ErrorIs(t, wrapped, io.EOF, "disk") }, `want it to contain "disk"`},
	} {
		var got recorder
		c.check(&got)

		if !strings.Contains(got.message, c.want) || c.want == "" && got.message != "" {
			t.Errorf("got the message %q, want %q", got.message, c.want)
		}
	}
}

func TestMustReturnsTheValueOrPanics(t *testing.T) {
	Equal(t, Must(7, nil), 7)

	defer func() { Equal[any](t, recover(), io.EOF) }()
	Must(7, io.EOF)
}

func TestDiffLeavesOutEqualEntries(t *testing.T) {
	want := map[string]int{}
	for i := range 100 {
		want[fmt.Sprint("old", i)] = i
	}
	got := maps.Clone(want)
	Equal(t, Diff(got, want), "")

	got["new"] = 7
	diff := Diff(got, want)
	Contains(t, strings.Join(strings.Fields(diff), " "), `+ "new": 7`)
	Less(t, strings.Count(diff, "\n"), 10)
}
