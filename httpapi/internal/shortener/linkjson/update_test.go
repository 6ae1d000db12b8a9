package linkjson

import (
	"net/http/httptest"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/internal/web/problem"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestOnlyAnAdminRestoresInAnUpdate(t *testing.T) {
	body := []byte(`{"url":"https://a.example/","restore":true}`)
	r := httptest.NewRequest("PATCH", "/v1/links/a", nil)

	_, err := DecodeUpdate(nil, Creator{IsEditor: true}, body, r)
	check.Error(t, err)
	check.Equal(t, problem.From(err).Kind, problem.Forbidden)

	update, err := DecodeUpdate(nil, Creator{IsEditor: true, IsAdmin: true}, body, r)
	check.NoError(t, err)
	check.Equal(t, update.Restore, true)
}
