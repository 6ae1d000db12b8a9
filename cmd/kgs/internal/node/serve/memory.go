package serve

import (
	"errors"

	"github.com/hashicorp/go-hclog"
	"github.com/spf13/pflag"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/node/memory"
)

// memoryFlags are sizes in MiB. 0 means that the node chooses.
type memoryFlags struct{ budget, blocks int }

func (f *memoryFlags) register(flags *pflag.FlagSet) {
	flags.IntVar(&f.budget, "memory-mib", 0, "memory of the node in MiB, which its caches fill as links are visited (default: 3/4 of the cgroup's limit, or 1/4 of the machine's memory)")
	flags.IntVar(&f.blocks, "cache-mib", 0, "size of the block cache in MiB, which needs at least 3 per million links (default: from --memory-mib)")
}

func (f memoryFlags) check() error {
	return errors.Join(memory.CheckBudget("--memory-mib", f.budget), memory.CheckBlocks("--cache-mib", f.blocks))
}

// plan divides the node's memory, and logs the result.
func (f memoryFlags) plan(log hclog.Logger, faults *settingFaults) memory.Plan {
	budget := memory.Budget{MiB: f.budget, Source: "--memory-mib"}
	if f.budget == 0 {
		var err error
		if budget, err = memory.Detect(); err != nil {
			log.Warn("cannot read the cgroup's memory limit: if there is one, set --memory-mib", "error", err)
		}
	}

	plan := memory.Divide(budget.MiB, f.blocks)
	if plan.Total > budget.MiB {
		const tooLarge = "the block cache does not fit into the memory budget: lower --cache-mib, or raise --memory-mib"
		log.Warn(tooLarge, "needed_mib", plan.Total, "budget_mib", budget.MiB)
		faults.set("--cache-mib", errors.New(tooLarge))
	}

	log.Info("memory budget", "mib", budget.MiB, "from", budget.Source, "block_cache_mib", plan.Blocks, "link_cache_mib", plan.Links)
	return plan
}
