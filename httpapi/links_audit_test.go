package httpapi

import (
	"bytes"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestLinksThatNeedAnAdminAreAudited(t *testing.T) {
	t.Parallel()
	check.Bubble(t, func(t *testing.T) {
		var log bytes.Buffer
		s := serverWith(t, Config{Service: newNode(t), AuditLogger: hclog.New(&hclog.LoggerOptions{Output: &log})})
		logOf := func(path, body string) string {
			log.Reset()
			s.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("POST", "http://localhost"+path, strings.NewReader(body)))
			return log.String()
		}

		const jobs = `{"url":"https://a.test/","alias":"jobs","history":{"restore":true}}`
		both := jobs + "\n" + strings.Replace(jobs, "jobs", "menu", 1)

		check.Equal(t, logOf("/v1/links", `{"url":"https://a.test/"}`), "")
		check.Equal(t, logOf("/v1/links/batch/preview", both), "")
		check.Contains(t, logOf("/v1/links", jobs), "path=/v1/links status=201", "restored=jobs")
		check.Contains(t, logOf("/v1/links/batch", both), "restored=menu also_requested=jobs")
		check.Contains(t, logOf("/v1/links", `{"url":"https://a.test/","history":{"created_by":"ann"}}`), "links=1")
	})
}
