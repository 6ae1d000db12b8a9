package main

import (
	"context"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster"
)

// Without a leader, commands say what to do, and status does not refer to itself.
func TestAdviceWithoutLeader(t *testing.T) {
	for report, want := range map[string]string{
		"[-]cluster not formed\n[-]leader no leader is known": adviceNotJoined,
		"[+]cluster ok\n[-]leader no leader is known":         adviceNoMajority,
	} {
		url := api(t, map[string]http.HandlerFunc{
			"GET /v1/cluster": answers(409, `{"status":409,"code":"no_leader","title":"T"}`), // a 503 would be retried
			"GET /readyz":     answers(503, report),
		})
		for _, command := range []string{"status", "health"} {
			got := kgs(t, "", command, "--addr", url)
			if checkOneLine(t, got.stderr, want); strings.Contains(got.stderr, "'kgs cluster status'") {
				t.Error(got.stderr)
			}
		}
	}
	url := api(t, map[string]http.HandlerFunc{"GET /v1/cluster": answers(200, `{"nodes":[{"id":"n1","healthy":true},{"id":"n2"}]}`)})
	checkSays(t, kgs(t, "", "status", "--addr", url).stdout, "cluster recover")
}

func TestLogWithoutLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log syncBuffer
		var led atomic.Bool
		go warnWithoutLeader(t.Context(), func() []cluster.Check { return []cluster.Check{{Name: "leader", OK: led.Load()}} }, hclog.New(&hclog.LoggerOptions{Output: &log}))
		time.Sleep(95 * time.Second)
		led.Store(true)
		if time.Sleep(time.Hour); strings.Count(log.String(), "cluster recover") != 2 {
			t.Errorf("want one line per minute without a leader:\n%s", &log)
		}
	})
}

func TestLogOfSlowStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log syncBuffer
		running, stop := context.WithCancel(t.Context())
		done := reportSlowStop(running, hclog.New(&hclog.LoggerOptions{Output: &log}), "the disk")
		time.Sleep(time.Hour)
		stop()
		time.Sleep(stopReport + time.Second)
		done()
		time.Sleep(time.Hour)
		checkOneLine(t, log.String(), "still stopping", "the disk")
	})
}
