package warnings

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/domains"
	"github.com/kgs-cluster/kgs/internal/shelltext"
	"github.com/kgs-cluster/kgs/test/support/check"
)

var (
	now   = time.Date(2027, 3, 1, 12, 0, 0, 0, time.UTC)
	admin = Viewer{Admin: true}
)

// world is Facts with short ways to its parts.
type world struct {
	Facts
	n1, n2, n3 *cluster.NodeStatus
	pins       *cluster.KeyspaceStats
	hook       *pb.Webhook
	site       *domains.Served
}

// newWorld returns a cluster that needs nobody. n1 leads and answers.
func newWorld() *world {
	w := &world{Facts: Facts{
		Self:      "n1",
		Status:    cluster.Status{Leader: "n1", Clock: cluster.Clock{Cluster: now.Add(-day), Nodes: now}},
		Keyspaces: []cluster.KeyspaceStats{{Name: "pins", Size: 1000, Left: 1000}},
		Webhooks:  []*pb.Webhook{{Id: "wh_1", Url: "https://crm.example/secret"}},
		Certificates: []domains.Served{{
			Certificate: client.Certificate{Name: "go.example", State: client.CertificateValid, ExpiresAt: now.Add(day)},
			Domain:      "go.example",
			RetryAs:     "go.example",
		}},
	}}
	for _, id := range []string{"n1", "n2", "n3"} {
		w.Status.Nodes = append(w.Status.Nodes, cluster.NodeStatus{
			ID:       id,
			HTTP:     "http://" + id + ":8080",
			Healthy:  true,
			Version:  "v2",
			Commands: 14,
			Report:   &cluster.Report{DiskFree: 800, DiskTotal: 9000, DiskReserve: 100, Uptime: 9 * day},
		})
	}

	w.n1, w.n2, w.n3 = &w.Status.Nodes[0], &w.Status.Nodes[1], &w.Status.Nodes[2]
	w.pins, w.hook, w.site = &w.Keyspaces[0], w.Webhooks[0], &w.Certificates[0]
	return w
}

func silence(n *cluster.NodeStatus) {
	*n = cluster.NodeStatus{ID: n.ID, HTTP: n.HTTP, Silent: true, Problem: "refused"}
}

func schedule(n *cluster.NodeStatus, interval, age time.Duration) {
	n.Report.Process.BackupInterval = interval
	n.Report.Process.LastBackup = now.Add(-age)
}

// summary returns the names and subjects of the warnings that a token sees.
func summary(l List, v Viewer) string {
	var parts []string
	for _, w := range l.For(v) {
		parts = append(parts, strings.TrimSpace(w.Name+" "+w.Node+w.Keyspace))
	}
	if l.Incomplete {
		parts = append(parts, "incomplete")
	}
	return strings.Join(parts, ", ")
}

type findCase struct {
	name   string
	change func(*world)
	want   string
}

func checkCases(t *testing.T, cases []findCase) {
	for _, tt := range cases {
		t.Run(tt.name, func(t *testing.T) {
			w := newWorld()
			tt.change(w)
			list := Find(w.Facts)

			check.Equal(t, summary(list, admin), tt.want)
			for _, warning := range list.For(admin) {
				check.True(t, slices.Contains(byUrgency, warning.Name), "the name is in byUrgency")
				checkParts(t, warning)
			}
		})
	}
}

