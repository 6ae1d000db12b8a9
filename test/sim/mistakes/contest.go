package mistakes

// A contest is the time in which an admin runs two recoveries of one cluster, until one has yielded and reported its keys.
//
// Both continue at the same position, and only jumps keep their keys apart. The simulation turns
// jumps off. So if the loser serves alone before they meet, the winner issues its keys again, and
// the manual warns of that. All other repeats are faults: those of a key from before the
// recoveries, of a node's own key, of the winner's key by a loser that has not stopped in time,
// and of the loser's key after the two have met.
type contest struct {
	keys    map[*machine]map[string]bool // what each of the two has issued
	repeats map[*machine]string          // a key that it has issued after the other one
}

func newContest(one, other *machine) *contest {
	return &contest{
		keys:    map[*machine]map[string]bool{one: {}, other: {}},
		repeats: map[*machine]string{},
	}
}

// includes reports whether m is one of the two. A nil contest includes nobody.
func (c *contest) includes(m *machine) bool { return c != nil && c.keys[m] != nil }

// record notes that m has issued a key, and reports whether m itself had issued it before.
func (c *contest) record(m *machine, key string) (twice bool) {
	for other, keys := range c.keys {
		if other != m && keys[key] {
			c.repeats[m] = key
		}
	}

	twice = c.keys[m][key]
	c.keys[m][key] = true
	return twice
}

// endContest judges the loser, gives up its links, and books the keys of both. The caller holds mu.
func (w *world) endContest(winner, loser *machine) {
	c := w.books.contest
	w.books.contest = nil

	if key, ok := c.repeats[loser]; ok {
		w.violateLocked("distinct keys", "%s issues %s before it yields, as did %s", loser, key, winner)
	}

	for key := range c.keys[winner] {
		w.books.keys.add(winner.name+" after its recovery", key)
	}
	for key := range c.keys[loser] {
		if w.books.links[key].by == loser {
			delete(w.books.links, key)
		}
		w.books.keys.add(loser.name+" before it yielded", key)
	}
}
