package mux

import (
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/memnet"
)

func TestCheckPortLeavesNoLogLine(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var log strings.Builder
		network := memnet.New()
		client := start(t, network.Node("a"), "a:1", nil)
		server := start(t, network.Node("b"), "b:1", func(cfg *Config) {
			cfg.Logger = hclog.New(&hclog.LoggerOptions{Output: &log, Level: hclog.Debug})
		})

		check.NoError(t, client.CheckPort("b:1"))
		time.Sleep(time.Second)

		check.NoError(t, server.Close())
		check.Equal(t, log.String(), "")
	})
}
