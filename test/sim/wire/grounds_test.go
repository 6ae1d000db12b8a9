package wire

import (
	"testing"

	"github.com/kgs-cluster/kgs/test/support/oracle"
)

func TestUnfoundedAnswers(t *testing.T) {
	create, update := oracle.Op{Kind: oracle.Create, URL: "u"}, oracle.Op{Kind: oracle.Update, Key: "k", URL: "u"}
	standalone := oracle.Op{Kind: oracle.Create, URL: "u", Keyspace: "pins", Standalone: true}
	for _, c := range []struct {
		op           oracle.Op
		status       int
		body         string
		token, sound bool
	}{
		{create, 201, `{"key":"k","url":"u"}`, false, true},
		{create, 201, `{"key":"k",`, false, false},
		{update, 200, `{"key":"k","url":"old"}`, false, false},
		{update, 404, `{"code":"link_not_found"}`, false, true},
		{create, 404, `{"code":"keyspace_not_found"}`, false, false},
		{create, 409, `{"code":"key_bound"}`, false, false},
		{create, 409, `{"code":"upgrade_pending"}`, false, false},
		{create, 400, `{"code":"invalid_url"}`, true, false},
		{create, 401, `{"code":"unauthorized"}`, true, true},
		{create, 401, `{"code":"unauthorized"}`, false, false},
		{standalone, 409, `{"code":"keyspace_standalone"}`, false, true},
		{standalone, 201, `{"key":"k","url":"u"}`, false, false},
		{create, 409, `{"code":"keyspace_standalone"}`, false, false},
		{oracle.Op{Kind: oracle.Take, Idempotency: "job"}, 409, `{"code":"keys_returned"}`, false, true},
		{oracle.Op{Kind: oracle.Take}, 409, `{"code":"keys_returned"}`, false, false},
		{create, 503, `{"code":"no_leader"}`, false, true},
	} {
		Decode(&c.op, Answer{Heard: true, Status: c.status, Body: []byte(c.body)})
		if why := Unfounded(c.op, Occasion{Token: c.token}); (why == "") != c.sound {
			t.Errorf("%s, %d %s: got the objection %q, want an objection: %t",
				c.op.Kind, c.status, c.body, why, !c.sound)
		}
	}
}