func TestAdviceWithoutAMajority(t *testing.T) {
	w := newWorld()
	replica := *w.n1
	replica.ID = "r1"
	replica.Role = cluster.RoleNonvoter

	// A leader can replace one node.
	silence(w.n3)
	check.Contains(t, Find(w.Facts).For(admin)[0].Message, "cluster replace")

	// A majority that runs needs no recovery.
	w.Status.Leader = ""
	w.n1.Healthy = false
	w.n2.Healthy = false
	check.Equal(t, Find(w.Facts).For(admin)[0].Command, watchCommand)

	// Healthy replicas do not make up for voters.
	silence(w.n2)
	w.Status.Nodes = append(w.Status.Nodes, replica, replica)
	warnings := Find(w.Facts).For(admin)
	check.Contains(t, warnings[0].Message, "links still redirect", "only the view of n1", "the missing nodes (n2, n3)")
	check.Contains(t, warnings[0].Message, "only if their machines are lost for good, read how to recover with 'kgs help cluster recover'")
	check.Equal(t, warnings[0].Command, "kgs status --addr 'http://n2:8080,http://n3:8080'")
	for _, warning := range warnings {
		if strings.Contains(warning.Message, "replace") {
			t.Errorf("%q advises a command that needs a leader", warning.Message)
		}
	}
}

func TestMembers(t *testing.T) {
	checkCases(t, []findCase{
		{"all is well", func(*world) {}, ""},
		{"a short election", func(w *world) { w.Status.Leader = "" }, ""},
		{"a silent node", func(w *world) { silence(w.n2) }, "KgsNodeDown n2, incomplete"},
		{"an unhealthy node", func(w *world) { w.n2.Healthy = false }, "KgsNodeNotReady n2"},
		{"the answering node is unhealthy", func(w *world) { w.n1.Healthy = false }, "KgsNodeNotReady n1, incomplete"},
		{"a port that is closed to a read replica", func(w *world) { w.n2.ClosedPort = "closed" }, "KgsPeerCallsFail n2"},
		{"a closed port", func(w *world) {
			w.n2.Healthy = false
			w.n2.Problem = "closed"
			w.n2.ClosedPort = "closed"
		}, "KgsPeerCallsFail n2"},
		{"a closed port and another problem", func(w *world) {
			w.n2.Healthy = false
			w.n2.Problem = "stuck"
			w.n2.ClosedPort = "closed"
		}, "KgsNodeNotReady n2, KgsPeerCallsFail n2"},
		{"it has not joined", func(w *world) { w.Status = cluster.Status{} }, "KgsNoLeader, incomplete"},
		{"a long downtime", func(w *world) { w.Status.Pause = &pb.Pause{DownSince: 1, DownUntil: 2} }, "KgsPausedAfterDowntime"},
		{"it cannot read its state", func(w *world) { w.StateUnread = true }, "incomplete"},
		{"no majority", func(w *world) {
			w.Status.Leader, w.n1.Healthy = "", false
			silence(w.n3)
			silence(w.n2)
		}, "KgsNoLeader, KgsNodeDown n2, KgsNodeDown n3, KgsNodeNotReady n1, incomplete"},
		{"a diverged node", func(w *world) {
			silence(w.n3)
			w.n3.Diverged = true
		}, "KgsDiverged n3, incomplete"},
		{"two nodes meet one of another side", func(w *world) {
			w.n1.OtherSide, w.n2.OtherSide = "n9 at h:1", "n9 at h:1"
		}, "KgsOtherSide"},
		{"another version", func(w *world) { w.n2.Version = "v3" }, "KgsMixedVersions"},
		{"an older release of the same name", func(w *world) { w.n2.Commands, w.n2.Report = 13, nil }, "KgsMixedVersions, incomplete"},
	})
}

func TestALeaderlessSideIsNotToldThatItNeedsAMajority(t *testing.T) {
	var l List
	l.checkLeader("n1", cluster.Status{Nodes: []cluster.NodeStatus{{ID: "n1", OtherSide: "n3 at h:1"}}})
	check.Contains(t, l.For(admin)[0].Message, "start no node until you have chosen a side")
}

func TestALeaderlessSideIsNotToldToStartItsNodes(t *testing.T) {
	for _, tt := range []struct{ leader, otherSide, want string }{
		{"", "n3 at h:1", "choose a side before you start it"},
		{"n1", "n3 at h:1", "and start it"},
		{"", "", "and start it"},
	} {
		w := newWorld()
		w.Status.Leader = tt.leader
		w.n1.OtherSide = tt.otherSide
		silence(w.n2)

		messages := map[string]string{}
		for _, warning := range Find(w.Facts).For(admin) {
			messages[warning.Name] = warning.Message
		}
		check.Contains(t, messages[nodeDown], tt.want)
	}
}

