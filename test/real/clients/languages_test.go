package clients

import (
	"bufio"
	"cmp"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

const languageFiles = "../../../docs/examples/languages"

// language has a file in languageFiles, a driver in testdata/languages, and a program in the manual.
type language struct {
	name   string
	file   string
	driver string
	main   string // the name under which the manual's program is saved

	probe      []string // succeeds if the language is installed
	compile    []string // nil for an interpreter
	runDriver  []string
	runProgram []string
}

var languages = []language{
	{
		name: "java", file: "Kgs.java", driver: "Driver.java", main: "Main.java",
		probe:      []string{"javac", "--release", "17", "-version"},
		compile:    []string{"javac", "-J-XX:TieredStopAtLevel=1", "--release", "17", "-Xlint:all", "-Werror", "Kgs.java", "Driver.java", "Main.java"},
		runDriver:  []string{"java", "-XX:TieredStopAtLevel=1", "Driver"},
		runProgram: []string{"java", "-XX:TieredStopAtLevel=1", "Main"},
	},
	{
		name: "php", file: "Kgs.php", driver: "driver.php", main: "main.php",
		probe:      []string{"php", "-r", "exit(PHP_MAJOR_VERSION >= 8 && extension_loaded('openssl') ? 0 : 1);"},
		runDriver:  []string{"php", "-d", "sys_temp_dir=.", "driver.php"},
		runProgram: []string{"php", "main.php"},
	},
	{
		name: "ruby", file: "kgs.rb", driver: "driver.rb", main: "main.rb",
		probe:      []string{"ruby", "-e", "exit(RUBY_VERSION.to_i >= 3)"},
		runDriver:  []string{"ruby", "driver.rb"},
		runProgram: []string{"ruby", "main.rb"},
	},
}

// TestOtherLanguages puts the files of docs/other-languages.md through the same history, on one cluster.
func TestOtherLanguages(t *testing.T) {
	t.Parallel()
	c := proc.Layout{Nodes: 3, TLS: true, Args: []string{"--auth", "on"}}.Start(t)
	c.AwaitToken()
	admin := check.Must(client.New(client.Config{Addrs: c.URLs(), Token: c.Token, TLS: c.Trust(), Timeout: patience}))
	t.Cleanup(admin.Close)
	token := check.Must(admin.CreateToken(t.Context(), client.NewToken{Role: "write"})).Text

	front := startProxy(t, c.URLs())
	front.transport.TLSClientConfig = c.Trust()

	faults := &outage{over: make(chan struct{})}
	var ready, callers sync.WaitGroup
	ready.Add(len(languages))
	for _, l := range languages {
		arrive := sync.OnceFunc(ready.Done)
		callers.Go(func() {
			defer arrive() // also if the language is missing
			t.Run(l.name, func(t *testing.T) {
				dir := l.install(t, c)
				program := l.programWith("KGS_ADDR="+strings.Join(c.URLs(), ","), "KGS_CA=tls/ca.crt", "KGS_TOKEN="+token)
				if out := run(t, dir, program...); !regexp.MustCompile(`^\w{6}\nhttps://\S+/\w{6}\n$`).MatchString(out) {
					t.Errorf("the manual's program: want a key and a short URL, got:\n%s", out)
				}

				s := &shopper{t: t, name: l.name, admin: admin}
				s.start(dir, append(l.runDriver, token, "tls/ca.crt"))
				s.loseAnswers(front)
				s.shopDuring(faults, c.URLs(), arrive)
				s.checkEffects()
				s.checkVerdicts(front)
			})
		})
	}

	defer callers.Wait()
	defer close(faults.over)
	ready.Wait()
	disturbEachNode(t, c, faults)
}

// The manual's programs need only the address of a throwaway cluster.
func TestOtherLanguagesWithoutATokenOrACA(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, 1)

	for _, l := range languages {
		t.Run(l.name, func(t *testing.T) {
			need(t, l.probe...)
			dir := copyOf(t, languageFiles, l.file)
			run(t, "testdata/languages", "cp", l.driver, dir)
			write(t, dir, l.main, l.program(t))
			if l.compile != nil {
				run(t, dir, l.compile...)
			}
			check.Contains(t, run(t, dir, l.programWith("KGS_ADDR="+c.URLs()[0])...), c.URLs()[0])

			if l.compile == nil { // Java's URI refuses such an address by itself
				line := l.programWith("KGS_ADDR=localhost:1")
				program := exec.Command(line[0], line[1:]...)
				program.Dir = dir
				out, _ := program.CombinedOutput()
				check.Contains(t, string(out), "with http:// or https://")
			}
		})
	}
}

