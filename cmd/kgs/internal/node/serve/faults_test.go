package serve

import (
	"slices"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestOnlyTypingErrorsInVariablesAreFaults(t *testing.T) {
	for name, want := range map[string]bool{
		"KGS_BACKUPDIR":  true,
		"KGS_BAKCUP_DIR": true,
		"KGS_BIN":        false,
		"KGS_PATH":       false,
		"KGS_BACKUP":     false,
		"KGS_NODE_IP":    false, // because --node-id is set
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, "x")
			_, flags := newNodeFlags()
			check.NoError(t, flags.Set("node-id", "n1"))
			check.Equal(t, slices.ContainsFunc(settings.MisspelledVariables(flags), settings.Misspelling.LosesSetting), want)
		})
	}
}

func TestACacheBeyondTheBudgetIsAFault(t *testing.T) {
	var faults settingFaults
	memoryFlags{budget: 256, blocks: 64}.plan(hclog.NewNullLogger(), &faults)
	check.Equal(t, faults.String(), "")

	memoryFlags{budget: 256, blocks: 65}.plan(hclog.NewNullLogger(), &faults)
	check.Contains(t, faults.String(), "--cache-mib")
}
