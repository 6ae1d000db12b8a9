package process

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// drillVaries matches what differs between the reports of drills. That includes retries: a drill opens 32
// connections to each address at once, and repeats a visit if a busy machine needs 3 s for their TLS handshakes.
const drillVaries = `n\d(, then n\d)+|[\d.ms]+, from [\d:.]+|[\d,]+ (taken|created|deleted)|` +
	`serves (every link|[\d,]+ of [\d,]+ links only after a retry)`

func TestGuidesAcceptASlowAddressButNoFaultyOne(t *testing.T) {
	g := guide{varies: []string{drillVaries}}
	accepts := func(result string) bool {
		const address = "address https://n1:8080 "
		return missingLine(g.blur(address+result), g.blur(address+"serves every link")) == ""
	}

	check.Equal(t, accepts("serves every link"), true)
	check.Equal(t, accepts("serves 3 of 1,079 links only after a retry"), true)

	check.Equal(t, accepts("is down: connection refused"), false)
	check.Equal(t, accepts("does not serve 3 links: 503 Service Unavailable"), false)
	check.Equal(t, accepts("has lost 1 link"), false)
}

// runningDrill is a process of 'kgs cluster drill' that runs until it is interrupted.
type runningDrill struct {
	t      *testing.T
	cmd    *exec.Cmd
	output proc.Output
}

func startDrill(t *testing.T, c *proc.Cluster) *runningDrill {
	d := &runningDrill{t: t}
	d.cmd = exec.CommandContext(t.Context(), proc.Binary(t), "cluster", "drill",
		"--addr", strings.Join(c.URLs(), ","), "--duration", "10m", "--timeout", patience.String())
	d.cmd.Stdout = &d.output
	d.cmd.Stderr = &d.output
	check.NoError(t, d.cmd.Start())

	d.await("The leader is")
	return d
}

func (d *runningDrill) await(text string) {
	d.t.Helper()
	check.Until(d.t, patience, func() (bool, string) {
		return strings.Contains(d.output.String(), text), d.output.String()
	})
}

// interrupt presses Ctrl-C, and returns the exit code.
func (d *runningDrill) interrupt() int {
	check.NoError(d.t, d.cmd.Process.Signal(os.Interrupt))
	_ = d.cmd.Wait() // the exit code tells
	d.t.Log(&d.output)
	return d.cmd.ProcessState.ExitCode()
}

func TestDrillPassesACrashAndSparesOtherLinks(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, 3)
	api := connect(t, c.URLs()...)
	d := startDrill(t, c)

	// Somebody else uses the drill's tag.
	tag := regexp.MustCompile(`drill-\w+`).FindString(d.output.String())
	_, err := api.CreateLink(t.Context(), client.NewLink{URL: "https://example.com/", Alias: "ours", Tags: []string{tag}})
	check.NoError(t, err)

	// The leader crashes and returns.
	leader := c.Leader()
	leader.Kill()
	d.await("The new leader is")
	leader.Start()
	leader.WaitReady(patience)
	check.Equal(t, d.interrupt(), 0)

	left := check.Must(api.ListLinks(t.Context(), client.LinkQuery{})).Links
	check.Equal(t, len(left), 1)
	check.Equal(t, left[0].Key, "ours")
}

func TestDrillPassesAFrozenLeader(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, 3)
	d := startDrill(t, c)

	leader := c.Leader()
	leader.Signal(syscall.SIGSTOP)
	d.await("The new leader is")
	leader.Signal(syscall.SIGCONT)
	leader.WaitReady(patience)

	check.Equal(t, d.interrupt(), 0)
}

func TestDrillFindsALinkThatIsGone(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, 1)
	api := connect(t, c.URLs()...)
	d := startDrill(t, c)

	link := check.Must(api.ListLinks(t.Context(), client.LinkQuery{})).Links[0]
	check.False(t, link.ExpiresAt.IsZero(), "the drill's link never expires")
	check.NoError(t, api.DeleteLink(t.Context(), link.Key))

	check.Equal(t, d.interrupt(), 2)
	check.Contains(t, d.output.String(), "has lost 1 link", link.Key+", acknowledged by n1")
}
