package identity

// table is a decision table. The first row that applies to the input decides. The last row applies
// to every input.
type table[In, Out any] []rule[In, Out]

// rule is one row of a table. Tests have a case for each name.
type rule[In, Out any] struct {
	name string
	when func(In) bool
	then func(In) Out
}

// match returns the row that decides.
func (t table[In, Out]) match(in In) rule[In, Out] {
	for _, r := range t {
		if r.when(in) {
			return r
		}
	}
	panic("identity: the last row of a decision table must apply to every input")
}

func (t table[In, Out]) decide(in In) Out { return t.match(in).then(in) }

// always is the condition of a table's last row.
func always[In any](In) bool { return true }
