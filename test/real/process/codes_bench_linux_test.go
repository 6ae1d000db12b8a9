package process

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// BenchmarkListCodes runs 'kgs codes list' for a million codes at the leader of three nodes:
//
//	go test ./test/real/process -run '^$' -bench ListCodes -benchtime 3x
//
// codes/cpu-s counts the CPU time of the command and the leader, so it also holds on a busy machine.
// peak-MiB is the memory of the command. rate-kept is the rate of 64 clients that redeem codes while
// one list follows the other, divided by their rate without lists.
func BenchmarkListCodes(b *testing.B) {
	const batches, batchSize = 10, 100_000

	leader := proc.Start(b, 3).Leader()
	api := check.Must(client.New(client.Config{Addrs: []string{leader.URL}, Timeout: patience}))
	defer api.Close()

	space := client.NewKeyspace{Name: "gifts", Alphabet: "crockford32", Length: 15, Check: true, Redeemable: true, Blocklist: []string{"bad"}}
	proc.Until(b, patience, func() (bool, string) {
		_, err := api.CreateKeyspace(b.Context(), space)
		return err == nil, fmt.Sprint(err)
	})

	var codes []string
	terms := client.WithTerms(client.CodeTerms{Label: "spring", Uses: 1000})
	for range batches {
		codes = append(codes, check.Must(api.Take(b.Context(), space.Name, batchSize, terms)).Keys...)
	}

	// The redemptions come first, so that the other lists meet codes that have been used.
	b.Run("redemptions", func(b *testing.B) {
		var alone, beside int64
		for b.Loop() {
			alone += redeemFor(b, api, codes, 3*time.Second)

			ctx, stop := context.WithCancel(b.Context())
			var lists sync.WaitGroup
			lists.Go(func() {
				for ctx.Err() == nil {
					if err := listCommand(ctx, b, leader, "--csv").Run(); err != nil && ctx.Err() == nil {
						b.Error(err)
						return
					}
				}
			})
			beside += redeemFor(b, api, codes, 3*time.Second)
			stop()
			lists.Wait()
		}
		b.ReportMetric(float64(beside)/float64(alone), "rate-kept")
	})

	for _, format := range []string{"table", "csv", "json"} {
		b.Run(format, func(b *testing.B) {
			cpu := -cpuTimeOf(leader.Pid())
			var peakKiB int
			for b.Loop() {
				list := listCommand(b.Context(), b, leader, "--format", format)
				peakKiB = max(peakKiB, runAndWatchMemory(b, list))
				cpu += list.ProcessState.UserTime() + list.ProcessState.SystemTime()
			}
			cpu += cpuTimeOf(leader.Pid())

			listed := float64(b.N * len(codes))
			b.ReportMetric(listed/b.Elapsed().Seconds(), "codes/s")
			b.ReportMetric(listed/cpu.Seconds(), "codes/cpu-s")
			b.ReportMetric(float64(peakKiB)/1024, "peak-MiB")
		})
	}
}

func listCommand(ctx context.Context, b *testing.B, node *proc.Node, flags ...string) *exec.Cmd {
	args := append([]string{"codes", "list", "--keyspace", "gifts", "--addr", node.URL}, flags...)
	return exec.CommandContext(ctx, proc.Binary(b), args...)
}

// redeemFor lets 64 clients redeem random codes for a while, and returns the number of redemptions.
func redeemFor(b *testing.B, api *client.Client, codes []string, period time.Duration) int64 {
	var redeemed atomic.Int64
	var clients sync.WaitGroup
	end := time.Now().Add(period)
	for range 64 {
		clients.Go(func() {
			for time.Now().Before(end) {
				if _, err := api.Redeem(b.Context(), "gifts", codes[rand.IntN(len(codes))], fmt.Sprint(rand.Uint64())); err != nil {
					b.Error(err)
					return
				}
				redeemed.Add(1)
			}
		})
	}
	clients.Wait()
	return redeemed.Load()
}

// runAndWatchMemory runs a command, and returns its peak memory in KiB. It looks after each MiB of
// output, because the usage that Linux reports at the exit includes the memory of this process.
func runAndWatchMemory(b *testing.B, cmd *exec.Cmd) (peakKiB int) {
	out := bufio.NewReaderSize(check.Must(cmd.StdoutPipe()), 64<<10)
	check.NoError(b, cmd.Start())

	for {
		if _, err := out.Discard(1 << 20); err != nil {
			break
		}
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid)) // the command may have exited
		if _, rest, found := strings.Cut(string(status), "VmHWM:"); found {
			check.Must(fmt.Sscan(rest, &peakKiB))
		}
	}

	check.NoError(b, cmd.Wait())
	return peakKiB
}

// cpuTimeOf returns the CPU time that a running process has used.
func cpuTimeOf(pid int) time.Duration {
	const tick = 10 * time.Millisecond

	// The fields utime and stime are the 12th and 13th after the name.
	_, afterName, _ := strings.Cut(string(check.Must(os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)))), ") ")
	fields := strings.Fields(afterName)

	var user, system time.Duration
	check.Must(fmt.Sscan(fields[11]+" "+fields[12], &user, &system))
	return (user + system) * tick
}
