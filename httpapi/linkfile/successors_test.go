package linkfile

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestAnExpiredLinkLeavesItsAliasToALaterRow(t *testing.T) {
	const table = `alias,url,created,valid until
sale,https://a.test/2021,2021-06-01,2021-07-31
fair,https://a.test/2021,2021-06-01,2021-07-31
sale,https://a.test/2022,2022-06-01,2022-07-31
fair,https://a.test/2022,2022-06-01,2022-07-31
sale,https://a.test/now,2024-06-01,2099-07-31
sale,https://a.test/2023,2023-06-01,2023-07-31
`
	f := check.Must(Open(strings.NewReader(table), Options{KeepHistory: true, Now: time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)}))

	var got []string
	for row, err := f.Next(); err != io.EOF; row, err = f.Next() {
		check.NoError(t, err)
		got = append(got, fmt.Sprintf("%d %s %v", row.Line, row.Link.Alias, row.Fault))
	}

	const refusal = "  the link has expired, and line 6 has another link with the alias sale"
	check.DeepEqual(t, got, []string{"2" + refusal, "3 fair <nil>", "4" + refusal, "5 fair <nil>", "6 sale <nil>", "7 sale <nil>"})
}

func TestAllExpiredLinksOfOneLineLeaveTheirAlias(t *testing.T) {
	const expired = `{"alias":"sale","url":"https://a.test/old","created_at":"2021-06-01","expires_at":"2021-07-31"},`
	document := "[" + expired + expired + `{"alias":"sale","url":"https://a.test/now"}]`
	f := check.Must(Open(strings.NewReader(document), Options{KeepHistory: true}))

	var imported []string
	for row, err := f.Next(); err != io.EOF; row, err = f.Next() {
		check.NoError(t, err)
		if row.Fault == nil {
			imported = append(imported, row.Link.URL)
		}
	}
	check.DeepEqual(t, imported, []string{"https://a.test/now"})
}
