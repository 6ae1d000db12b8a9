package check

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"strings"

	gocmp "github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"
)

// T is the part of testing.T that the checks of values need. A property test's rapid.T has it too.
//
// A failed check ends the test, and prints what it got and what it wanted. Like t.Fatal, it must
// run on the test's goroutine.
type T interface {
	Helper()
	Fatalf(format string, args ...any)
}

// Equal checks that got == want.
func Equal[V comparable](t T, got, want V) {
	if got != want {
		t.Helper()
		t.Fatalf("got %s, want %s", show(got), show(want))
	}
}

// NotEqual checks that got != other.
func NotEqual[V comparable](t T, got, other V) {
	if got == other {
		t.Helper()
		t.Fatalf("got %s, want another value", show(got))
	}
}

// Less checks that got < limit.
func Less[V cmp.Ordered](t T, got, limit V) {
	if !(got < limit) {
		t.Helper()
		t.Fatalf("got %s, want less than %s", show(got), show(limit))
	}
}

// Greater checks that got > limit.
func Greater[V cmp.Ordered](t T, got, limit V) {
	if !(got > limit) {
		t.Helper()
		t.Fatalf("got %s, want more than %s", show(got), show(limit))
	}
}

// True checks a flag. The claim says what it means if the flag is set, such as "the link is an
// alias". To compare two values, use a check that can print them.
func True(t T, got bool, claim string) {
	if !got {
		t.Helper()
		t.Fatalf("want that %s, got the opposite", claim)
	}
}

// False is the opposite of True. Here too, the claim says what it means if the flag is set.
func False(t T, got bool, claim string) {
	if got {
		t.Helper()
		t.Fatalf("%s, want the opposite", claim)
	}
}

// DeepEqual checks that slices, maps, structs or protobuf messages have the same contents.
func DeepEqual[V any](t T, got, want V) {
	if diff := Diff(got, want); diff != "" {
		t.Helper()
		t.Fatalf("the values differ (-want +got):\n%s", diff)
	}
}

// Diff returns the differences that DeepEqual would print, or "" if there are none. A line of
// want starts with "-", and a line of got with "+". Use Diff in a test that has its own message,
// or that continues after a failure.
func Diff[V any](got, want V) string {
	allFields := gocmp.Exporter(func(reflect.Type) bool { return true })
	return gocmp.Diff(want, got, protocmp.Transform(), allFields)
}

// Contains checks that got contains each of the parts.
func Contains(t T, got string, parts ...string) {
	for _, part := range parts {
		if !strings.Contains(got, part) {
			t.Helper()
			t.Fatalf("got %q, want it to contain %q", got, part)
		}
	}
}

// NoError checks that all errors are nil.
func NoError(t T, errs ...error) {
	if err := errors.Join(errs...); err != nil {
		t.Helper()
		t.Fatalf("got the error %q, want none", err)
	}
}

// Must returns v, and panics if err is not nil. It is for calls that only prepare a test, and
// may run on any goroutine.
func Must[V any](v V, err error) V {
	if err != nil {
		panic(err)
	}
	return v
}

// Error checks that err is an error whose text contains each of the parts.
func Error(t T, err error, parts ...string) {
	t.Helper()

	switch {
	case err == nil && len(parts) == 0:
		t.Fatalf("got no error, want one")
	case err == nil:
		t.Fatalf("got no error, want one that contains %q", parts)
	default:
		Contains(t, err.Error(), parts...)
	}
}

// ErrorIs checks that err wraps want, and that its text contains each of the parts. If want is
// nil, err must be nil too.
func ErrorIs(t T, err, want error, parts ...string) {
	t.Helper()

	switch {
	case !errors.Is(err, want):
		t.Fatalf("got %s, want %s", showError(err), showError(want))
	case len(parts) > 0:
		Error(t, err, parts...)
	}
}

// show quotes text, so that spaces and empty strings are visible.
func show(v any) string {
	if text, ok := v.(string); ok {
		return fmt.Sprintf("%q", text)
	}
	return fmt.Sprintf("%+v", v)
}

func showError(err error) string {
	if err == nil {
		return "no error"
	}
	return fmt.Sprintf("the error %q", err)
}
