package backup

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
)

// FloorsFlag is the flag --floor of commands that burn keys.
type FloorsFlag struct{ cluster.Floors }

func (*FloorsFlag) Type() string { return "POSITION" }

// CollectsAll implements cli.Collector.
func (*FloorsFlag) CollectsAll() {}

// Register adds the flag.
func (f *FloorsFlag) Register(cmd *cobra.Command) {
	cmd.Flags().Var(f, "floor", "NAME=`POSITION` if over a billion keys were lost, or POSITION for all key spaces; auto only declares that writes were lost; can be repeated")
}

// FloorCost is what a restore or a recovery costs a key space.
type FloorCost struct {
	Keyspace string `json:"keyspace"`
	Burned   uint64 `json:"burned"`
	Left     uint64 `json:"left"`

	Ends      bool   `json:"ends,omitempty"`
	GrowsTo   uint32 `json:"grows_to_length,omitempty"`
	GrownLeft uint64 `json:"left_after_growth,omitempty"`

	Suspended bool   `json:"suspended,omitempty"`
	CountFrom uint64 `json:"count_from"` // a floor is this position plus the number of keys used since
	HasLinks  bool   `json:"-"`
	HasCodes  bool   `json:"-"`
	KeyLength int    `json:"-"`
}

// FloorCosts converts costs for output.
func FloorCosts(of []cluster.FloorCost) (costs []FloorCost) {
	for _, c := range of {
		costs = append(costs, FloorCost(c))
	}
	return costs
}

// CostRows adds a row for each cost, and one for each position from which a floor counts.
func CostRows(t *display.Table, costs []FloorCost) {
	for _, c := range costs {
		t.Row("cost", fmt.Sprintf("%s: about %s burned, %d left", c.Keyspace, display.Plural(c.Burned, "key"), c.Left))
	}
	for _, c := range costs {
		t.Row("floor", fmt.Sprintf("%s: count from position %d", c.Keyspace, c.CountFrom))
	}
}
