package main

import (
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestP15_AnOverwriteNamesTheLinksThatWereEditedSince(t *testing.T) {
	links := linksAt(t, oneNode(t))
	const dates = "2020-01-01,2021-01-01T10:00:00.5Z"
	links("alias,url,created_at,updated_at\n"+
		"never,https://a.example/,,\nafter,https://a.example/,,\n"+
		"before,https://a.example/,"+dates+"\nboth,https://a.example/,"+dates+"\n", "import -", cli.ExitOK, "")

	sheet := strings.ReplaceAll(links("", "export --csv", cli.ExitOK, ""), "a.example", "b.example")
	lines := strings.ReplaceAll(links("", "export", cli.ExitOK, ""), "a.example", "b.example")
	without := func(column string) string {
		return onlyColumns(sheet, func(name string) bool { return name != column })
	}
	links("", "update after --title Corrected", cli.ExitOK, "")
	links("", "update both --title Corrected", cli.ExitOK, "")

	const named = " an edit that is newer than the file: after, both\n"
	for _, command := range []string{"restore - --all --overwrite --dry-run", "import - --overwrite --dry-run"} {
		for _, file := range []string{sheet, lines, without("created_at"), strings.ReplaceAll(sheet, "T10:00:00.5Z", " 10:00:00")} {
			links(file, command, cli.ExitOK, "2 links would lose"+named)
		}
		links(without("updated_at"), command, cli.ExitOK, "edited after the export cannot be named")
	}
	links(sheet, "restore - --all --overwrite", cli.ExitOK, "2 links lost"+named)
}

func TestARestoredColumnChangesWhatItNames(t *testing.T) {
	links := linksAt(t, oneNode(t))
	links("alias,url,ios_url,paused\napp,https://a.example/,https://a.example/ios,true\n", "import -", cli.ExitOK, "")
	restore := func(column, cell, want string) {
		t.Helper()
		links("key,url,"+column+"\napp,https://a.example/,"+cell+"\n", "restore - --all --overwrite", cli.ExitOK, want)
	}

	restore("android_url", "https://a.example/android", "changes by field: rules 1\n")
	restore("android_url", "https://a.example/android", "unchanged 1")
	check.Contains(t, links("", "export", cli.ExitOK, ""), "https://a.example/ios")

	restore("Status", "", "unchanged 1")
	restore("Status", "OK", "unchanged 1")
	restore("Status,paused", "Active,true", "another column pauses the link")
	restore("Status", "Active", "1 link lost a pause: app")
}

func TestTheFirstValidRowGetsARepeatedAlias(t *testing.T) {
	links := linksAt(t, oneNode(t))

	for n, command := range []string{"import -", "import - --overwrite", "restore - --all", "restore - --all --overwrite"} {
		alias := fmt.Sprint("sale", n)
		file := fmt.Sprintf("alias,url\n%[1]s,ftp://a.example/\n%[1]s,https://first.example/\n%[1]s,https://second.example/\n", alias)

		links(file, command+" --dry-run", cli.ExitServer, "line 3 has another link")
		check.Equal(t, links(file, command, cli.ExitServer, "line 3 has another link"), alias+"\thttps://first.example/\n")
	}

	const expired = "alias,url,expires_at\nsale0,https://first.example/,\nsale0,https://second.example/,2020-01-01\n"
	links(expired, "restore - --all --overwrite", cli.ExitServer, "line 2 has another link")
}

// Only the cluster knows that it refuses the row with a loop.
func TestARefusedRowLeavesItsAlias(t *testing.T) {
	addr := oneNode(t)
	kgs.Run(t, "", "cluster", "retention", "--set", "30d", "--addr", addr).Want(t, cli.ExitOK)
	links := linksAt(t, addr)
	const header = "alias,url,created_at,expires_at\n"
	const expired = "sale,https://old.example/,2020-01-01,2020-02-01\n"
	const valid = "sale,https://first.example/,,\nsale,https://second.example/,,\n"
	loop := "sale," + addr + "/x,,\n"

	links(header+expired+valid, "import - --dry-run", cli.ExitServer, "line 3 has another link")

	for n, command := range []string{"import -", "import - --overwrite"} {
		for _, gap := range []int{0, 1000} { // rows, which put the others into a later batch
			alias := fmt.Sprint("sale", n, "-", gap)
			file := header + expired + strings.Repeat("x,,,\n", gap) + loop + expired + valid
			file = strings.ReplaceAll(file, "sale", alias)

			for range 2 {
				got := links(file, command, cli.ExitServer, fmt.Sprintf("line %d has another link", gap+5))
				check.Equal(t, got, alias+"\thttps://first.example/\n")
			}
		}
	}

	check.Equal(t, kgs.Run(t, "", "cluster", "retention", "--set", "forever", "--addr", addr).Code, cli.ExitOK)
	links(header+expired+valid, "import - --dry-run", cli.ExitServer, "line 2: the link has expired, and line 4 has")
}

func TestALostResponseIsNoEarlierImport(t *testing.T) {
	node, err := url.Parse(oneNode(t))
	check.NoError(t, err)

	var loses atomic.Bool
	proxy := httputil.NewSingleHostReverseProxy(node)
	proxy.ModifyResponse = func(r *http.Response) error {
		if r.Request.URL.Path == "/v1/links/batch" && loses.Swap(false) {
			panic(http.ErrAbortHandler)
		}
		return nil
	}
	addr := clitest.API(t, map[string]http.HandlerFunc{"/": proxy.ServeHTTP})

	imports := func(rows string, isLost bool) (afterSummary string) {
		loses.Store(isLost)
		got := kgs.Run(t, "alias,url,created_at\n"+rows, "links", "import", "-", "--addr", addr)
		check.Equal(t, got.Code, cli.ExitOK)

		_, afterSummary, _ = strings.Cut(got.Stderr, "links/s\n")
		return afterSummary
	}
	const first, second, keyless = "a,https://a.example/,2020-01-01\n", "b,https://b.example/,2020-01-01\n", ",https://c.example/,2020-01-01\n"

	check.Equal(t, imports(first, true), "")
	check.Contains(t, imports(first+second, true), "1 of them existed before")
	check.Contains(t, imports(keyless, true), "1 of them were in a repeated request")
	check.Contains(t, imports(keyless, false), "1 of them existed before")
}

func TestTheAdviceForAFileWithoutKeysWorks(t *testing.T) {
	links := linksAt(t, oneNode(t))

	for _, tt := range []struct{ cell, field, key string }{
		{"jobs", "code", "jobs"},
		{"/wiki/", "code", "wiki"},
		{"https://s.example/chat", "short_url", "chat"},
	} {
		file := "Old,New\n" + tt.cell + ",https://a.example/\n"
		const command = "restore - --all --map New=url"

		links(file, command, cli.ExitLocal, "--map COLUMN="+tt.field)
		check.Equal(t, links(file, command+" --map Old="+tt.field, cli.ExitOK, ""), tt.key+"\thttps://a.example/\n")
	}
}
