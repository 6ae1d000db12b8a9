package process

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// supervisor stands in for Kubernetes. It runs a cluster with TLS and tokens, restarts each node
// that ends, and carries out commands of docs/guides/kubernetes.md. The admin is slow: after each command, every
// node gets as far as it can.
type supervisor struct {
	*proc.Cluster
	t       *testing.T
	api     *client.Client
	links   sync.Map
	stopped map[*proc.Node]bool // by the admin
}

func supervise(t *testing.T, args ...string) *supervisor {
	layout := proc.Layout{Nodes: 3, TLS: true, Args: append(args, "--auth", "on")}
	s := &supervisor{Cluster: layout.Start(t), t: t, stopped: map[*proc.Node]bool{}}
	s.AwaitToken()
	var err error
	s.api, err = client.New(client.Config{Addrs: s.URLs(), Token: s.Token, TLS: s.Trust(), Timeout: time.Minute})
	check.NoError(s.t, err)
	t.Cleanup(func() { s.api.Close() })
	s.awaitWhole()
	return s
}

// restart starts the nodes that have ended, and returns them.
func (s *supervisor) restart() (started []*proc.Node) {
	for _, n := range s.Nodes {
		if !s.stopped[n] && !n.Running() {
			n.Output.Write([]byte(restarted))
			n.Start()
			started = append(started, n)
		}
	}
	return started
}

const restarted = "--- restarted ---\n"

// until restarts nodes until a condition holds.
func (s *supervisor) until(condition func() (bool, string)) {
	s.t.Helper()
	proc.Until(s.t, time.Minute, func() (bool, string) {
		s.restart()
		return condition()
	})
}

// settle waits until each node is ready, has ended again, or waits for the admin. It gives up on one that does
// none of this, which only makes the admin faster.
func (s *supervisor) settle(mayJoin bool) {
	s.restart()
	deadline := time.Now().Add(5 * time.Second)
	for _, n := range s.Nodes {
		for n.Running() && !n.Ready() && time.Now().Before(deadline) {
			log := n.Output.String()
			if !mayJoin && strings.Contains(log[max(strings.LastIndex(log, restarted), 0):], "kgs cluster replace") {
				break
			}
			time.Sleep(50 * time.Millisecond)
		}
	}
}

// awaitWhole waits until exactly the nodes are healthy voters. It then checks all earlier links, and adds one.
func (s *supervisor) awaitWhole() {
	s.t.Helper()
	s.until(func() (bool, string) {
		if i := slices.IndexFunc(s.Nodes, func(n *proc.Node) bool { return !n.Ready() }); i >= 0 {
			return false, s.Nodes[i].ID + " is not ready"
		}
		status, err := s.api.ClusterStatus(s.t.Context())
		lacking := slices.ContainsFunc(status.Nodes, func(n client.Node) bool {
			return !n.Healthy || n.Role != "leader" && n.Role != "follower"
		})
		return len(status.Nodes) == len(s.Nodes) && !lacking, fmt.Sprint(status.Nodes, err)
	})
	for key := range s.links.Range {
		_, err := s.api.Resolve(s.t.Context(), key.(string))
		check.NoError(s.t, err)
	}
	link, err := s.api.CreateLink(s.t.Context(), client.NewLink{URL: "https://example.org/"})
	check.NoError(s.t, err)
	s.links.Store(link.Key, nil)
}

func (s *supervisor) stop(n *proc.Node) {
	if s.stopped[n] = true; n.Running() {
		n.Stop()
	}
}

// empty replaces the volume of a node.
func (s *supervisor) empty(n *proc.Node) {
	check.NoError(s.t, os.RemoveAll(n.Dir), os.Mkdir(n.Dir, 0o700))
}

// procedure returns the commands that follow a phrase in the comments of a file in deploy/.
func procedure(t *testing.T, file, phrase string) string {
	t.Helper()
	_, rest, _ := strings.Cut(deployed(t, file), phrase)
	commands := commandBlock.FindString(rest)
	if commands == "" {
		t.Fatalf("%s has no commands after %q", file, phrase)
	}
	return strings.TrimSpace(strings.ReplaceAll(commands, "#   ", ""))
}

// podReplacement returns the commands of the Kubernetes guide that give kgs-1 a new volume.
func podReplacement(t *testing.T) string {
	t.Helper()
	page := deployed(t, "../docs/guides/kubernetes.md")
	match := regexp.MustCompile("(?s)## One pod is damaged.*?```sh\n(.*?)\n```").FindStringSubmatch(page)
	if match == nil {
		t.Fatal("the guide has no commands for a damaged pod")
	}
	return match[1]
}

var commandBlock = regexp.MustCompile(`(?m)(^#   .*\n)+`)

func deployed(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile("../../../deploy/" + file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// run carries out commands that are about a node.
func (s *supervisor) run(n *proc.Node, commands string) {
	s.t.Helper()
	for _, command := range regexp.MustCompile(`\s*(&&\s*|\n)`).Split(commands, -1) {
		s.t.Log(command)
		switch command {
		case "kubectl delete --ignore-not-found pvc/data-kgs-1 pod/kgs-1":
			s.stop(n)
			s.empty(n)
			s.stopped[n] = false
		default:
			s.shell(n, command)
		}
		s.settle(strings.Contains(command, "replace"))
	}
}

// shell runs a command with the paths of a node.
func (s *supervisor) shell(n *proc.Node, command string) {
	s.t.Helper()
	command = strings.NewReplacer("kgs-1", n.ID, "/var/lib/kgs/node", n.Dir).Replace(command)
	insist(s.t, func() (string, error) {
		return tryIn(s.t, s.Dir, command, "KGS_ADDR="+strings.Join(s.URLs(), ","), "KGS_TOKEN="+s.Token, "KGS_CA="+s.CA())
	})
}

// beyondTest matches the programs and paths of a real installation.
var beyondTest = regexp.MustCompile(`\b(systemctl|systemd-run|docker|kubectl|sudo)\b|[ =>]/(etc|var|run)/`)

// runIn runs a command in a folder of dir. The command must succeed, and stay within dir.
func runIn(t *testing.T, dir, command string) {
	t.Helper()
	if out, err := tryIn(t, dir, command); err != nil {
		t.Fatalf("%s: %v\n%s", command, err, out)
	}
}

// tryIn is runIn for a command that may fail.
func tryIn(t *testing.T, dir, command string, env ...string) (string, error) {
	t.Helper()
	if beyondTest.MatchString(strings.ReplaceAll(command, dir, "DIR")) {
		t.Fatalf("this test does not know how to run: %s", command)
	}
	cmd := exec.CommandContext(t.Context(), "sh", "-c", command)
	cmd.Dir = filepath.Join(dir, "admin")
	cmd.Env = append(env, "PATH="+filepath.Dir(proc.Binary(t))+":"+os.Getenv("PATH"))
	if err := os.MkdirAll(cmd.Dir, 0o700); err != nil {
		t.Fatal(err)
	}
	out, err := cmd.CombinedOutput()
	return string(out), err
}