// PHP keeps no object between web requests, so without a file, each page could wait for the same frozen node.
func TestPHPAvoidsASilentNode(t *testing.T) {
	t.Parallel()
	need(t, "php", "-v")
	const program = `require 'Kgs.php';
		[, $silent, $other] = $argv;
		$start = fn () => (fn () => $this->current)->call(new Kgs([$silent, $other], null));
		$printStarts = fn () => print(count(array_unique(array_map($start, range(1, 200)))));
		$printStarts();

		try {
			(new Kgs([$silent], null, timeout: 0))->take('default', 1);
		} catch (KgsFailure) {
		}
		[$file] = glob(sys_get_temp_dir() . '/*');
		touch($file, time() + 3600); // outlasts a stall
		$printStarts();
		echo $start();

		touch($file, time() - 61);
		clearstatcache();
		$printStarts();`
	got := run(t, languageFiles, "php", "-d", "sys_temp_dir="+t.TempDir(), "-r", program, "http://"+ports.Reserve(t), "http://"+ports.Reserve(t))

	// It starts at 2 nodes, then at 1, whose index is 1, and a minute later at 2 again.
	check.Equal(t, got, "2112")
}

// disturbEachNode kills, freezes and restarts one node after another. A caller stays with a node until that node
// fails, so each caller meets each kind of fault.
func disturbEachNode(t *testing.T, c *proc.Cluster, o *outage) {
	o.awaitProgress(t)

	for _, node := range c.Nodes {
		node.Kill()
		o.awaitProgress(t)
		node.Start()
		node.WaitReady(patience)
	}

	for _, node := range c.Nodes {
		node.Signal(syscall.SIGSTOP)
		o.awaitProgress(t)
		node.Signal(syscall.SIGCONT)
		node.WaitReady(patience)
	}

	for _, node := range c.Nodes {
		check.Equal(t, node.Stop(), 0)
		node.Start()
		node.WaitReady(patience)
		o.awaitProgress(t)
	}
}

// install returns a directory with the language's programs, and with the files that the manual's program reads.
func (l language) install(t *testing.T, c *proc.Cluster) (dir string) {
	need(t, l.probe...)
	dir = copyOf(t, languageFiles, l.file)
	run(t, "testdata/languages", "cp", l.driver, dir)

	// The cluster's CA comes second, as it may while a CA is being replaced.
	run(t, dir, proc.Binary(t), "tls", "init", "--dir", "tls", "--nodes", "other")
	unrelated := check.Must(os.ReadFile(filepath.Join(dir, "tls/ca.crt")))
	write(t, dir, "tls/ca.crt", string(unrelated)+string(check.Must(os.ReadFile(c.CA()))))

	write(t, dir, l.main, l.program(t))
	if l.compile != nil {
		run(t, dir, l.compile...)
	}
	return dir
}

// program returns the manual's program.
func (l language) program(t *testing.T) string {
	_, program, _ := strings.Cut(string(check.Must(os.ReadFile("../../../docs/other-languages.md"))), "```"+l.name+"\n")
	program, _, _ = strings.Cut(program, "```")
	check.Contains(t, program, "http://localhost:8080")
	return strings.Replace(program, "15)", "150)", 1) // for a busy machine
}

// programWith returns the command that runs the manual's program with these variables.
func (l language) programWith(variables ...string) []string {
	return slices.Concat([]string{"env", "-u", "KGS_CA", "-u", "KGS_TOKEN", "TMPDIR=."}, variables, l.runProgram)
}