func TestDisks(t *testing.T) {
	checkCases(t, []findCase{
		{"low", func(w *world) { w.n2.Report.DiskFree = 799 }, "KgsDiskLow n2"},
		{"unknown", func(w *world) { w.n2.Report = &cluster.Report{} }, ""},
		{"full", func(w *world) {
			w.n2.Healthy, w.n2.Report.DiskFull, w.n2.Report.DiskFree = false, true, 0
		}, "KgsDiskFull n2"},
		{"damaged", func(w *world) {
			w.n2.Report.Damage = "input/output error"
			w.n2.Healthy, w.n2.OnlyDamaged = false, true
		}, "KgsDiskDamaged n2"},
	})
}

func TestTheAdviceForDamageDependsOnTheOtherVoters(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*world)
		want   string
	}{
		{"three voters", func(*world) {}, "through another node; stop n2, and let it rejoin on its machine with 'kgs cluster rejoin"},
		{"one is away", func(w *world) { silence(w.n3) }, "keep it running"},
		{"two voters", func(w *world) { w.n3.Role = cluster.RoleNonvoter }, "through the other voter with 'kgs cluster replace n2 --addr http://n1:8080'"},
		{"a node is joining", func(w *world) {
			w.Status.Nodes = w.Status.Nodes[:2]
			w.n1.Role = cluster.RoleNonvoter
			w.n1.Healthy = false
			w.n1.CatchUp = "running"
		}, "keep it running"},
		{"a replica of one voter", func(w *world) {
			w.n2.Role = cluster.RoleNonvoter
			w.n3.Role = cluster.RoleNonvoter
		}, "through another node; stop n2, and let it rejoin"},
		{"the only voter", func(w *world) {
			w.n1.Role = cluster.RoleNonvoter
			w.n3.Role = cluster.RoleNonvoter
		}, "save a backup while it still runs; then stop it, and recover it on its machine with 'kgs cluster recover"},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld()
			w.n2.Report.Damage = "000007.sst: input/output error"
			c.change(w)

			messageFor := func(v Viewer) string {
				found := Find(w.Facts).For(v)
				return found[slices.IndexFunc(found, func(w client.Warning) bool { return w.Name == diskDamaged })].Message
			}
			check.Contains(t, messageFor(admin), c.want, "(000007.sst")
			check.Equal(t, strings.Contains(messageFor(Viewer{}), "000007.sst"), false)
		})
	}
}

func TestAdvisedBackupsAvoidADamagedNode(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*world)
		want   string
	}{
		{"the others are healthy", func(*world) {}, " --addr http://n1:8080,http://n3:8080"},
		{"one lags", func(w *world) { w.n1.Healthy = false }, " --addr http://n3:8080"},
		{"two are damaged", func(w *world) { w.n3.Report.Damage = "too" }, " --addr http://n1:8080"},
		{"none is healthy", func(w *world) {
			w.n1.Healthy = false
			silence(w.n3)
		}, " --addr http://n1:8080"},
		{"the only node", func(w *world) { w.Status.Nodes = w.Status.Nodes[1:2] }, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			w := newWorld()
			w.n2.Report.Damage = "input/output error"
			w.n2.Report.Process.BackupFailure = "refused"
			w.n2.Healthy, w.n2.OnlyDamaged = false, true
			schedule(w.n2, time.Hour, day)
			c.change(w)

			commands := map[string]string{}
			for _, warning := range Find(w.Facts).For(admin) {
				commands[warning.Name] = warning.Command
			}
			for _, name := range []string{diskDamaged, backupsFail, backupOld} {
				check.Equal(t, commands[name], "kgs snapshot save manual.backup"+c.want)
			}
		})
	}
}

