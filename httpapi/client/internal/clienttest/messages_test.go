package clienttest

import (
	"context"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// clientOf returns a client with two addresses, at both of which handler answers.
func clientOf(t *testing.T, handler http.HandlerFunc) *client.Client {
	c, err := client.New(client.Config{
		Addrs:      []string{"http://a.example", "http://b.example"},
		HTTPClient: &http.Client{Transport: inProcess{handler}},
		Timeout:    time.Second,
	})
	check.NoError(t, err)
	return c
}

func TestTextOfAProblem(t *testing.T) {
	for want, problem := range map[string]client.Error{
		"invalid_url: want https://":      {Code: "invalid_url", Title: "Invalid target URL", Detail: "want https://"},
		"invalid_url: Invalid target URL": {Code: "invalid_url", Title: "Invalid target URL"},
		"not_found: /x":                   {Code: "not_found", Title: "Not found", Detail: "/x"},
		"link_not_found: No such link: x": {Code: "link_not_found", Title: "No such link", Detail: "x"},
		"invalid_times: Never active: x":  {Code: "invalid_times", Title: "Never active", Detail: "x"},
	} {
		check.Equal(t, problem.Error(), want)
	}
}

// The deadline is not the cause if a node has named one, but callers can still detect it.
func TestTextBeginsWithWhatANodeSaid(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		_, err := clientOf(t, body(503, "")).GetLink(t.Context(), "x")
		check.Equal(t, err.Error(), "http://a.example, http://b.example: HTTP status 503: Service Unavailable")

		_, err = clientOf(t, problem(503, "no_leader")).GetLink(t.Context(), "x")
		refusal, _ := errors.AsType[*client.Error](err)
		check.Equal(t, err.Error(), refusal.Error()+" (http://a.example, http://b.example)")
		check.ErrorIs(t, err, context.DeadlineExceeded)
	})
}

func TestReadHasNoOutcomeWhateverTheNodeSays(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		_, err := clientOf(t, problem(504, "outcome_unknown")).Verify(t.Context(), "gifts", "x")
		if err == nil || errors.Is(err, client.ErrOutcomeUnknown) {
			t.Errorf("got %v, want an error other than ErrOutcomeUnknown", err)
		}
	})
}
