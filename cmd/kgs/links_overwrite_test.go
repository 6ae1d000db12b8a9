package main

import (
	"encoding/csv"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/internal/textfile"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// onlyColumns returns a table with the columns for which keep is true.
func onlyColumns(table string, keep func(name string) bool) string {
	rows := check.Must(csv.NewReader(strings.NewReader(table)).ReadAll())

	var cut []byte
	for _, row := range rows {
		var cells []string
		for i, name := range rows[0] {
			if keep(name) {
				cells = append(cells, row[i])
			}
		}
		cut = append(cut, textfile.CSVLine(',', cells...)...)
	}
	return string(cut)
}

func TestP15_AnOverwriteNamesTheLinksThatItOpens(t *testing.T) {
	links := linksAt(t, oneNode(t))
	cases := []struct{ key, saved, now, planned, done string }{
		{"a", ``, `,"password":"new"`, "lose a password", "lost a password"},
		{"b", `,"password":"old"`, `,"password":"new"`, "have a password replaced", "had a password replaced"},
		{"c", ``, `,"paused":true`, "lose a pause", "lost a pause"},
		{"d", ``, `,"max_visits":1`, "lose a visit limit", "lost a visit limit"},
		{"e", `,"max_visits":2`, `,"max_visits":1`, "get a higher visit limit", "got a higher visit limit"},
		{"f", ``, `,"expires_at":"2098-01-01"`, "lose an expiry", "lost an expiry"},
		{"g", `,"expires_at":"2099-01-01"`, `,"expires_at":"2098-01-01"`, "get a later expiry", "got a later expiry"},
		{"h", ``, `,"not_before":"2099-01-01"`, "lose a start time", "lost a start time"},
		{"i", `,"not_before":"2098-01-01"`, `,"not_before":"2099-01-01"`, "get an earlier start", "got an earlier start"},
	}

	// The link "same" keeps its password, and gets a limit back. It loses only that edit.
	saved := `{"alias":"same","url":"https://a.example/","password":"same","max_visits":1}` + "\n"
	var now string
	for _, c := range cases {
		saved += fmt.Sprintf(`{"alias":%q,"url":"https://a.example/"%s}`+"\n", c.key, c.saved)
		now += fmt.Sprintf(`{"alias":%q,"url":"https://b.example/"%s}`+"\n", c.key, c.now)
	}
	links(saved, "import -", cli.ExitOK, "")
	export := links("", "export", cli.ExitOK, "")

	const counts = "changes by field: expires_at 2, max_visits 3, not_before 2, password 2, paused 1, url 9\n"
	const edited = " an edit that is newer than the file: a, b, c, d, e, f, g, h, i, same\n"
	planned := counts + "10 links would lose" + edited
	done := counts + "10 links lost" + edited
	for _, i := range []int{6, 5, 8, 7, 4, 3, 2, 1, 0} { // the order of the report
		planned += fmt.Sprintf("1 link would %s: %s\n", cases[i].planned, cases[i].key)
		done += fmt.Sprintf("1 link %s: %s\n", cases[i].done, cases[i].key)
	}

	for _, command := range []string{"restore - --all --overwrite", "import - --overwrite"} {
		links(now, "import - --overwrite", cli.ExitOK, "")
		links("", "update same --max-visits 0", cli.ExitOK, "")

		links(export, command+" --dry-run", cli.ExitOK, planned)
		links(export, command, cli.ExitOK, done)
		links(export, "restore - --all", cli.ExitOK, "unchanged 10")
	}
}

func TestP15_ARestoreKeepsTheFieldsWithoutAColumn(t *testing.T) {
	c := newSavedCluster(t)
	table := c.links("", "export --csv --text-keys", cli.ExitOK, "")
	const restore = "restore - --all --overwrite"

	for _, gone := range []string{"title", "tags", "redirect", "expires_at", "not_before", "max_visits", "forward_query", "rules", "password", "paused", "owner", "created_at"} {
		cut := onlyColumns(table, func(name string) bool { return !strings.Contains(name, gone) })
		c.links(cut, restore, cli.ExitOK, "unchanged 12")
	}

	// New URLs change nothing else.
	urls := onlyColumns(table, func(name string) bool { return slices.Contains([]string{"key", "url", "domain"}, name) })
	c.links(strings.ReplaceAll(urls, "a.example", "b.example"), restore, cli.ExitOK, "changes by field: url 12\n")
	c.links(c.export, restore, cli.ExitOK, "changes by field: url 12\n")

	// Only a whole line of an export means that a missing member is empty.
	c.links(`{"key":"locked","url":"https://a.example/locked","alias":true}`, restore, cli.ExitOK, "unchanged 1")
	c.links("", "pause once", cli.ExitOK, "")
	c.links(c.export, restore+" --ignore paused", cli.ExitOK, "unchanged 12")
	c.links(c.export, restore, cli.ExitOK, "lost a pause: once")
}

func TestP15_ARowNeverChangesAnotherLink(t *testing.T) {
	c := savedCluster{addr: oneNode(t)}
	links := linksAt(t, c.addr)
	c.run(t, "domains add go.example.com")
	links("alias,url\njobs,https://a.example/\n1.1,https://a.example/\n", "import -", cli.ExitOK, "")
	before := links("", "export", cli.ExitOK, "")

	const header = "key,url,short_url\n"
	const decimal = header + "1.1,https://b.example/,https://s.example/1.10\n"
	const mixed = header + "1.1,https://a.example/,https://s.example/1.1\njobs,https://b.example/,https://go.example.com:8443/jobs\n"

	for _, command := range []string{"restore - --all --overwrite", "import - --overwrite --keep-domains=false", "import - --overwrite --keep-domains=false --dry-run"} {
		links(decimal, command, cli.ExitServer, `has the key "1.10", not "1.1"`)
		links(mixed, command, cli.ExitServer, "use --domain go.example.com")
		links(strings.ReplaceAll(mixed, "go.example.com", "gone.example"), command, cli.ExitServer, "belongs to the domain gone.example")
	}
	links(decimal, "restore - 1.10 --overwrite", cli.ExitServer, "a spreadsheet may have changed")
	links("alias,url,domain\njobs,https://b.example/,go.example.com\n", "import - --overwrite --keep-domains=false", cli.ExitServer, "use --keep-domains")
	check.Equal(t, links("", "export", cli.ExitOK, ""), before)

	// The advice works, and leaves the rows of the default domain out.
	check.Equal(t, links(mixed, "restore - --all --domain go.example.com", cli.ExitOK, ""), "go.example.com/jobs\thttps://b.example/\n")
}

func TestP15_AnyFileWithKeysCanBeRestored(t *testing.T) {
	c := savedCluster{addr: oneNode(t)}
	links := linksAt(t, c.addr)
	c.run(t, "domains add go.example.com")

	for _, tt := range []struct{ file, flags, domain string }{
		{"alias,url\nmenu,https://a.example/\n", "", ""},
		{"alias,url\nmenu,https://a.example/\n", "--domain go.example.com", "go.example.com/"},
		{"alias,url,domain\nmenu,https://a.example/,Go.Example.com\n", "", "go.example.com/"},
		{"Kurz;Ziel;PIN\nmenu;https://a.example/;1234\n", "--map Kurz=key --ignore PIN", ""},
		{"Bitlink,Long URL\nbit.ly/menu,https://a.example/\n", "", ""},
		{"shortCode,longUrl,domain\nmenu,https://a.example/,DEFAULT\n", "", ""},
		{`{"menu":"https://a.example/"}`, "", ""},
	} {
		got := links(tt.file, "restore - --all "+tt.flags, cli.ExitOK, "restored 1,")
		check.Equal(t, got, tt.domain+"menu\thttps://a.example/\n")
		links("", "delete --domain * --query a.example --yes", cli.ExitOK, "deleted 1 link")
	}

	// The refusal of a deleted alias has a command that works.
	refusal := kgs.Run(t, "", "links", "create", "https://a.example/", "--alias", "menu", "--domain", "go.example.com", "--addr", c.addr).Want(t, cli.ExitServer)
	_, advice, _ := strings.Cut(refusal.Stderr, "echo '")
	advice, _, _ = strings.Cut(advice, ")")
	row, command, _ := strings.Cut(advice, "' | kgs links ")
	got := links(strings.Replace(row, "URL", "https://a.example/", 1), command, cli.ExitOK, "")
	check.Equal(t, got, "go.example.com/menu\thttps://a.example/\n")

	links(links("", "export", cli.ExitOK, ""), "restore - menu", cli.ExitServer, "no link menu, but it has go.example.com/menu")
}

func TestRestoreDoesNotAdviseToRepeatAnUpdateThatWasUndone(t *testing.T) {
	c := newSavedCluster(t)
	c.links("", "update jobs --url https://wrong.example/", cli.ExitOK, "")
	newer := c.links("", "export", cli.ExitOK, "")
	c.links(c.export, "restore - --all", cli.ExitServer, "--overwrite puts its fields back")

	c.run(t, "snapshot restore --yes "+c.backup)
	c.links(newer, "restore - --all", cli.ExitServer, "if you have restored a backup to undo them, leave it at that")
}

func TestSpreadsheetExportHasAByteOrderMark(t *testing.T) {
	c := newSavedCluster(t)
	sheet := c.links("", "export --spreadsheet", cli.ExitOK, "")

	withoutVersions := regexp.MustCompile(`,(version|\d+)\n`).ReplaceAllString(sheet, "\n")
	check.Equal(t, withoutVersions, textfile.ByteOrderMark+c.links("", "export --csv --text-keys", cli.ExitOK, ""))
	check.Contains(t, sheet, `,"hr;sale",`)
	c.links(sheet, "restore - --all --overwrite", cli.ExitOK, "unchanged 12")
	c.links(strings.Replace(sheet, textfile.ByteOrderMark, "ï»¿", 1), "restore - --all --overwrite", cli.ExitLocal, "garbled")
	c.links("", "export --spreadsheet --json", cli.ExitLocal, "")
}

func TestASpreadsheetUndoesNoLaterChange(t *testing.T) {
	links := linksAt(t, oneNode(t))
	links("alias,url\nmine,https://a.example/old\nfixed,https://a.example/\nheld,https://a.example/\ngone,https://a.example/\nsame,https://a.example/\nanew,https://a.example/\n",
		"import -", cli.ExitOK, "")
	sheet := strings.Replace(links("", "export --spreadsheet", cli.ExitOK, ""), "/old", "/new", 1) + "added,https://a.example/\n"

	links("", "update fixed --url https://b.example/", cli.ExitOK, "")
	links("", "pause held same", cli.ExitOK, "")
	links("", "resume same", cli.ExitOK, "")
	links("", "delete gone", cli.ExitOK, "")

	const changed = "it was changed since the export, and differs in "
	for _, want := range []string{"fixed: " + changed + "url", "held: " + changed + "paused", "gone: it was deleted since the export"} {
		links(sheet, "restore - --all --overwrite --dry-run", cli.ExitServer, want)
	}
	check.Equal(t, links(sheet, "restore - --all --overwrite", cli.ExitServer, "refused 3"), "mine\thttps://a.example/new\nadded\thttps://a.example/\n")

	// A cut-down export is still one, but the column of another table means nothing.
	links("Key,URL,Version\n'fixed,https://a.example/,0 \n", "restore - --all --overwrite", cli.ExitServer, changed)
	links("key,url,version\nanew,https://b.example/,7\n", "restore - --all --overwrite", cli.ExitOK, "")

	// A damaged version does not switch the check off.
	links("key,url,version\n'fixed,https://a.example/,#REF!\n", "restore - --all --overwrite", cli.ExitServer, "its version is not a number")
	links("key,url,version\n'fixed,https://b.example/,#REF!\n", "restore - --all --overwrite", cli.ExitOK, "unchanged 1")

	check.Equal(t, links(sheet, "restore - fixed --overwrite", cli.ExitOK, ""), "fixed\thttps://a.example/\n")
	check.Contains(t, links(sheet, "restore - --all --overwrite --ignore version", cli.ExitOK, ""), "gone\t")
}

func TestAnUnreadableDateChangesALinkButCreatesNone(t *testing.T) {
	links := linksAt(t, oneNode(t))
	links("alias,url\nkept,https://a.example/\ngone,https://a.example/\n", "import -", cli.ExitOK, "")
	links("", "delete gone", cli.ExitOK, "")

	const table = "key,url,created_at\nkept,https://b.example/,3/4/2020\ngone,https://b.example/,3/4/2020\nnew,https://b.example/,3/4/2020\n"
	check.Equal(t, links(table, "restore - --all --overwrite", cli.ExitServer, "--ignore created_at"), "kept\thttps://b.example/\n")
}

func TestP15_ACutDownExportKeepsItsTexts(t *testing.T) {
	links := linksAt(t, oneNode(t))
	links(`{"alias":"jobs","url":"https://a.example/","title":"Sale; -5%","tags":["Smith, J"]}`, "import -", cli.ExitOK, "")

	for _, table := range []string{
		"key,url,domain,title,tags\n'jobs,https://a.example/,,Sale;' -5%,\"Smith, J\"\n",
		"key,url,short_url,note\njobs,https://a.example/,https://s.example/jobs,ask Ann\n",
		"key,url,short_url,clicks\n'jobs,https://a.example/,https://s.example/jobs,5\n",
	} {
		links(table, "restore - --all --overwrite", cli.ExitOK, "unchanged 1")
	}
}

func TestP15_ACutDownLineKeepsTheOwner(t *testing.T) {
	c := newSavedCluster(t)
	const line = `{"key":"once","url":"https://a.example/once","alias":true,"created_at":"2020-01-02T03:04:05.678Z"}`

	c.links(line, "restore - --all --overwrite", cli.ExitOK, "unchanged 1")
}

func TestP15_AnImportedLinkComesBackInItsDomain(t *testing.T) {
	c := savedCluster{addr: oneNode(t)}
	links := linksAt(t, c.addr)
	c.run(t, "domains add go.example.com")

	const dub = `{"domain":"dub.sh","key":"sale","url":"https://a.example/","shortLink":"https://dub.sh/sale"}`
	check.Equal(t, links(dub, "restore - sale", cli.ExitOK, ""), "sale\thttps://a.example/\n")

	branded := strings.ReplaceAll(dub, "dub.sh", "old.example")
	links(branded, "restore - --all", cli.ExitServer, "use --ignore domain")
	links(branded, "restore - --all --ignore domain", cli.ExitOK, "unchanged 1")

	const shlink = "domain,shortCode,shortUrl,longUrl\n,sale,https://go.example.com/sale,https://b.example/\n"
	links(shlink, "restore - --all --overwrite", cli.ExitServer, "use --domain go.example.com")
	got := links(shlink, "restore - --all --domain go.example.com", cli.ExitOK, "")
	check.Equal(t, got, "go.example.com/sale\thttps://b.example/\n")
}

func TestP15_ACutDownExportPutsAPastExpiryBack(t *testing.T) {
	c := newSavedCluster(t)
	table := onlyColumns(c.links("", "export --csv", cli.ExitOK, ""), func(name string) bool { return name != "created_at" })
	c.links("", "update over --ttl 1h", cli.ExitOK, "")

	c.links(table, "restore - --all --overwrite", cli.ExitOK, "changes by field: expires_at 1\n")
}

func TestRestoreTrimsOnlyAPastedTarget(t *testing.T) {
	links := linksAt(t, oneNode(t))

	links(`{"alias":"pasted","url":"https://a.example/a\u200b"}`, "restore - --all", cli.ExitOK, "")
	links(`{"alias":"saved","url":"https://a.example/b\u200b","created_at":"2020-01-02T00:00:00Z"}`, "restore - --all", cli.ExitOK, "")

	table := links("", "export --csv", cli.ExitOK, "")
	check.Contains(t, table, "https://a.example/a,")
	check.Contains(t, table, "https://a.example/b\u200b,")
}
