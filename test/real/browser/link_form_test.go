package browser

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

func storedLink(t *testing.T, node *proc.Node, token, name string) (link client.Link) {
	t.Helper()
	check.NoError(t, json.Unmarshal([]byte(command(t, node, token, "links", "get", name, "--json")), &link))
	return link
}

func TestDuplicate(t *testing.T) {
	t.Parallel()
	for _, width := range widths {
		t.Run(fmt.Sprint(width), func(t *testing.T) { duplicateForAnotherChannel(t, width) })
	}
}

func duplicateForAnotherChannel(t *testing.T, width int64) {
	const mail, flyer = "go.example/mail", "go.example/flyer"
	node := single(t)
	command(t, node, "", "domains", "add", "go.example")
	command(t, node, "", "links", "create", "https://go.dev/", "--alias", "over", "--ttl", "1ms")
	command(t, node, "", "links", "import", "--keep-domains", tempFile(t, `{"domain":"go.example","alias":"mail",`+
		`"url":"https://shop.example/?utm_source=mail&utm_campaign=sale","title":"Sale","tags":["sale","a,b"],`+
		`"redirect":307,"max_visits":9,"forward_query":true,"expires_at":"2099-01-31T12:00:00Z","password":"sesame",`+
		`"rules":[{"device":"ios","url":"https://app.example/"}]}`))
	p := open(t, width, node.URL+"/ui/#links")

	// The copy differs only in what the user changes, and in what the page says.
	p.act(mail, "Duplicate")
	p.shows("#duplicate", "no password until you enter one")
	p.until(`$("#create [name=alias]").value === "" && $("#create [name=utm_source]").value === "mail"`)
	p.focused("#create [name=utm_source]")
	p.accessible("duplicate")
	p.fill("#create [name=alias]", "flyer")
	p.enter("#create [name=utm_source]", "flyer")
	p.shows("#link-list .new", "/flyer")
	p.lists("#duplicate p", "")

	got := storedLink(t, node, "", flyer)
	want := storedLink(t, node, "", mail)
	want.Key = "flyer"
	want.URL = "https://shop.example/?utm_source=flyer&utm_campaign=sale"
	want.HasPassword = false
	want.ShortURL = got.ShortURL
	want.CreatedAt = got.CreatedAt
	check.DeepEqual(t, got, want)

	// The next link gets nothing of a discarded copy.
	p.act(mail, "Duplicate")
	p.choose("#duplicate", "Discard")
	p.enter("#create [name=url]", "plain.example")
	p.shows("#link-list .new .name", "plain.example")
	plain := evaluate[string](p, `$("#link-list .new").dataset.key`)
	check.Equal(t, len(storedLink(t, node, "", plain).Rules), 0)

	// The copy of an expired link works.
	p.act("over", "Duplicate")
	p.shows("#duplicate", "has expired")
	p.enter("#create [name=alias]", "again")
	p.shows("#link-list .new", "/again")
	check.Equal(t, storedLink(t, node, "", "again").ExpiresAt, time.Time{})
	p.quiet("status of 503")
}

func TestEditingUTMParameters(t *testing.T) {
	t.Parallel()
	node := single(t)
	command(t, node, "", "links", "create", "https://shop.example/?x=%7e&utm_source=a+b&utm_term=t", "--alias", "sale")
	p := open(t, 360, node.URL+"/ui/#links")

	p.act("sale", "Edit")
	p.until(`$("dialog [name=utm_source]").value === "a b"`)
	p.fill("dialog [name=utm_term]", "")
	p.fill("dialog [name=utm_medium]", "print")
	p.accessible("edit-utm")
	p.confirm()
	p.lists("#link-list .name", "shop.example/?x=%7e&utm_source=a+b&utm_medium=print")

	// After a concurrent edit, the user's parameter goes into the colleague's URL.
	p.act("sale", "Edit")
	command(t, node, "", "links", "update", "sale", "--url", "https://new.example/?utm_source=theirs&utm_medium=web")
	p.enter("dialog [name=utm_source]", "mine")
	p.shows("dialog .fault", "someone else has changed")
	p.until(`$("dialog [name=utm_medium]").value === "web"`)
	p.confirm()
	p.lists("#link-list .name", "new.example/?utm_source=mine&utm_medium=web")
	p.quiet("status of 409", "status of 503")
}

func TestPuttingALinkBack(t *testing.T) {
	t.Parallel()
	const menu = "go.example/menu"
	node, admin := guarded(t)
	editor, _ := tokenOf(t, node, admin, "editor")
	command(t, node, admin, "domains", "add", "go.example")
	for _, alias := range []string{"menu", "live"} {
		command(t, node, admin, "links", "create", "https://old.example/", "--alias", alias, "--domain", "go.example")
	}
	command(t, node, admin, "links", "delete", menu, "--yes")

	p := open(t, 360, node.URL+"/ui/#links")
	shortenAs := func(token, role, alias string) {
		p.signIn(token, role)
		p.click("#show-options")
		p.fill("#create [name=domain]", "go.example")
		p.fill("#create [name=url]", "cafe.example/menu.pdf")
		p.fill("#create [name=title]", "Menu")
		p.enter("#create [name=alias]", alias)
	}

	// The offer is only for an admin, and only for a deleted link.
	shortenAs(editor, "editor", "menu")
	p.shows("#create .fault", "only an admin can put it back")
	p.signOut()
	shortenAs(admin, "admin", "live")
	p.shows("#create .fault", "in use")

	// Cancel keeps the form, and creates nothing.
	p.enter("#create [name=alias]", "menu")
	p.shows("dialog", "Put go.example/menu back?")
	p.accessible("put-back")
	p.choose("dialog", "Cancel")

	p.click("#create .primary")
	p.confirm()
	p.shows("#link-list .new .name", "Menu")
	p.focused("#link-list .new .copy")
	check.Equal(t, storedLink(t, node, admin, menu).URL, "https://cafe.example/menu.pdf")
	p.quiet("status of 401", "status of 409", "status of 503")
}

func TestTwoSchemes(t *testing.T) {
	t.Parallel()
	const url = "https://https://shop.example/sale"
	node := single(t)
	stored := `{"alias":"old","url":"` + url + `","history":{"restore":true,"created_at":"1999-01-31T12:00:00Z"}}`
	response, err := http.Post(node.URL+"/v1/links", "application/json", strings.NewReader(stored))
	check.NoError(t, err)
	response.Body.Close()
	check.Equal(t, response.StatusCode, http.StatusCreated)

	p := open(t, 360, node.URL+"/ui/#links")
	p.lists("#link-list .name", url)

	p.enter("#create [name=url]", url)
	p.shows("#create .fault", "twice")

	p.act("old", "Edit")
	p.enter("dialog [name=title]", "Sale")
	p.lists("#link-list .name", "Sale")

	// The page does not offer to put a link back with such a target.
	p.act("old", "Duplicate")
	command(t, node, "", "links", "delete", "old", "--yes")
	p.enter("#create [name=alias]", "old")
	p.shows("#create .fault", "twice")
	p.quiet("status of 400", "status of 503")
}
