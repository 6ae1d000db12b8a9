package httpapi

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// violation is one difference between an exchange and openapi.yaml.
type violation struct {
	id   string // the same for all exchanges that break the same rule in the same way
	text string
}

// report fails the test for each violation in err, a result of faults, that no test of this process has
// reported yet. One undocumented member would otherwise fail every test that gets such an answer.
func (s *specification) report(t testing.TB, r *http.Request, w *httptest.ResponseRecorder, err error) {
	if err == nil {
		return
	}

	t.Helper()
	route, _ := s.find(r)
	for _, v := range violationsIn(err, r.Method+" "+route.Path) {
		if _, isKnown := s.reported.LoadOrStore(v.id, true); !isKnown {
			t.Errorf("not as openapi.yaml has it (reported only once): %s\n%s %s %v\n%d %.500s",
				v.text, r.Method, r.URL, r.Header, w.Code, w.Body)
		}
	}
}

// violationsIn splits an error into its violations. A violation of a schema has the same id in all
// operations that share the schema. Any other violation belongs to its operation.
func violationsIn(err error, operation string) (all []violation) {
	for cause := err; cause != nil; cause = errors.Unwrap(cause) {
		switch cause := cause.(type) {
		case *openapi3.SchemaError:
			return []violation{{
				id:   fmt.Sprintf("%p %s %v", cause.Schema, cause.Reason, cause.Origin),
				text: cause.Error(),
			}}
		case openapi3.MultiError:
			for _, part := range cause {
				all = append(all, violationsIn(part, operation)...)
			}
			return all
		}
	}
	return []violation{{id: operation + " " + err.Error(), text: err.Error()}}
}

// errorRecorder keeps the messages of a test's errors.
type errorRecorder struct {
	testing.TB
	messages []string
}

func (r *errorRecorder) Errorf(format string, args ...any) {
	r.messages = append(r.messages, fmt.Sprintf(format, args...))
}

func TestEachViolationIsReportedOnce(t *testing.T) {
	t.Parallel()
	shared := specificationFor(t)
	s := &specification{T: shared.T, templates: shared.templates}
	reports := func(target string, status int, body string) []string {
		r := httptest.NewRequest("GET", target, nil)
		w := httptest.NewRecorder()
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		w.WriteString(body)

		recorder := &errorRecorder{TB: t}
		s.report(recorder, r, w, s.faults(r, "", w, true))
		return recorder.messages
	}

	// Two violations in one answer are reported separately, and a new one is not hidden by known ones.
	undocumented := openapi3.NewObjectSchema().WithoutAdditionalProperties()
	members := func(value map[string]any) []string {
		recorder := &errorRecorder{TB: t}
		err := fmt.Errorf("the body: %w", undocumented.VisitJSON(value, openapi3.MultiErrors()))
		s.report(recorder, httptest.NewRequest("GET", "/v1/cluster", nil), httptest.NewRecorder(), err)
		return recorder.messages
	}
	check.Equal(t, len(members(map[string]any{"a": "1", "b": "1"})), 2)
	check.DeepEqual(t, members(map[string]any{"a": "2"}), nil)
	later := members(map[string]any{"a": "3", "c": "3"})
	check.Equal(t, len(later), 1)
	check.Contains(t, later[0], `property "c" is unsupported`, "GET /v1/cluster")

	// A violation outside a schema is reported once for each operation.
	check.Equal(t, len(reports("/v1/links/a", http.StatusTeapot, "{}")), 1)
	check.DeepEqual(t, reports("/v1/links/b", http.StatusTeapot, "{}"), nil)
	check.Equal(t, len(reports("/v1/cluster", http.StatusTeapot, "{}")), 1)
}
