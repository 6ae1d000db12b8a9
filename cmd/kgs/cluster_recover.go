package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/backup"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/admin/status"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/display"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/internal/shelltext"
)

func newClusterRecover(f *remote.Flags) *cobra.Command {
	r := &recovery{Flags: f}
	cmd := &cobra.Command{
		Use:   "recover --data-dir DIR [--yes]",
		Short: "Recover from the loss of a majority, or repair a single node, on the machine of the stopped node",
		Long: `Continue with a single node after a majority of the nodes is permanently lost. Stop the
survivors and run this on each of their machines. Without --yes, it only shows the state
of the node. Then run it with --yes on the survivor with the newest last entry: the
highest term, then the highest index.

  - That node is then the whole cluster. The command prints the remaining steps.
  - Changes that only the lost nodes had are lost. New links are gone and their aliases
    are free again; deleted links and revoked tokens are back. 'kgs links restore' puts
    back the links that a backup or an export has.
  - Webhooks are paused until 'kgs webhooks resume', in case this node is a copy.
  - Redeemable key spaces redeem no code until you run
    'kgs keyspace update NAME --accept-lost-redemptions'.
  - Scheduled backups get new names, and the earlier ones are never deleted.
  - No key is issued twice. Each key space burns its unused keys, the 5 % that new leaders
    may have skipped, and a billion more, or 10 % if that is less: 6.8 to 11.8 % of default.
  - Key spaces of under ten billion keys lose at most half of their remaining keys. They are
    suspended until you supply the keys in use; see 'kgs help keys exclude'.
  - If the lost nodes used over a billion keys of a key space without this node, add their
    number to the position "count from", and give the sum as --floor NAME=POSITION.
  - Keys taken before can still be bound to links, but not returned.
  - The lost nodes are removed. 'kgs cluster rejoin' brings one back.

If a majority of the lost nodes starts again, the cluster has two sides. A recovery wins if
it has a floor, or if an admin has chosen it. Otherwise the side that has written more since
the split wins, and an unused recovery gives way to the old cluster. The other side stops and
keeps its data. To choose it after all, run this with --yes --force on its newest node.
To keep the links of both sides, see 'kgs help cluster rejoin'.

A node that is only cut off also reports "no majority", so check the other machines first.
If a majority of the nodes can be started again, start them instead. Then nothing is lost.
Nodes that an earlier recovery has left behind do not count.

To practice on a copy of a data directory, add --copy. It becomes a separate cluster,
and suspends no key space. So does any directory whose original still runs.

If disks were rolled back to snapshots, even that of a single node, stop all nodes, and run
this with --floor auto --yes on the newest one. See also 'kgs help cluster resume'.

If the followers have stopped because their states differ from the leader's, run this on
them, and not on the leader. The recovered node keeps its own state and all its entries.

This also repairs the only member of a cluster whose raft log, snapshots or node.json are
damaged or missing, if its state is intact. It rebuilds a damaged state from its intact rows,
or from a log that begins at index 1. If acknowledged changes may be lost, it
says so, and treats keys as above. Batches of codes that were issued after an unreadable log
entry are lost too, and the command lists them. A damaged survivor is repaired in the same way.

If rows are damaged and the log is too short, the command names their tables. With --force it
leaves them as they are, so that you can start the node and export its links to a new cluster.`,
		Example: `  kgs cluster recover --data-dir /var/lib/kgs
  kgs cluster recover --data-dir /var/lib/kgs --ca ca.crt
  kgs cluster recover --data-dir /var/lib/kgs --yes`,
		Args: cli.Args(),
		RunE: f.RunWithoutToken(func(ctx context.Context, s *remote.Session, _ []string) error {
			return cli.Local(inDataDir(s, r.dataDir, func(cfg cluster.Config) error { return r.run(ctx, s, cfg) }))
		}),
	}

	cmd.Flags().StringVar(&r.dataDir, "data-dir", "", "data `DIR` of the survivor")
	cmd.Flags().BoolVar(&r.yes, "yes", false, "recover; without it, nothing is changed")
	cmd.Flags().BoolVar(&r.force, "force", false, "recover even if another member answers, or this node's state is probably wrong, or has damaged rows")
	cmd.Flags().StringVar(&r.knownHost, "known-host", "", "`NAME` that resolves only where the members' names do; if it resolves, members without an address count as stopped, as in Kubernetes and Compose")
	cmd.Flags().BoolVar(&r.copy, "copy", false, "the directory is a copy: give it a new cluster id, so that it cannot disturb its original")
	r.floors.Register(cmd)
	return cmd
}

type recovery struct {
	*remote.Flags
	dataDir          string
	knownHost        string
	yes, force, copy bool
	floors           backup.FloorsFlag
}

