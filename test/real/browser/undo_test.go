package browser

import (
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// everyField has links with all that an export keeps.
const everyField = `{"key":"full","alias":true,"url":"https://go.dev/","title":"=Grüße","tags":["a;b","old"],"redirect":307,` +
	`"created_at":"2020-01-01T00:00:00Z","updated_at":"2021-01-01T00:00:00Z","not_before":"2020-06-01T00:00:00Z","expires_at":"2999-01-01T00:00:00Z",` +
	`"max_visits":9,"visits":4,"total_visits":12,"paused":true,"forward_query":true,"password":"sesame",` +
	`"rules":[{"device":"ios","url":"https://go.dev/ios"}],"owner":"write","created_by":"ann","updated_by":"bob"}
{"key":"full","alias":true,"domain":"go.example","url":"https://go.dev/other","tags":["old"],"created_at":"2020-01-01T00:00:00Z","owner":""}
`

// After Undo, an export is what it was before the deletion.
func TestUndoingADeletion(t *testing.T) {
	t.Parallel()
	node, admin := guarded(t)
	kgs := func(args ...string) string { return command(t, node, admin, args...) }
	export := func() string { return kgs("links", "export", "--to", "csv", "--domain", "*") }
	kgs("domains", "add", "go.example")
	kgs("links", "import", tempFile(t, everyField))
	kgs("links", "create", "https://go.dev/generated")
	before := export()

	p := open(t, 360, node.URL+"/ui/#links")
	p.signIn(admin, "admin")
	undo := func() {
		t.Helper()
		p.choose("#deleted", "Undo")
		p.lists("#link-count, #deleted li", "3 links")
		check.Equal(t, export(), before)
	}

	p.click("#select-page", "#bulk-delete")
	p.shows("dialog .hint", "go.example/full")
	p.shows("dialog", "Pause instead")
	p.confirm()
	p.lists("#link-count, #deleted strong", "0 links|Deleted 3 links")
	p.accessible("deleted")
	undo()

	p.act("go.example/full", "Delete")
	p.confirm()
	p.lists("#link-count, #deleted .dim", "2 links|go.example/full")
	undo()

	// The response is lost, and the user gives up.
	p.intercept(`if (url.includes("bulk/delete") && !options.body.includes("dry_run") && await node(url, options)) return refuse(500, { title: "Lost" })`)
	p.act("full", "Delete")
	p.click("dialog .primary")
	p.shows("dialog .fault", "Lost")
	p.choose("dialog", "Cancel")
	p.lists("#deleted .dim", "full")
	undo()
	p.quiet("status of 401", "status of 503")
}

// A writer deletes all that matches a filter, and an admin puts the links back from the writer's file.
func TestTheFileOfDeletedLinks(t *testing.T) {
	t.Parallel()
	node, admin := guarded(t)
	kgs := func(args ...string) string { return command(t, node, admin, args...) }
	export := func() string { return kgs("links", "export", "--to", "csv", "--domain", "*") }
	writer, _ := tokenOf(t, node, admin, "write")
	kgs("domains", "add", "go.example")
	kgs("links", "import", tempFile(t, strings.Replace(everyField, `"owner":""`, `"owner":"write"`, 1)))
	kgs("links", "create", "https://go.dev/", "--alias", "admins", "--tag", "old")
	command(t, node, writer, "links", "import", tempFile(t, "url,tags\n"+strings.Repeat("https://go.dev/many,old\n", 58)))
	before := export()

	p := open(t, 1280, node.URL+"/ui/#links?tag=old")
	p.signIn(writer, "write")
	p.lists("#link-count", "61 links")
	p.click("#select-page", "#select-matching", "#bulk-delete")
	p.shows("dialog .hint", "and 40 more")
	p.confirm()
	p.lists("#deleted :is(strong, .acts button)", "Deleted 60 links|Download")
	file := p.download(func() { p.choose("#deleted", "Download") })
	check.True(t, !strings.Contains(file, "admins"), "the file has only deleted links")

	p.signOut()
	p.signIn(admin, "admin")
	p.importFile(file, "an admin can import it with “Put back deleted links”")
	p.preview(file)
	p.click("dialog [name=restore]")
	p.until(`$(".import").ariaBusy === "false"`)
	p.click("dialog .primary")
	p.shows("dialog .report", "Imported 60 links.")
	check.Equal(t, export(), before)
}