// shopper makes calls through the driver of a language, and remembers what the answers have promised.
type shopper struct {
	t     *testing.T
	name  string // also of its key space of vouchers
	admin *client.Client

	exchange func(line string) string
	log      proc.Output

	sold  map[string]string // the reference of each code
	links map[string]string // the short URL of each target
}

// start starts a driver. A line of its input has the nodes, the timeout in seconds, an operation and its arguments,
// with tabs between them. Lines with the same nodes share an instance of the client. The driver answers with the
// outcome, a tab, and then the result or the error code.
func (s *shopper) start(dir string, line []string) {
	space := client.NewKeyspace{Name: s.name, Prefix: s.name + "-", Alphabet: "crockford32", Length: 16, Redeemable: true, Unrestricted: true}
	check.Must(s.admin.CreateKeyspace(s.t.Context(), space))
	s.sold, s.links = map[string]string{}, map[string]string{}

	cmd := exec.CommandContext(s.t.Context(), line[0], line[1:]...)
	cmd.Dir, cmd.Stderr = dir, &s.log
	input, output := check.Must(cmd.StdinPipe()), bufio.NewScanner(check.Must(cmd.StdoutPipe()))
	check.NoError(s.t, cmd.Start())
	s.t.Cleanup(func() { cmd.Wait() })

	s.exchange = func(line string) string {
		stalled := time.AfterFunc(2*patience, func() { cmd.Process.Kill() })
		defer stalled.Stop()

		fmt.Fprintln(input, line)
		if !output.Scan() {
			s.t.Fatalf("the driver has exited at %q:\n%s", line, &s.log)
		}
		return output.Text()
	}
}

func (s *shopper) call(nodes []string, timeout time.Duration, operation ...string) (outcome, value string) {
	line := slices.Concat([]string{strings.Join(nodes, ","), fmt.Sprint(timeout.Seconds())}, operation)
	outcome, value, _ = strings.Cut(s.exchange(strings.Join(line, "\t")), "\t")
	return outcome, value
}

func (s *shopper) must(nodes []string, operation ...string) string {
	outcome, value := s.call(nodes, patience, operation...)
	if outcome != ok {
		s.t.Fatalf("%q: %s %s\n%s", operation, outcome, value, &s.log)
	}
	return value
}

// shop takes a code, redeems it, and creates a link. Each of the three calls goes to the nodes that it gets.
func (s *shopper) shop(nodes func() []string) {
	code := s.must(nodes(), "take", s.name, "1")
	if _, twice := s.sold[code]; twice {
		s.t.Errorf("the code %s came twice", code)
	}

	s.sold[code] = fmt.Sprintf(`order "%d" \ für Zoë`, len(s.sold))
	s.must(nodes(), "redeem", s.name, code, s.sold[code])

	target := fmt.Sprintf("https://example.org/%s?a=%d&b=$1", s.name, len(s.links))
	s.links[target] = s.must(nodes(), "create", target)
}

// loseAnswers shops while the first attempt of each call takes effect, but its answer does not arrive.
func (s *shopper) loseAnswers(front *proxy) {
	for _, loss := range []fault{after(cut), half, after(page(502)), after(page(200))} {
		s.shop(func() []string { return front.script(loss, pass).addrs })
	}
}

