package browser

import "testing"

// If the response to a creation is lost, the page does not create another link. If a request is refused
// temporarily, the page retries it and shows that it is waiting. After any retry, it tells what has happened.
func TestLostAnswers(t *testing.T) {
	t.Parallel()
	p := open(t, 1280, single(t).URL+"/ui/#links")
	p.lists("#link-count", "0 links")
	p.run(`const later = setTimeout;
		window.attempt = 0;
		window.setTimeout = (work, ms) => {
			if (ms > 25_000) window.giveUp = work; // how long a node may be silent
			return later(work, ms <= 3000 ? ms / 10 : ms);
		}`)
	p.intercept(`switch (options.method === "POST" && ++attempt) {
		case 1: return new Promise((_, fail) => options.signal.addEventListener("abort", fail));
		case 2: return refuse(429, { code: "too_many_requests" });
		case 3: return new Response("", { status: 502 }); // a proxy's
		case 4:
			await node(url, options);
			return new Response(new ReadableStream({ start: (body) => body.error(new Error("cut off")) }));
	}`)
	p.enter("#create [name=url]", "https://go.dev/")
	p.until(`$("#progress") && $("#create .primary[aria-disabled]")`)
	p.run("giveUp()")
	p.until(`$("#link-list .new") && !$("#progress")`)
	p.lists("#link-count", "1 link")

	// The node carries out the next change. Then the page gets these answers instead of the node's.
	lose := func(answers string) {
		p.run(`window.answers = [` + answers + `]; window.isMade = false`)
		p.intercept(`if (!options.headers["Idempotency-Key"] || !answers.length) return;
			while (!isMade) isMade = (await node(url, options)).status < 500;
			return refuse(...answers.shift())`)
	}
	p.recordToasts()
	pauseOrResume := func(item string) {
		p.click("#link-list .col-menu button")
		p.choose("#menu", item)
	}

	// A refusal of the retries says nothing about the first attempt. After a resume, a pause is no repeat of that attempt.
	lose(`[503, {}], ...Array(4).fill([503, { code: "busy", title: "Busy" }])`)
	pauseOrResume("Pause")
	p.until(`said.includes("Busy. An earlier attempt may have taken effect.")`)
	p.lists("#link-list .badge", "Paused")
	pauseOrResume("Resume")
	p.lists("#link-list .badge", "")
	pauseOrResume("Pause")
	p.lists("#link-list .badge", "Paused")

	// The retry finds the link below the new beginning, but has not left it out.
	p.click("#select-page", "#bulk-retarget")
	p.fill("dialog [name=from_url]", "go.dev")
	p.fill("dialog [name=to_url]", "go.dev/new")
	p.click("dialog .primary")
	p.shows("dialog .report", "1 link will change")
	lose(`[502, {}]`)
	p.click("dialog .primary")
	p.lists("dialog .report", "Changed 1 link, except any that changed meanwhile. An answer may have been lost: the node confirmed only 0. ")
	p.choose("dialog", "Close")

	// The node repeats the answers to these changes.
	p.part("keys")
	p.click("#new-space")
	p.fill("dialog [name=name]", "orders")
	lose(`[502, {}]`)
	p.confirm()
	p.until(`said.includes("Created orders")`)

	p.choose("#keyspace-actions", "Take keys")
	lose(`[502, {}]`)
	p.confirm()
	p.choose("#taken", "Return keys")
	p.choose("dialog", "Choose all 5")
	lose(`[502, {}]`)
	p.confirm()
	p.until(`said.includes("Returned 5 keys")`)
}

