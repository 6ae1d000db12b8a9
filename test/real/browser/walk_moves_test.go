package browser

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"
)

// A move is something that the user of the random walk can do.
type move struct {
	name   string
	weight int
	isOpen bool // the page offers it
	run    func(*walk, sight)
}

func (w *walk) chooseMove(s sight) move {
	inList, hasSelection := s.View == "links", s.Selected != ""
	mayTick := inList && len(s.tickable()) > 0
	mayChangeLink := s.View == "link" && slices.ContainsFunc(s.Facts, func(text string) bool { return strings.HasPrefix(text, "CopyEdit") })

	var open []move
	for _, m := range []move{
		{"search", 1, inList, (*walk).search},
		{"filter", 2, inList, (*walk).filter},
		{"tick a row", 3, mayTick, (*walk).tickRow},
		{"tick the page", 6, mayTick && !hasSelection, clicking("#select-page")},
		{"select all", 3, s.offers("select-matching"), clicking("#select-matching")},
		{"next page", 3, s.offers("next"), clicking("#next")},
		{"previous page", 2, s.offers("previous"), clicking("#previous")},
		{"change a row", 5, mayTick, (*walk).changeRow},
		{"change the selection", 7, hasSelection, (*walk).changeSelection},
		{"create a link", 1, inList, (*walk).createLink},
		{"undo", 3, s.HasUndo, (*walk).undo},
		{"open a link", 1, inList && len(s.Rows) > 0, (*walk).openLink},
		{"change the link", 3, mayChangeLink, (*walk).changeOpenLink},
		{"open the tags", 1, inList, opening("tags")},
		{"change a tag", 3, s.View == "tags" && len(s.Rows) > 0, (*walk).changeTag},
		{"open the tokens", 1, inList && w.isAdmin(), opening("tokens")},
		{"create a token", 4, s.View == "tokens", (*walk).createToken},
		{"go back", 3, !inList, (*walk).goBack},
	} {
		if m.isOpen {
			open = append(open, slices.Repeat([]move{m}, m.weight)...)
		}
	}
	return pick(w, open...)
}

func clicking(selector string) func(*walk, sight) {
	return func(w *walk, _ sight) { w.click(selector) }
}

func opening(view string) func(*walk, sight) {
	return func(w *walk, _ sight) {
		w.run(fmt.Sprintf(`location.hash = "#%s"`, view))
		w.until(fmt.Sprintf(`$("#%s")`, view))
	}
}

// tickable returns the ids of the rows that the user may change. If some are ticked, it returns only those.
func (s sight) tickable() []string {
	all := slices.DeleteFunc(slices.Clone(s.Rows), func(r row) bool { return !r.MayTick })
	if ticked := slices.DeleteFunc(slices.Clone(all), func(r row) bool { return !r.IsTicked }); len(ticked) > 0 {
		all = ticked
	}
	return sight{Rows: all}.ids()
}

func (w *walk) goBack(s sight) {
	w.run("history.back()")
	w.until(fmt.Sprintf("location.hash !== %q && !$('#%s')", s.Hash, s.View))
}

func (w *walk) search(sight) {
	w.setFilter("search", pick(w, "", "", "k1", "/k1", "/k2", "blue", "example"))
}

func (w *walk) filter(sight) {
	if w.oneIn(4) {
		w.setFilter("order", pick(w, "", "key", "updated"))
	} else {
		w.setFilter("state", pick(w, "", "paused", "active"))
	}
}

func (w *walk) setFilter(name, value string) {
	w.fill("#search [name="+name+"]", value)
	w.until(fmt.Sprintf(`(new URLSearchParams(location.hash.split("?")[1]).get(%q) ?? "") === %q`, name, value))
}

func (w *walk) tickRow(s sight) {
	mayTick := slices.DeleteFunc(slices.Clone(s.Rows), func(r row) bool { return !r.MayTick })
	w.clickInRow(pick(w, mayTick...).ID, "input")
}

func (w *walk) openLink(s sight) {
	if w.clickInRow(pick(w, s.ids()...), ".name") {
		w.until(`$("#link")`)
	}
}

// clickInRow returns false if the row is gone. The page updates itself, so it may have learned of the other client.
func (w *walk) clickInRow(id, selector string) (isThere bool) {
	w.holdStill()
	element := fmt.Sprintf("#link-list [data-key=%q] %s", id, selector)
	isThere = evaluate[bool](w.page, fmt.Sprintf("!!$(%q)", element))
	if isThere {
		w.click(element)
	}
	return isThere
}

// holdStill keeps the list from updating itself for a moment, as a pointer on its way to a row does.
func (w *walk) holdStill() {
	w.run(`$("#link-table")?.dispatchEvent(new Event("pointermove"))`)
}

func (w *walk) changeRow(s sight) {
	id := pick(w, s.tickable()...)
	if w.clickInRow(id, ".col-menu button") {
		w.changeLink(id, "#menu")
	}
}

func (w *walk) changeOpenLink(s sight) {
	w.changeLink(strings.TrimPrefix(s.Hash, "#links/"), "#link-actions")
}

