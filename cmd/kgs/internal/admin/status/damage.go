package status

import (
	"fmt"
	"slices"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/httpapi/client"
)

const damageWarning = "KgsDiskDamaged"

// toleranceWithDamage replaces the promise that a node can be lost, if that counts on a voter with a
// damaged file. Such a voter is healthy until a read of the damage stops it. Otherwise it returns "".
func toleranceWithDamage(nodes []client.Node, warnings []client.Warning) string {
	well, _, spare := splitVoters(nodes)
	damaged := slices.DeleteFunc(well, func(id string) bool {
		return !slices.ContainsFunc(warnings, func(w client.Warning) bool { return w.Name == damageWarning && w.Node == id })
	})
	if len(damaged) == 0 || spare <= 0 {
		return ""
	}

	cause := "a damaged file may stop " + display.Enumerate(damaged)
	if left := spare - len(damaged); left > 0 {
		return fmt.Sprintf("can lose %s; %s", display.Plural(left, "more node"), cause)
	}
	return cause + ", so no other node can be lost"
}