// survivorView is the output of the command.
type survivorView struct {
	Node      string             `json:"node"`
	Cluster   string             `json:"cluster"`
	LastTerm  uint64             `json:"last_term"`
	LastIndex uint64             `json:"last_index"`
	LastWrite time.Time          `json:"last_write,omitzero"`
	Members   []memberView       `json:"members"`
	Recovered bool               `json:"recovered"`
	Costs     []backup.FloorCost `json:"costs"`
	Damage    *damageView        `json:"damage,omitempty"`
	Outvoted  bool               `json:"outvoted,omitempty"`
	Steps     []string           `json:"next_steps,omitempty"`
	steps     []client.Step
	dataDir   string
	copy      string // the new cluster id
	isCounted bool   // Costs has the figures of the counters, and not estimates
	upgrades  bool   // see cluster.Survivor
}

type damageView struct {
	Problem      string `json:"problem"`
	Lossy        bool   `json:"changes_may_be_lost"`
	Nameless     bool   `json:"-"`
	Aside        string `json:"set_aside,omitempty"`
	DivergedFrom string `json:"diverged_from,omitempty"`
	Unreadable   string `json:"unreadable_tables,omitempty"`
	Lost         string `json:"lost,omitempty"`
}

type memberView struct {
	ID      string `json:"id"`
	HTTP    string `json:"http"`
	Cluster string `json:"cluster"`
	Voter   bool   `json:"voter"`
	State   string `json:"state"` // "this node", "ready", or why it is not known to be ready
	ready   bool
	absent  bool // nothing listens there; otherwise the majority may not be lost
	unnamed bool // its host name does not resolve
}

func (r *recovery) run(ctx context.Context, s *remote.Session, cfg cluster.Config) error {
	stopped, err := cluster.OpenStopped(cfg)
	if err != nil {
		return err
	}
	defer stopped.Close()

	within := max(remote.ProbeTimeout, r.TimeoutOr(s.Cmd, remote.ProbeTimeout)) // a shorter timeout could mistake a slow member for a lost one
	view := newSurvivorView(ctx, r.HTTPClient(), stopped.Survivor(), within)
	view.dataDir = cfg.DataDir
	if r.knownHost != "" {
		if err := view.trustResolver(ctx, r.HTTPClient(), r.knownHost, within); err != nil {
			return err
		}
	}

	isCopy := r.copy || stopped.IsCopy()
	if ctx.Err() != nil { // the members were not really asked
		return errors.New("interrupted; nothing was changed")
	}
	if isCopy {
		view.copy = stopped.DeclareCopy()
	}

	view.Costs = append([]backup.FloorCost{}, backup.FloorCosts(stopped.FloorCosts(r.floors.Floors))...)
	r.warn(s, view)
	if !r.yes {
		return s.Out.Print(view, view.table)
	}
	if err := cmp.Or(view.checkMajorityLost(), view.checkNotOutvoted()); err != nil && !r.force && !isCopy {
		return err
	}

	if r.force {
		stopped.KeepDamagedRows()
	}

	before := stopped.KeyCounts()
	if err := stopped.Recover(r.floors.Floors); err != nil {
		return err
	}
	view.isCounted = backup.ReplaceEstimates(view.Costs, before, stopped.KeyCounts())

	view.Damage = (*damageView)(stopped.Survivor().Damage)
	if err := stopped.Close(); err != nil {
		return err
	}

	view.Recovered, view.Cluster = true, cmp.Or(view.copy, view.Cluster)
	view.steps = view.remainingSteps(stopped.Survivor())
	for _, step := range view.steps {
		view.Steps = append(view.Steps, strings.TrimSpace(step.Text+"\n"+step.Command))
	}
	return s.Out.Print(view, view.table)
}

// trustResolver marks a member as stopped if its host name does not resolve, because Kubernetes and Docker Compose
// remove the DNS name of a stopped container. It considers only the members whose first lookup failed, and probes each
// of them once more.
//
// A lookup also fails if the DNS resolver is down, or belongs to another network. To rule that out, trustResolver first
// looks up knownHost (--known-host), a name that must resolve, and returns an error if that lookup fails.
func (v survivorView) trustResolver(ctx context.Context, web *http.Client, knownHost string, within time.Duration) error {
	lookup, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	if _, err := net.DefaultResolver.LookupHost(lookup, knownHost); err != nil {
		return fmt.Errorf("--known-host: %w; so the members cannot be asked from here", err)
	}

	// The resolver may be slow, or have only just come back. So the members get another lookup,
	// with as much time.
	var asked sync.WaitGroup
	for i := range v.Members {
		m := &v.Members[i]
		if !m.unnamed {
			continue
		}

		m.unnamed, m.State = false, ""
		asked.Go(func() {
			m.probe(ctx, web, max(within, resolveTimeout))
			if m.unnamed {
				m.absent, m.State = true, "stopped: its name does not resolve"
			}
		})
	}
	asked.Wait()
	return nil
}