// changeLink uses one of the buttons for a link within an element.
func (w *walk) changeLink(id, within string) {
	defer w.closeAll()
	label := pick(w, "Pause|Resume", "Pause|Resume", "Edit", "Delete")
	button := fmt.Sprintf(`$$("%s button").find((el) => /^(%s)$/.test(el.textContent))`, within, label)
	label = evaluate[string](w.page, button+`?.textContent ?? ""`)
	w.t.Logf("  %s %s", label, id)

	switch label {
	case "": // the link has another owner by now
	case "Pause", "Resume":
		want := w.world.links()
		if link, exists := want[id]; exists && w.mayChange(link) {
			link.IsPaused = label == "Pause"
			want[id] = link
		}
		w.clickOnceOrTwice(button)
		w.await(isIdle)
		w.wantChanged(w.world.changedSince(want))
	default:
		w.clickOn(button)
		if label == "Edit" {
			w.fill("dialog [name="+pick(w, "title", "tags")+"]", w.fresh())
		}
		o, hasActed := w.confirmDialog([]string{id})
		if _, existed := o.before[id]; hasActed && existed {
			w.wantChanged(o.changed, id)
		} else {
			w.wantChanged(o.changed)
		}
	}
}

func (w *walk) mayChange(link linkState) bool { return w.isAdmin() || link.Owner == writerName }

func (w *walk) wantChanged(got []string, want ...string) {
	w.t.Helper()
	if !slices.Equal(got, want) {
		w.t.Fatalf("these links are not as the page announced: got the changes %v, want %v", got, want)
	}
}

func (w *walk) changeSelection(s sight) {
	w.holdStill()
	if s = w.look(); s.Selected == "" {
		return
	}

	action := pick(w, "delete", "delete", "pause", "resume", "tags", "expiry")
	w.t.Logf("  %s with %s", action, s.Selected)
	w.click("#bulk-" + action)
	switch action {
	case "tags":
		w.fill("dialog [name="+pick(w, "add_tags", "remove_tags")+"]", pick(w, tags...))
	case "expiry":
		w.fill("dialog [name=expires_at]", pick(w, "2098-01-01T00:00", "2099-01-01T00:00"))
	}

	o, hasActed := w.confirmDialog(s.tickable())
	if !hasActed {
		return
	}

	query, _ := url.ParseQuery(strings.TrimPrefix(s.Hash, "#links?"))
	isOnlyPage := !s.offers("next") && !s.offers("previous")
	for _, id := range o.changed {
		at := slices.Index(s.ids(), id)
		if at >= 0 && !s.Rows[at].IsTicked && !strings.HasPrefix(s.Selected, "All") || at < 0 && isOnlyPage || !o.before[id].matches(query) {
			w.t.Fatalf("%s has changed %s, which is not selected in the list. The page had %s and %q", action, id, s.Facts[0], s.Selected)
		}
	}
	w.wantAsAnnounced(o)
}

func (w *walk) changeTag(s sight) {
	tag := pick(w, s.ids()...)
	if w.oneIn(3) {
		w.act(tag, "Delete")
	} else {
		w.act(tag, "Rename")
		w.fill("dialog input", pick(w, w.fresh(), "red"))
	}

	if o, hasActed := w.confirmDialog(nil); hasActed {
		w.wantAsAnnounced(o)
	}
}

func (w *walk) undo(sight) {
	panel := evaluate[announcement](w.page, `({ Text: $("#deleted strong").innerText, Names: $("#deleted .dim").innerText })`)
	before := w.world.links()
	w.forgetToasts()
	w.clickOnceOrTwice(`$$("#deleted button").find((el) => el.textContent === "Undo")`)
	w.await(`!$("#deleted [aria-disabled]") && ` + isIdle)
	w.closeAll()
	w.wantAsAnnounced(outcome{panel, before, w.world.changedSince(before), w.report()})
}

func (w *walk) createLink(sight) {
	before := w.world.links()
	w.fill("#create [name=url]", "https://example.org/"+w.fresh())
	w.submit(`$("#create .primary")`)

	if changed := w.world.changedSince(before); len(changed) != 1 {
		w.t.Fatalf("the form has created %v, want one link", changed)
	}
	if fault := evaluate[string](w.page, `$("#create .fault")?.innerText ?? ""`); fault != "" {
		w.t.Fatalf("the form has created its link, and says: %s", fault)
	}
	w.isStale = true // a new link stays at the top until the next refresh
}

func (w *walk) createToken(sight) {
	name := w.fresh()
	before := len(w.world.tokens())
	w.fill("#new-token [name=role]", "keys")
	w.fill("#new-token [name=name]", name)
	w.fill("#new-token [name=ttl]", "1h")
	w.submit(`$("#new-token .primary")`)
	if evaluate[bool](w.page, `!!$("dialog")`) { // it asks about the secret of the last token
		w.confirm()
		w.shows("#made-token", name)
	}

	var got []string
	for _, token := range w.world.tokens()[before:] {
		got = append(got, fmt.Sprintf("name %q, role %s, expires: %t", token.Name, token.Role, token.ExpiresAt.After(time.Now())))
	}
	if want := fmt.Sprintf("name %q, role keys, expires: true", name); !slices.Equal(got, []string{want}) {
		w.t.Fatalf("the form has created the tokens %q, want only %q", got, want)
	}
	w.shows("#made-token", name)
}
