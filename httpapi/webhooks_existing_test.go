package httpapi

import (
	"net/http"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestAWebhookIsCreatedIfItDoesNotExist(t *testing.T) {
	const (
		secret = "whsec_MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIz"
		body   = `{"if_not_exists":true,"url":"https://crm.example/","name":"crm","events":["link.deleted","link.created"],"domain":"*",` +
			`"visits_interval":"1h","batch_size":5,"headers":{"X-Key":"sesame"},"paused":true,"secret":"` + secret + `"}`
	)

	withHookedCluster(t, 1, func(t *testing.T, c *hookedCluster) {
		post := func(body string) exchange { return send(t, c.s, "POST", "/v1/webhooks", body) }
		var made struct{ ID string }
		post(body).wantStatus(http.StatusCreated).wantText(secret).decode(&made)
		send(t, c.s, "PATCH", "/v1/webhooks/"+made.ID, `{"paused":false}`).wantSuccess()

		for _, same := range []string{
			body,
			strings.NewReplacer("1h", "60m", "X-Key", "x-key", `"link.deleted","link.created"`, `"link.created","link.deleted"`).Replace(body),
			`{"if_not_exists":true,"url":"https://crm.example/"}`,
		} {
			post(same).wantStatus(http.StatusOK).wantText(made.ID, `"state":"active"`).wantNoText("whsec_")
		}

		for _, other := range []struct{ old, new, detail string }{
			{"crm.example", "erp.example", `url "https://crm.example/", not "https://erp.example/"`},
			{`"crm"`, `"erp"`, `name "crm", not "erp"`},
			{`"link.deleted",`, "", `events "link.created,link.deleted", not "link.created"`},
			{`"*"`, `"default"`, `domain "", not "default"`},
			{"1h", "2h", `visits_interval "1h", not "2h"`},
			{":5", ":6", "batch_size 5, not 6"},
			{"sesame", "simsim", "other headers"},
			{"MDEy", "AAAA", "another secret"},
		} {
			post(strings.Replace(body, other.old, other.new, 1)).
				wantProblem(http.StatusConflict, "webhook_exists", made.ID+" has "+other.detail).
				wantNoText("sesame", "simsim", "whsec_")
		}

		check.Equal(t, len(check.Must(c.Node("n1").Webhooks(t.Context(), cluster.Linearizable))), 1)
		post(`{"url":"https://crm.example/"}`).wantStatus(http.StatusCreated)
	})
}
