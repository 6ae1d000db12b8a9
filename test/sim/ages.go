package sim

import "time"

// ages: all clocks move on in one step, as after machines that slept. What has waited for
// its time since the last step expires: returned keys, idempotency records, links.
var ages = &fault{name: "a day or a month goes by", run: func(n *nemesis, name string) {
	since := n.w.now() - time.Duration(n.w.aged.Load())
	if since < ageEach {
		return
	}
	d := 25*time.Hour + n.between(0, time.Hour)
	if n.random.IntN(4) == 0 {
		d += 30 * 24 * time.Hour
	}
	n.w.aged.Store(int64(n.w.now()))
	n.w.passed.Add(int64(d))
	n.w.note("%s: %s", name, d)
	n.struck = true
	for _, p := range n.w.alive() { // clients wake up too
		if op, ok := n.w.repeats.draw(n.random); ok {
			n.w.probes.Go(func() { n.w.ask(p, op, "", patience) })
		}
	}
}}

// ageEach is longer than any request takes: a front end that does not ask for 10 minutes
// on end is forgotten, and so would be its request if it slept twice.
const ageEach = patience + 2*slack