func TestANodeWithDamagedRowsIsToldToExport(t *testing.T) {
	w := newWorld()
	w.n2.Report.Damage = "rows of links cannot be repaired"
	w.n2.Report.DamagedRows = true
	w.n2.Report.Process.BackupInterval = time.Hour
	w.n2.Report.Process.LastBackup = now.Add(-24 * time.Hour)
	w.n2.Report.Process.BackupFailure = "refused"

	found := Find(w.Facts).For(admin)
	check.Equal(t, len(found), 1)
	check.Equal(t, found[0].Command, "kgs links export >links.jsonl")
	check.Equal(t, strings.Contains(found[0].Message, "backup"), false)
}

func TestClocks(t *testing.T) {
	checkCases(t, []findCase{
		{"at the limit", func(w *world) { w.n2.ClockAhead = 30 * time.Second }, ""},
		{"behind", func(w *world) { w.n2.ClockAhead = -31 * time.Second }, "KgsClockWrong n2"},
		{"the answering node's is wrong", func(w *world) {
			w.n2.ClockAhead, w.n3.ClockAhead = 45*time.Second, 44*time.Second
		}, "KgsClockWrong n1"},
		{"two disagree", func(w *world) {
			w.Status.Nodes = w.Status.Nodes[:2]
			w.n2.ClockAhead = time.Hour
		}, "KgsTooFewVoters, KgsClockWrong n2"},
		{"a silent node has no say", func(w *world) {
			w.n1.ClockAhead, w.n2.ClockAhead = time.Hour, time.Hour
			silence(w.n3)
		}, "KgsNodeDown n3, incomplete"},
		{"the cluster's is ahead", func(w *world) { w.Status.Clock.Cluster = now.Add(61 * time.Second) }, "KgsClusterClockAhead"},
	})
}

func TestKeyspaces(t *testing.T) {
	checkCases(t, []findCase{
		{"over a quarter", func(w *world) { w.pins.Left = 251 }, ""},
		{"a quarter", func(w *world) { w.pins.Left = 250 }, "KgsKeysLow pins"},
		{"a tenth", func(w *world) { w.pins.Left = 100 }, "KgsKeysLow pins"},
		{"less", func(w *world) { w.pins.Left = 99 }, "KgsKeysNearlyExhausted pins"},
		{"none", func(w *world) { w.pins.Left = 0 }, "KgsKeysNearlyExhausted pins"},
		{"it grows", func(w *world) { w.pins.Left, w.pins.Grows = 0, true }, ""},
		{"it is retired", func(w *world) { w.pins.Left, w.pins.Retired = 0, true }, ""},
		{"it is retired, and refuses its valid codes", func(w *world) {
			w.pins.Retired, w.pins.Codes = true, &pb.CodeSpace{RedemptionsLost: true}
		}, "KgsRedemptionsLost pins"},
		{"it cannot grow", func(w *world) { w.pins.Left, w.pins.GrowthBlocked = 200, "too long" }, "KgsKeysLow pins"},
		{"suspended redemptions", func(w *world) { w.pins.Codes = &pb.CodeSpace{RedemptionsLost: true} }, "KgsRedemptionsLost pins"},
	})
}

// use gives a key space of a million keys a history that ends now, in periods of six hours. earlier
// keys were issued before it.
func use(earlier uint64, periods ...uint64) func(*world) {
	const length = 6 * time.Hour
	return func(w *world) {
		space := w.pins
		for i, keys := range periods {
			start := now.Add(-time.Duration(len(periods)-i) * length)
			space.History = append(space.History, fsm.KeyPeriod{Start: start.UnixMilli(), Keys: keys})
			space.Issued += keys
		}
		space.Rate = float64(space.Issued) / (float64(len(periods)) * length.Seconds())

		space.Size = 1e6
		space.Issued += earlier
		space.Left = space.Size - space.Issued
		space.Exhausted = time.Duration(float64(space.Left)/space.Rate) * time.Second
	}
}

