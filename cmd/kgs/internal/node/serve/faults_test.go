package serve

import (
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestOnlyTypingErrorsInVariablesAreFaults(t *testing.T) {
	for pair, want := range map[string]bool{
		"KGS_BACKUPDIR=x":   true,
		"KGS_BAKCUP_DIR=x":  true,
		"KGS_LOGLEVEL=warn": true,
		"KGS_LOGLEVEL=info": false, // the default
		"KGS_LOGLEVEL=":     false,
		"KGS_TLS_PORT=443":  false,
		"KGS_BIN=x":         false,
		"KGS_PATH=x":        false,
		"KGS_BACKUP=x":      false,
		"KGS_NODE_IP=x":     false, // because --node-id is set
	} {
		t.Run(pair, func(t *testing.T) {
			name, value, _ := strings.Cut(pair, "=")
			t.Setenv(name, value)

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
