package restore

import (
	"fmt"
	"slices"
	"testing"

	"github.com/kgs-cluster/kgs/fsm/internal/schema"
	"github.com/kgs-cluster/kgs/store"
)

// A new table of the store needs a fate, and a rule unless its fate says everything.
func TestEveryTableHasAFateAndARule(t *testing.T) {
	var tables []store.Table
	for table := store.Table(1); table.String() != fmt.Sprintf("table(%d)", byte(table)); table++ {
		tables = append(tables, table)
		fate, rule := schema.FateOf(table), ruleFor(table)
		_, hasOwn := ownRules[table]
		switch {
		case fate == 0:
			t.Errorf("%s has no fate", table)
		case hasOwn != (fate == schema.Merged || fate == schema.Derived):
			t.Errorf("%s has fate %d; has its own rule: got %v, want %v",
				table, fate, hasOwn, fate == schema.Merged || fate == schema.Derived)
		case (rule.fill == nil && rule.finish == nil) != (fate == schema.Dropped):
			t.Errorf("%s has fate %d, but its rule says otherwise about writing rows", table, fate)
		case fate.InBackup() && rule.fill == nil && table != store.Keyspaces: // the plan reads these
			t.Errorf("nothing reads the backup's rows of %s, want %v", table, store.Keyspaces)
		}
	}
	if !slices.Equal(schema.Tables(), tables) {
		t.Errorf("fates are for %v, the store has %v", schema.Tables(), tables)
	}
}