func TestForecast(t *testing.T) {
	steady := func(keys uint64, periods int) []uint64 { return slices.Repeat([]uint64{keys}, periods) }
	launch := func(periods int) []uint64 { return append([]uint64{500_000}, steady(0, periods-1)...) }
	weekdays := append(steady(15_000, 20), steady(0, 8)...)

	checkCases(t, []findCase{
		{"the first day", use(0, steady(20_000, 3)...), ""},
		{"the second day", use(0, steady(20_000, 5)...), "KgsKeysNearlyExhausted pins"},
		{"enough for 31 days", use(0, steady(7500, 8)...), ""},
		{"a day after a large first take", use(0, launch(5)...), ""},
		{"a week after it", use(0, launch(28)...), ""},
		{"a weekend is no relief", use(300_000, weekdays...), "KgsKeysNearlyExhausted pins"},
	})
}

func TestAdviceAboutKeys(t *testing.T) {
	w := newWorld()
	w.pins.Left = 0

	got := Find(w.Facts).For(admin)[0]
	check.Contains(t, got.Message, "0 of 1,000 keys left")
	check.Equal(t, got.Command, "kgs keyspace update pins --grow=true")

	w.pins.GrowthBlocked = "too long"
	got = Find(w.Facts).For(admin)[0]
	check.Contains(t, got.Message, "cannot grow")
	check.Equal(t, got.Command, "kgs keyspace stats pins")
	check.Contains(t, got.Message, "retire it")

	w.pins.Name = fsm.DefaultKeyspace
	if got = Find(w.Facts).For(admin)[0]; strings.Contains(got.Message, "retire") {
		t.Errorf("got %q, but the default key space cannot be retired", got.Message)
	}
}

func TestANameIsNotReadAsAFlag(t *testing.T) {
	w := newWorld()
	w.pins.Name, w.pins.Left, w.pins.Codes = "-h", 0, &pb.CodeSpace{RedemptionsLost: true}

	got := Find(w.Facts).For(admin)
	check.Equal(t, got[0].Command, "kgs help keyspace update")
	check.Equal(t, got[1].Command, "kgs keyspace update --grow=true -- -h")
}

func TestBackups(t *testing.T) {
	checkCases(t, []findCase{
		{"two days old", func(w *world) { schedule(w.n2, day, 2*day) }, ""},
		{"older", func(w *world) { schedule(w.n2, day, 2*day+time.Second) }, "KgsBackupOld"},
		{"weekly", func(w *world) { schedule(w.n2, 7*day, 8*day) }, ""},
		{"weekly, and overdue", func(w *world) { schedule(w.n2, 7*day, 15*day) }, "KgsBackupOld"},
		{"hourly, and slow", func(w *world) { schedule(w.n2, time.Hour, 2*time.Hour) }, ""},
		{"hourly, and hanging", func(w *world) { schedule(w.n2, time.Hour, 121*time.Minute) }, "KgsBackupOld"},
		{"every minute, after a crash", func(w *world) { schedule(w.n2, time.Minute, 13*time.Minute) }, ""},
		{"different intervals", func(w *world) {
			schedule(w.n2, time.Hour, time.Hour)
			schedule(w.n3, day, day)
		}, ""},
		{"only another directory has a new one", func(w *world) {
			schedule(w.n2, day, time.Hour)
			schedule(w.n3, day, 9*day)
		}, "KgsBackupOld"},
		{"back after a day, and not yet ready", func(w *world) {
			schedule(w.n2, time.Hour, day)
			w.n2.Healthy = false
		}, "KgsNodeNotReady n2"},
		{"back after a day, and writing", func(w *world) {
			schedule(w.n2, time.Hour, day)
			schedule(w.n3, time.Hour, time.Minute)
			w.n2.Report.Uptime = time.Minute
		}, ""},
		{"just started, and no node has a recent one", func(w *world) {
			schedule(w.n2, time.Hour, day)
			w.n2.Report.Uptime = time.Minute
		}, "KgsBackupOld"},
		{"none ever", func(w *world) { w.n2.Report.Process.BackupInterval = day }, "KgsBackupOld"},
		{"the first one runs", func(w *world) { w.n2.Report.Process.BackupInterval, w.n2.Report.Uptime = day, time.Minute }, ""},
		{"failed", func(w *world) {
			schedule(w.n2, day, day)
			w.n2.Report.Process.BackupFailure = "no space"
		}, "KgsBackupsFail n2"},
	})
}