// shopDuring shops until the outage is over.
func (s *shopper) shopDuring(o *outage, nodes []string, arrive func()) {
	rounds := new(atomic.Int64)
	o.workers.Store(rounds, nil)
	defer rounds.Add(1 << 32) // nobody waits for a worker that has ended
	defer o.workers.Delete(rounds)
	arrive()

	for {
		s.shop(func() []string { return nodes })
		rounds.Add(1)

		select {
		case <-o.over:
			return
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// checkEffects checks that each call has taken effect exactly once.
func (s *shopper) checkEffects() {
	codes := check.Must(s.admin.Keyspace(s.t.Context(), s.name)).Codes
	check.Equal(s.t, codes.Issued, uint64(len(s.sold)))
	check.Equal(s.t, codes.Redemptions, uint64(len(s.sold)))
	for redemption, err := range s.admin.Redemptions(s.t.Context(), s.name, "") {
		check.NoError(s.t, err)
		check.Equal(s.t, redemption.Reference, s.sold[redemption.Code])
	}

	stored := 0
	for link, err := range s.admin.Links(s.t.Context(), client.LinkQuery{Text: "example.org/" + s.name}) {
		check.NoError(s.t, err)
		check.True(s.t, strings.HasSuffix(s.links[link.URL], "/"+link.Key), "the caller got the link "+link.Key)
		stored++
	}
	check.Equal(s.t, stored, len(s.links))
}

// checkVerdicts checks the rows of the manual's table "When a request fails". No request reaches a node.
func (s *shopper) checkVerdicts(front *proxy) {
	logged := withHeader("X-Kgs-Index", "7", refusal(409, "code_redeemed"))
	last := refusal(400, "last")
	foreign := func(w http.ResponseWriter, _ *http.Request, _ func() response) {
		response{status: 503, body: []byte(`{"code":"upstream_reset"}`)}.write(w)
	}

	for _, tt := range []struct {
		name          string
		faults        []fault
		timeout       time.Duration
		outcome, code string
	}{
		{name: "a refusal", faults: []fault{unauthorized, last}, outcome: failed, code: "unauthorized"},
		{name: "no keys left", faults: []fault{refusal(507, "keyspace_exhausted"), last}, outcome: failed, code: "keyspace_exhausted"},
		{name: "busy nodes", faults: []fault{noLeader, refusal(429, "too_many_records"), last}, outcome: failed, code: "last"},
		{name: "a proxy refuses", faults: []fault{page(403), page(302), last}, outcome: failed, code: "last"},
		{name: "a long Retry-After", faults: []fault{refusal(429, "too_many_requests")}, outcome: failed, code: "too_many_requests"},
		{name: "no leader", faults: []fault{noLeader}, timeout: time.Second, outcome: failed, code: "no_leader"},
		{name: "a cut and a refusal", faults: []fault{cut, last}, outcome: unknown, code: "last"},
		{name: "silence and a refusal", faults: []fault{silence, last}, outcome: unknown, code: "last"},
		{name: "503 of a proxy and a refusal", faults: []fault{page(503), last}, outcome: unknown, code: "last"},
		{name: "503 of a proxy with a code", faults: []fault{foreign, last}, outcome: unknown, code: "last"},
		{name: "500 and a refusal", faults: []fault{refusal(500, "internal"), last}, outcome: unknown, code: "last"},
		{name: "a cut and a logged refusal", faults: []fault{cut, logged}, outcome: failed, code: "code_redeemed"},
		{name: "only cuts", faults: []fault{cut}, timeout: time.Second, outcome: unknown},
	} {
		// On a very busy machine, an attempt can time out, which rightly makes the outcome unknown.
		var outcome, code string
		for try := 0; try < 5 && (outcome != tt.outcome || code != tt.code); try++ {
			outcome, code = s.call(front.script(tt.faults...).addrs, cmp.Or(tt.timeout, patience), "redeem", s.name, "code", "order")
		}
		if outcome != tt.outcome || code != tt.code {
			s.t.Errorf("%s: got %s %q, want %s %q", tt.name, outcome, code, tt.outcome, tt.code)
		}
	}

	outcome, _ := s.call([]string{"http://" + ports.Reserve(s.t)}, time.Second, "take", "default", "1")
	check.Equal(s.t, outcome, failed) // nothing listens, so nothing was sent
}

func withHeader(name, value string, f fault) fault {
	return func(w http.ResponseWriter, r *http.Request, forward func() response) {
		w.Header().Set(name, value)
		f(w, r, forward)
	}
}

func TestTheFilesOfOtherLanguagesStayShort(t *testing.T) {
	for _, l := range languages {
		if lines := strings.Count(string(check.Must(os.ReadFile(filepath.Join(languageFiles, l.file)))), "\n"); lines > 150 {
			t.Errorf("%s has %d lines, want at most 150: it is an example to copy, not another client", l.file, lines)
		}
	}
}
