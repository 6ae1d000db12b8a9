package browser

import (
	"fmt"
	"testing"
)

// A user tags a URL for a campaign, pauses its link instead of deleting it, and moves its target.
func TestCampaign(t *testing.T) {
	t.Parallel()
	for _, width := range widths {
		t.Run(fmt.Sprint(width), func(t *testing.T) { lookAfterCampaign(t, width) })
	}
}

func lookAfterCampaign(t *testing.T, width int64) {
	node := single(t)
	command(t, node, "", "domains", "add", "go.example.com")
	p := open(t, width, node.URL+"/ui/#links?domain=go.example.com")
	p.until(`$("#create [name=domain]").value === "go.example.com"`)
	p.click("#show-options")
	p.shows("#options", "Expired links are kept for ever")
	p.fill("#create [name=alias]", "sale")
	p.fill("#create [name=utm_campaign]", "a&b")
	p.fill("#create [name=url]", "https://old.example/p?x=%7e+1&utm_source=a+b&&utm_term=t&y#f?utm_term=z")
	p.until(`$("#create [name=utm_source]").value === "a b"`)
	p.fill("#create [name=utm_term]", "")
	p.accessible("utm")
	p.click("#create .primary")
	const key, rest = "go.example.com/sale", "/p?x=%7e+1&utm_source=a+b&&y&utm_campaign=a%26b#f?utm_term=z"
	p.lists("#link-list .name", "old.example"+rest)
	p.until(`$("#create [name=domain]").value === "go.example.com"`)

	p.act(key, "Delete")
	p.shoot("delete")
	p.choose("dialog", "Pause instead")
	p.lists("#link-list .badge", "Paused")
	p.click("#select-page")
	p.accessible("bulk-paused")
	p.click("#bulk-resume")
	p.confirm()
	p.lists("#link-list .badge", "")

	p.click("#bulk-retarget")
	p.shows("dialog .names", key)
	p.fill("dialog [name=from_url]", "older.example")
	p.enter("dialog [name=to_url]", "new.example")
	p.shows("dialog .moves", "Searched for targets that begin with https://older.example")
	p.shoot("no-targets")
	p.fill("dialog [name=from_url]", "old.example")
	p.enter("dialog [name=to_url]", "new.example")
	p.shows("dialog .report", "1 link will change")
	p.lists("dialog ins", "https://new.example"+rest)
	p.accessible("retarget")
	p.confirm()
	p.lists("#link-list .name", "new.example"+rest)

	p.part("cluster")
	p.click("#change-retention")
	p.enter("dialog [name=keep_expired]", "365")
	p.shows(".retention", "365 days")
	p.accessible("retention")

	command(t, node, "", "links", "create", "https://go.dev/", "--alias", "over", "--ttl", "1ms")
	p.run(`location.hash = "#links/over"`)
	p.shows("#link-notice", "will be deleted with its statistics on")
	p.accessible("expired")
	p.quiet("status of 503")
}
