package pace

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestTicks(t *testing.T) {
	for want, ticks := range map[string]func(context.Context, time.Duration) func(func() bool){
		"[2s 4s 6s]": Ticks, "[0s 2s 4s 6s]": NowAndTicks,
	} {
		check.Bubble(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 7*time.Second)
			defer cancel()
			start, rounds := time.Now(), []time.Duration{}
			for range ticks(ctx, 2*time.Second) {
				rounds = append(rounds, time.Since(start))
				time.Sleep(time.Second / 2) // does not delay the next round
			}
			if got := fmt.Sprint(rounds); got != want {
				t.Errorf("rounds at %s, want %s", got, want)
			}
			for range ticks(ctx, time.Second) {
				t.Fatal("a round after the end")
			}
		})
	}
}

func TestMessages(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		var m Messages
		if !m.Allow("a") || m.Allow("a") || !m.Allow("b") {
			t.Fatal("not once each")
		}
		time.Sleep(time.Minute)
		if !m.Allow("a") {
			t.Fatal("not again after a minute")
		}
		for i := range 3 * maxMessages {
			m.Allow(fmt.Sprint(i))
		}
		if len(m.last) > maxMessages {
			t.Fatalf("unbounded: got %d, want at most %v", len(m.last), maxMessages)
		}
	})
}