// resolveTimeout lets a resolver repeat a lost query.
const resolveTimeout = 15 * time.Second

// checkMajorityLost returns an error if the majority may not be lost.
func (v survivorView) checkMajorityLost() (err error) {
	instead, ifMajority := "start this node", ""
	switch {
	case v.Damage == nil:
	case v.Damage.Nameless:
		instead = "run 'kgs cluster replace ID', and start this node with an empty data directory"
	default:
		instead = "run " + v.rejoinCommand()
		ifMajority = " If there is one, " + instead + "."
	}

	for _, m := range v.Members {
		if m.ready {
			return fmt.Errorf("%s at %s is ready, so the cluster has a majority without this node: %s, or add --force if that is another cluster, or --copy for a drill", m.ID, m.HTTP, instead)
		}
		if m.absent || err != nil {
			continue
		}

		flag := "--force"
		if m.unnamed {
			flag = "--force, or --known-host where stopped containers lose their names"
		}
		err = fmt.Errorf("%s %s; there may be a majority without this node.%s If there is none, add %s", m.ID, m.State, ifMajority, flag)
	}

	return err
}

func newSurvivorView(ctx context.Context, web *http.Client, found cluster.Survivor, within time.Duration) survivorView {
	view := survivorView{Node: found.Node, Cluster: found.Cluster, LastTerm: found.LastTerm, LastIndex: found.LastIndex}
	view.Damage = (*damageView)(found.Damage)
	view.LastWrite = found.LastWrite.UTC()
	view.Outvoted = found.Outvoted
	view.upgrades = found.Upgrades

	view.Members = make([]memberView, len(found.Members))
	var asked sync.WaitGroup
	for i, m := range found.Members {
		member := &view.Members[i]
		*member = memberView{ID: m.ID, HTTP: m.HTTP, Cluster: m.Cluster, Voter: m.Voter}
		if m.ID == found.Node && (found.Damage == nil || !found.Damage.Nameless) { // otherwise the real one may be running
			member.State, member.absent = "this node", true
			continue
		}
		asked.Go(func() { member.probe(ctx, web, within) })
	}

	asked.Wait()
	slices.SortFunc(view.Members, func(a, b memberView) int { return strings.Compare(a.ID, b.ID) })
	return view
}

// probe contacts a member and records whether it is running. It starts with the readiness check, which a member passes
// only if it is part of a majority. A member that passes is recorded as ready.
//
// A failed check does not prove that the member has stopped: its certificate may be unverifiable, its process may
// be paused, or its HTTP port may be closed to this machine. So probe also dials the member's HTTP and cluster
// addresses. If either accepts the connection, the member may be running.
func (m *memberView) probe(ctx context.Context, web *http.Client, within time.Duration) {
	var notReady, unresolved error
	if m.HTTP != "" {
		notReady = remote.CheckReady(ctx, web, m.HTTP, within)
		if notReady == nil {
			m.ready, m.State = true, "ready"
			return
		}
		switch err := connect(ctx, hostOf(m.HTTP), within); {
		case err == nil:
			m.State = "answers, " + describeAnswer(notReady)
			return
		case isUnresolved(err): // the cluster address may have another host
			unresolved = err
		case !isAbsent(err):
			m.State = "cannot be asked: " + display.OneLine(err)
			return
		default:
			m.State = "no answer: " + display.OneLine(err)
		}
	}

	switch err := connect(ctx, m.Cluster, within); {
	case err == nil:
		m.State = "answers at its cluster address " + m.Cluster + ": stop it, and compare its last entry if it has data"
	case !isAbsent(err) || unresolved != nil:
		m.unnamed = isAbsent(err) || isUnresolved(err)
		m.State = "cannot be asked: " + display.OneLine(cmp.Or(unresolved, err))
	default:
		m.absent = true
		if m.State == "" {
			m.State = "no answer: " + display.OneLine(err)
		}
	}
}

// notJoinedCheck begins the line of /readyz?verbose that a node without a cluster fails.
const notJoinedCheck = "[-]cluster "

// describeAnswer describes a member that responds but is not ready.
func describeAnswer(notReady error) string {
	switch {
	case errors.As(notReady, new(*tls.CertificateVerificationError)):
		return "but its certificate cannot be verified: set the cluster's CA with --ca"
	case errors.Is(notReady, context.DeadlineExceeded): // without --ca, a busy machine first has to load its own CAs
		return "but not in time: with TLS, set the cluster's CA with --ca; otherwise raise --timeout"
	case errors.As(notReady, new(*url.Error)):
		return "but not like a kgs node: " + remote.Reason(notReady)
	case strings.Contains(notReady.Error(), notJoinedCheck):
		return "but has not joined a cluster: if it is an empty replacement, stop it, and start it after the recovery"
	}
	return "and is not ready: stop it, and compare its last entry"
}