func TestCertificates(t *testing.T) {
	checkCases(t, []findCase{
		{"14 days", func(w *world) { w.n2.Report.Process.ClusterCertificateEnds = now.Add(14 * day) }, ""},
		{"less", func(w *world) { w.n2.Report.Process.ClusterCertificateEnds = now.Add(13 * day) }, "KgsCertificateEnds n2"},
		{"a short lifetime", func(w *world) {
			w.n2.Report.Process.ClusterCertificateEnds = now.Add(3 * day)
			w.n2.Report.Process.ClusterCertificateDue = now.Add(day)
		}, ""},
		{"its last third", func(w *world) {
			w.n2.Report.Process.HTTPCertificateEnds = now.Add(2 * day)
			w.n2.Report.Process.HTTPCertificateDue = now
		}, "KgsCertificateEnds n2"},
		{"expired", func(w *world) { w.n3.Report.Process.HTTPCertificateEnds = now.Add(-day) }, "KgsCertificateEnds n3"},
		{"unreadable", func(w *world) { w.n3.Report.Process.HTTPCertificateEnds = time.Unix(0, 0) }, "KgsCertificateEnds n3"},
		{"the first order runs", func(w *world) { w.site.State = client.CertificatePending }, ""},
		{"an order fails", func(w *world) { w.site.State, w.site.Cause = client.CertificateRenewalFailed, "dns" }, "KgsCertificateOrderFails"},
		{"for too long", func(w *world) { w.site.State, w.site.Cause = client.CertificateExpired, "dns" }, "KgsCertificateExpired"},
	})
}

func TestAFormerHostCanBeGivenUp(t *testing.T) {
	w := newWorld()
	w.site.Cause = "dns"
	check.Equal(t, Find(w.Facts).For(admin)[0].Message, "the cluster cannot get a certificate for go.example: repair the cause, then order it again")

	w.site.Domain = fsm.DefaultDomain
	check.Contains(t, Find(w.Facts).For(admin)[0].Message, "kgs domains forget go.example")
}

func TestWebhooks(t *testing.T) {
	old := now.Add(-61 * time.Minute).UnixMilli()
	checkCases(t, []findCase{
		{"paused", func(w *world) { w.hook.Pause, w.hook.Failures = pb.Webhook_BY_RECEIVER, 1 }, "KgsWebhookPaused"},
		{"failing", func(w *world) { w.hook.Failures = 1 }, "KgsWebhookFails"},
		{"repaired", func(w *world) { w.hook.Error, w.hook.Oldest = "500", old }, ""},
		{"busy", func(w *world) { w.hook.Tail, w.hook.Oldest = 5, now.Add(-time.Hour).UnixMilli() }, ""},
		{"behind", func(w *world) { w.hook.Tail, w.hook.Oldest = 5, old }, "KgsWebhookBehind"},
	})
}

func TestWhetherRequestsFail(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*world)
		want   bool
	}{
		{"one node is down", func(w *world) { silence(w.n2) }, false},
		{"no leader", func(w *world) { w.Status = cluster.Status{} }, true},
		{"one key is left", func(w *world) { w.pins.Left = 1 }, false},
		{"no key is left", func(w *world) { w.pins.Left = 0 }, true},
		{"lost redemptions", func(w *world) { w.pins.Codes = &pb.CodeSpace{RedemptionsLost: true} }, true},
		{"one full disk", func(w *world) { w.n2.Report.DiskFull = true }, false},
		{"two full disks", func(w *world) { w.n2.Report.DiskFull, w.n3.Report.DiskFull = true, true }, true},
		{"a certificate expires", func(w *world) { w.n2.Report.Process.ClusterCertificateEnds = now.Add(day) }, false},
		{"it has expired", func(w *world) { w.n2.Report.Process.ClusterCertificateEnds = now.Add(-day) }, true},
		{"that of a domain has", func(w *world) { w.site.State = client.CertificateExpired }, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newWorld()
			tt.change(w)
			check.Equal(t, Find(w.Facts).For(admin)[0].RequestsFail, tt.want)
		})
	}
}

