package browser

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// A user returns some keys from their batch, and later others with the saved receipt.
func TestReturningSomeKeys(t *testing.T) {
	t.Parallel()
	p := open(t, 360, single(t).URL+"/ui/#keys")
	p.click("#take-keys")
	p.confirm()
	keys := strings.Fields(p.text("#taken pre"))

	// The page asks before a reload until both files are saved.
	check.DeepEqual(t, strings.Fields(p.download(func() { p.choose("#taken", "Download") })), keys)
	p.shows("#taken .warn", "download the receipt before")
	p.refuseReload()

	p.choose("#taken", "Return keys")
	p.click("dialog .primary")
	p.shows("dialog .fault", "Keys to return: enter at least one")
	p.fill("dialog [name=chosen]", keys[1])
	p.shows("dialog", "1 key will be returned")
	p.lists("dialog .fault", "")
	p.accessible("return-keys")
	p.confirm()
	p.lists("#taken pre", strings.Join([]string{keys[0], keys[2], keys[3], keys[4]}, "\n"))
	p.shows("#taken .warn", "download the receipt before")

	receipt := p.download(func() { p.choose("#taken", "Download receipt") })
	p.run(`setTimeout(() => location.reload())`)
	p.until(`$("#return-keys") && !$("#taken li")`)

	// One key that cannot be returned stops all.
	p.click("#return-keys")
	p.fill("dialog [name=receipt]", receipt)
	p.fill("dialog [name=keys]", strings.Join(keys[:3], "\r\n"))
	p.click("dialog .primary")
	p.shows("dialog .fault", keys[1]+" was returned before. No key was returned")

	p.fill("dialog [name=keys]", fmt.Sprintf("%s, %s %[1]s", keys[0], keys[2]))
	p.confirm()
	p.until(`document.querySelector("#spaces .col-issued").textContent === "2"`)
	p.quiet("status of 409")
}

func TestSigningOutAsksAboutUnsavedKeys(t *testing.T) {
	t.Parallel()
	node, admin := guarded(t)
	p := open(t, 1280, node.URL+"/ui/#keys")
	first, id := tokenOf(t, node, admin, "keys")
	p.signIn(first, "keys")
	p.click("#take-keys")
	p.confirm()

	p.click("#account")
	p.choose("#menu", "Forget the token")
	p.shows("dialog", "5 keys: Copy or download the keys and the receipt")
	p.choose("dialog", "Cancel")

	// The token ends. One of another name would discard the keys, and one of the same name brings them back.
	revoke := func(id string) {
		command(t, node, admin, "token", "revoke", id)
		p.until(`$("#sign-in") || !($("#progress") || document.dispatchEvent(new Event("kgs-unauthorized")))`)
	}
	revoke(id)
	p.enter("#secret", admin)
	p.shows("dialog", "To save what this page holds, sign in as keys.")
	p.accessible("another-owner")
	p.choose("dialog", "Cancel")
	p.until(`!$("#sign-in [aria-disabled]")`)
	second, id := tokenOf(t, node, admin, "keys")
	p.signIn(second, "keys")
	p.shows("#taken li", "5 keys")

	revoke(id)
	p.enter("#secret", admin)
	p.click("dialog .primary")
	p.until(`$("#role").textContent === "admin" && !document.querySelector("#taken li")`)
}

func TestKeysThatAreReturnedInAnotherSpelling(t *testing.T) {
	t.Parallel()
	node := single(t)
	command(t, node, "", "keyspace", "create", "pins", "--alphabet", "crockford32", "--length", "4", "--ignore-case")
	p := open(t, 1280, node.URL+"/ui/#keys/pins")
	p.choose("#keyspace-actions", "Take keys")
	p.confirm()
	keys := strings.Fields(p.text("#taken pre"))

	p.choose("#taken", "Return keys")
	hyphenated := keys[0][:2] + "-" + keys[0][2:]
	p.fill("dialog [name=keys]", strings.ReplaceAll(hyphenated, "0", "O")+" "+strings.ToLower(keys[1]))
	p.confirm()
	check.DeepEqual(t, strings.Fields(p.download(func() { p.choose("#taken", "Download") })), keys[2:])

	// The panel warns of a return whose outcome is unknown.
	p.intercept(`if (url.endsWith("return")) return refuse(504, { code: "outcome_unknown" })`)
	p.choose("#taken", "Return keys")
	p.fill("dialog [name=keys]", keys[2])
	p.click("dialog .primary")
	p.shows("#taken .notice", "starting with "+keys[2])
	p.choose("dialog", "Cancel")

	// A shortage does not claim that no keys are left.
	command(t, node, "", "keyspace", "update", "pins", "--floor", "1000000")
	p.choose("#keyspace-actions", "Take keys")
	p.enter("dialog [name=count]", "100000")
	p.shows("dialog .fault", "The key space has too few keys: ")
}
