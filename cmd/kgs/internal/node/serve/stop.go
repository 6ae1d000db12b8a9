package serve

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/internal/cancelable"
)

// stopReport is the interval at which a slow shutdown is logged.
const stopReport = 3 * time.Second

// reportSlowStop logs what a shutdown is waiting for, from the end of running until done is called.
func reportSlowStop(running context.Context, log hclog.Logger, what string) (done func()) {
	step, done := context.WithCancel(context.Background())
	context.AfterFunc(running, func() {
		for cancelable.Sleep(step, stopReport) {
			log.Warn("still stopping; a second signal stops the process at once, and loses nothing that was acknowledged", "waiting_for", what)
		}
	})
	return done
}

// closeTimeout limits the shutdown, because a node whose disk hangs may never close.
const closeTimeout = 20 * time.Second

func closeNode(node io.Closer) error {
	done := make(chan error, 1)
	go func() { done <- node.Close() }()
	select {
	case err := <-done:
		return err
	case <-time.After(closeTimeout):
		return fmt.Errorf("the node did not stop within %s, so the process exits as in a crash; nothing acknowledged is lost", closeTimeout)
	}
}