func TestAdviceNeverShrinksABatch(t *testing.T) {
	for size, want := range map[uint32]string{
		1:   "kgs webhooks update wh_1 --batch-size 100",
		100: "kgs webhooks get wh_1",
		500: "kgs webhooks get wh_1",
	} {
		w := newWorld()
		w.hook.BatchSize, w.hook.Tail, w.hook.Oldest = size, 5, now.Add(-day).UnixMilli()
		check.Equal(t, Find(w.Facts).For(admin)[0].Command, want)
	}
}

func TestTokensSeeOnlyWhatTheyMayRead(t *testing.T) {
	w := newWorld()
	w.n2.Healthy = false
	w.n3.Report.Process.BackupFailure = "cannot open /secret"
	w.pins.Left = 200
	w.site.Cause = "dns"
	w.hook.Failures, w.hook.Error = 1, "no such host secret.example"
	list := Find(w.Facts)

	const all = "KgsNodeNotReady n2, KgsBackupsFail n3, KgsCertificateOrderFails, KgsKeysLow pins, KgsWebhookFails"
	pins, both := []string{"pins"}, []string{"gifts", "pins"}
	for _, c := range []struct {
		bearer fsm.Bearer
		want   string
	}{
		{fsm.Bearer{Role: pb.Role_ADMIN}, all},
		{fsm.Bearer{}, all},
		{fsm.Bearer{Domain: "go.example"}, "KgsNodeNotReady n2, KgsCertificateOrderFails, KgsKeysLow pins"},
		{fsm.Bearer{Domain: "other.example"}, "KgsNodeNotReady n2, KgsKeysLow pins"},
		{fsm.Bearer{Keyspaces: pins}, "KgsNodeNotReady n2, KgsKeysLow pins"},
		{fsm.Bearer{Keyspaces: []string{"gifts"}}, "KgsNodeNotReady n2"},
		{fsm.Bearer{Keyspaces: pins, Checkout: true}, "KgsNodeNotReady n2"},
		{fsm.Bearer{Keyspaces: both, Checkout: true}, "KgsNodeNotReady n2, KgsKeysLow pins"},
		{fsm.Bearer{Keyspaces: both, Role: pb.Role_WRITE}, "KgsNodeNotReady n2, KgsCertificateOrderFails, KgsKeysLow pins"},
	} {
		viewer, want := Viewer{Bearer: c.bearer, Admin: c.bearer.Role == pb.Role_ADMIN}, c.want
		if got := summary(list, viewer); got != want {
			t.Errorf("%+v sees %q, want %q", viewer, got, want)
		}

		secrets, wantSecrets := 0, 0
		if viewer.Admin {
			wantSecrets = 4 // two errors, each in the message and in the parts
		}
		for _, warning := range list.For(viewer) {
			secrets += strings.Count(warning.Message+warning.Parts.Cause, "secret")
		}
		if secrets != wantSecrets {
			t.Errorf("%+v sees %d errors, want %d", viewer, secrets, wantSecrets)
		}
	}
}

// A node chooses its own URL, and people paste the command into a shell.
func TestCommandKeepsItsWords(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip(err)
	}

	for _, word := range []string{"pins", "http://[::1]:8080", "http://h/a b", "it's", "a$HOME;b", "a*b"} {
		out, err := exec.Command("sh", "-c", shelltext.Join("printf", "<%s>", word)).Output()
		check.NoError(t, err)
		check.Equal(t, string(out), "<"+word+">")
	}
}