// connect returns nil if something accepts connections at addr.
func connect(ctx context.Context, addr string, within time.Duration) error {
	conn, err := (&net.Dialer{Timeout: within}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	return conn.Close()
}

// hostOf returns the host and port of a URL.
func hostOf(addr string) string {
	u, err := url.Parse(addr)
	if err != nil {
		return addr
	}
	if u.Port() == "" {
		return net.JoinHostPort(u.Hostname(), u.Scheme) // http and https are also names of ports
	}
	return u.Host
}

// isAbsent reports whether a failed dial shows that no host or process is at the address: the connection was refused
// or timed out, or the host is down or unreachable. Other errors prove nothing about the address, for example if this
// machine has no network, or cannot resolve the host name.
func isAbsent(err error) bool {
	if isUnresolved(err) {
		return false
	}
	for _, sign := range []error{syscall.ECONNREFUSED, syscall.EHOSTUNREACH, syscall.EHOSTDOWN} {
		if errors.Is(err, sign) {
			return true
		}
	}
	failure, ok := errors.AsType[net.Error](err)
	return ok && failure.Timeout()
}

func isUnresolved(err error) bool { return errors.As(err, new(*net.DNSError)) }

func (v survivorView) table(t *display.Table) {
	t.Row("node", fmt.Sprintf("%s of cluster %s", v.Node, v.Cluster))
	t.Row("last entry", fmt.Sprintf("term %d, index %d", v.LastTerm, v.LastIndex))
	t.RowIf(!v.LastWrite.IsZero(), "last write", v.LastWrite.Format(time.DateTime)+" UTC")
	if v.isCounted {
		backup.CounterRows(t, v.Costs)
	} else {
		backup.CostRows(t, v.Costs)
	}
	if v.Damage != nil {
		t.Row("damage", v.Damage.Problem)
		for loss := range strings.Lines(v.Damage.Lost) {
			t.Row("lost", strings.TrimSpace(loss))
		}
	}

	t.Line("")
	t.Head("MEMBER", "VOTER", "HTTP", "CLUSTER", "STATE")
	for _, m := range v.Members {
		voter := "no"
		if m.Voter {
			voter = "yes"
		}
		t.Row(m.ID, voter, m.HTTP, m.Cluster, m.State)
	}

	t.Line("")
	backup.RecoveryWarnings(t, v.Costs)
	if !v.Recovered && (v.Outvoted || v.hasDiverged()) {
		v.divergenceText(t)
		return
	}
	if v.Damage != nil {
		v.repairText(t)
	}
	if v.Recovered {
		status.StepLines(t, v.stepsHeading(), v.steps, remote.Connection{})
		return
	}
	if len(v.Members) == 1 && v.Damage != nil {
		return
	}

	t.Line("Nothing was changed. If a majority is permanently lost, run this on every survivor. Then")
	t.Line("run it with --yes where the last entry is the newest (highest term, then highest index).")
}

// repairText says what the repair of a damaged directory costs, and for the only member what to
// do next.
func (v survivorView) repairText(t *display.Table) {
	alone, burns := len(v.Members) == 1, len(v.Costs) > 0
	if v.Damage.Lossy {
		t.Line("Log entries may be missing, so acknowledged changes may be lost, also later ones that depend on them. The repair")
		t.Line("burns the keys that they may have issued, up to the limit in 'kgs cluster recover --help'; --floor burns more.")
	} else if !burns && !v.hasDamagedRows() {
		t.Line("No change is lost, and no key is burned.")
	}

	if v.Damage.Aside != "" {
		t.Line("The old files are in %s. Delete them when you no longer need them.", v.Damage.Aside)
	}

	if v.hasDamagedRows() {
		t.Line("The damaged rows cannot be repaired, and %s stops whenever it reads them. So it only serves to export its links.", v.Node)
	}

	switch {
	case v.Recovered:
	case !alone:
		t.Line("If the other members still have a majority, run %s instead.", v.rejoinCommand())
		if v.hasDamagedRows() {
			t.Line("Otherwise prefer any intact survivor, even an older one. This one also needs --force.")
		}
	case v.hasDamagedRows():
		t.Line("Nothing was changed. Run this with --yes --force, and follow the steps that it prints.")
	default:
		t.Line("Nothing was changed. Run this with --yes to repair %s.", v.Node)
	}
}

// rejoinCommand returns the command that lets this node rejoin, in quotes.
func (v survivorView) rejoinCommand() string {
	return "`kgs cluster rejoin " + shelltext.DataDirFlag(v.dataDir) + "`"
}

// hasDamagedRows reports whether the state has damage that a recovery leaves in it.
func (v survivorView) hasDamagedRows() bool { return v.Damage != nil && v.Damage.Unreadable != "" }