// The page handles the answers that only large clusters give.
func TestRareAnswers(t *testing.T) {
	t.Parallel()
	node := single(t)
	for _, key := range []string{"first", "second"} {
		command(t, node, "", "links", "create", "https://go.dev/", "--alias", key)
	}
	p := open(t, 1280, node.URL+"/ui/#links")
	p.lists(firstKey, "/second")

	p.act("first", "Edit")
	p.fill("dialog [name=title]", "Mine")
	p.confirm()
	p.lists("#link-list .name", "go.dev|Mine")

	p.intercept(`if (/order=newest/.test(url)) return refuse(503, { code: "index_building", progress: 37 })`)
	p.reread()
	p.shows("#links-notice", "37 %")
	p.intercept("")
	p.lists("#links-notice, "+firstKey, "/second")

	// A bulk action resumes at the step that failed.
	p.intercept(`if (!url.includes("bulk") || options.body.includes("dry_run")) return;
		window.step = (window.step ?? 0) + 1;
		if (!JSON.parse(options.body).cursor) return Response.json({ count: step, next_cursor: "YQ" });
		return step === 2 ? refuse(409, { title: "Refused" }) : Response.json({ count: 1, skipped: 2, next_cursor: null })`)
	p.click("#select-page", "#bulk-pause", "dialog .primary")
	p.shows("dialog", "Paused at least 1 of 2 links. Try again to continue. Refused")
	p.click("dialog .primary")
	p.shows("dialog", "Paused 2 links. Left out: 2 links of other owners.")
	p.choose("dialog", "Close")

	// A search continues after an empty page, and a failed one is no longer shown as in progress.
	p.intercept(`if (!url.includes("search=")) return;
		if (!url.includes("cursor=")) return Response.json({ links: [], next_cursor: "YQ", total: 0, total_exact: false });
		return url.includes("fails") ? refuse(400, { title: "Refused" }) : node(url.replace("&cursor=YQ", ""), options)`)
	p.fill("[name=search]", "mine")
	p.lists("#link-count, #link-list .name", "1 link|Mine")
	p.fill("[name=search]", "fails")
	p.lists("#link-count, #links-fault, #link-list .name", "|Refused")
}

// The user goes on while an answer is on its way.
func TestLateAnswers(t *testing.T) {
	t.Parallel()
	node := single(t)
	seed(t, node, 3)
	p := open(t, 1280, node.URL+"/ui/#links?order=key")
	p.lists("#link-count", "3 links")
	meanwhile := func(request string, start func(), js string) {
		t.Helper()
		p.run("window.release = null")
		p.intercept(`if (!release && (options.method + url).includes("` + request + `")) await new Promise((go) => { release = go; })`)
		start()
		p.until("release")
		p.run(js + "; release()")
		p.until(`!$("#progress")`)
	}

	meanwhile("search=", func() { p.fill("[name=search]", "k001") }, `$("#select-page").click()`)
	if evaluate[bool](p, `!!$("#bulk")`) {
		t.Errorf("the search found %s, with %s", p.text("#link-count"), p.text("#selected"))
	}

	p.act("k001", "Edit")
	command(t, node, "", "links", "update", "k001", "--title", "Theirs")
	p.recordToasts()
	meanwhile("PATCH", func() { p.enter("dialog [name=title]", "Mine") }, `$("dialog").close()`)
	if !evaluate[bool](p, `said.includes("Not saved")`) {
		t.Error("an edit failed silently after its dialog was closed")
	}

	meanwhile("batch", func() {
		p.click("#files")
		p.choose("#menu", "Import")
		p.upload(tempFile(t, "https://go.dev/"))
		p.click("dialog .primary")
	}, `$("dialog").close()`)
	if !evaluate[bool](p, `said.includes("Imported 1 link")`) {
		t.Error("a cancelled import did not say what it had created")
	}

	meanwhile("POST", func() {
		p.enter("#create [name=url]", "go.dev/1")
	}, `$("#create [name=url]").value = "go.dev/2"`)
	if got := evaluate[string](p, `$("#create [name=url]").value`); got != "go.dev/2" {
		t.Errorf("the next URL became %q", got)
	}
	p.focused("#create [name=url]")
}
