// Package warnings lists the problems of a cluster that need an admin's attention. docs/testing/README.md states
// the guarantee as property P13: every such problem has a warning.
//
// [Find] computes the warnings from what the nodes report at this moment. It keeps no history, so a warning
// appears as soon as its cause does, and disappears as soon as the cause is repaired.
//
// Each warning has the same name and threshold as an alert in deploy/prometheus-alerts.yaml. Unlike the
// alert, the warning does not wait for the problem to persist. alerts_test.go checks that warnings and alerts
// agree, and explains why some alerts have no warning.
//
// The warnings of each subject are in a file of their own. [List.For] decides which warnings a token may see.
package warnings

import (
	"cmp"
	"slices"
	"time"

	"github.com/kgs-cluster/kgs/cluster"
	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/fsm/pb"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/httpapi/internal/shortener/domains"
)

// The names of the warnings. They are part of the API.
const (
	noLeader            = "KgsNoLeader"
	notInitialized      = "KgsNotInitialized"
	pausedAfterDowntime = "KgsPausedAfterDowntime"
	otherSide           = "KgsOtherSide"
	otherCluster        = "KgsOtherCluster"
	diverged            = "KgsDiverged"
	diskFull            = "KgsDiskFull"
	clusterClockAhead   = "KgsClusterClockAhead"
	redemptionsLost     = "KgsRedemptionsLost"
	keyspaceSuspended   = "KgsKeyspaceSuspended"
	certificateExpired  = "KgsCertificateExpired"
	nodeOpen            = "KgsNodeOpen"

	nodeDown              = "KgsNodeDown"
	nodeNotReady          = "KgsNodeNotReady"
	peerCallsFail         = "KgsPeerCallsFail"
	tooFewVoters          = "KgsTooFewVoters"
	keysNearlyExhausted   = "KgsKeysNearlyExhausted"
	diskDamaged           = "KgsDiskDamaged"
	diskLow               = "KgsDiskLow"
	erasureOverdue        = "KgsErasureOverdue"
	clockWrong            = "KgsClockWrong"
	backupsFail           = "KgsBackupsFail"
	backupOld             = "KgsBackupOld"
	certificateEnds       = "KgsCertificateEnds"
	certificateOrderFails = "KgsCertificateOrderFails"
	tokenEnds             = "KgsTokenEnds"
	settingWrong          = "KgsSettingWrong"
	linesDropped          = "KgsLinesDropped"
	keysLow               = "KgsKeysLow"
	webhookPaused         = "KgsWebhookPaused"
	webhookFails          = "KgsWebhookFails"
	webhookBehind         = "KgsWebhookBehind"
	mixedVersions         = "KgsMixedVersions"
)

// byUrgency is the order of the list. The names of critical alerts come first.
var byUrgency = []string{
	noLeader, notInitialized, pausedAfterDowntime, otherSide, otherCluster, diverged, diskFull, clusterClockAhead,
	redemptionsLost, keyspaceSuspended, certificateExpired, nodeOpen,

	nodeDown, nodeNotReady, peerCallsFail, tooFewVoters, keysNearlyExhausted, diskDamaged, diskLow,
	clockWrong, backupsFail, backupOld, certificateEnds, certificateOrderFails, tokenEnds, settingWrong,
	linesDropped, erasureOverdue, keysLow, webhookPaused, webhookFails, webhookBehind, mixedVersions,
}

// logCommand shows the latest problems in a node's log.
const logCommand = "journalctl -u kgs | grep -iE 'warn|error' | tail"

const day = 24 * time.Hour

// Facts are what the answering node knows.
type Facts struct {
	Self   string // the id of the answering node
	Status cluster.Status

	// These come from its own copy of the state.
	Keyspaces    []cluster.KeyspaceStats
	Webhooks     []*pb.Webhook
	Certificates []domains.Served
	EndingTokens []fsm.IdentifiedToken
	// StateUnread is set if it could not read all of them.
	StateUnread bool
}

// now returns the time on which the nodes agree.
func (f Facts) now() time.Time { return f.Status.Clock.Nodes }

// List is the warnings of a cluster, the most urgent first.
type List struct {
	// Incomplete is set if there may be more.
	Incomplete bool

	warnings   []warning
	redeemable []string // the names of such key spaces
}

// warning is a client.Warning with Parts instead of a Message, and who may see it.
type warning struct {
	client.Warning
	source source
	domain string // for inDomains
	// cause is Parts.Cause for admins. Other tokens cannot read it elsewhere.
	cause string
}

// Find returns the warnings that follow from the facts.
func Find(f Facts) List {
	var l List
	l.checkMembers(f)
	l.checkInitialized(f)
	l.checkPause(f)
	l.checkOtherClusters(f)
	l.checkVoters(f)
	l.checkDisks(f)
	l.checkDamage(f)
	l.checkClocks(f)
	l.checkKeyspaces(f)
	l.checkBackups(f)
	l.checkCertificates(f)
	l.checkWebhooks(f)
	l.checkOpenNodes(f)
	l.checkEndingTokens(f)
	l.checkSettingFaults(f)
	l.checkDroppedLines(f)
	l.checkErasure(f)

	slices.SortStableFunc(l.warnings, func(a, b warning) int {
		return cmp.Or(
			cmp.Compare(slices.Index(byUrgency, a.Name), slices.Index(byUrgency, b.Name)),
			cmp.Compare(a.Node, b.Node),
			cmp.Compare(a.Keyspace, b.Keyspace),
		)
	})

	l.Incomplete = isIncomplete(f)
	return l
}

func (l *List) add(source source, w client.Warning) {
	l.warnings = append(l.warnings, warning{Warning: w, source: source})
}

// isIncomplete reports whether facts are missing. That is so if a member has sent no report, or if
// the answering node is not healthy, because its state may then be stale.
func isIncomplete(f Facts) bool {
	isCurrent := false
	for _, n := range f.Status.Nodes {
		if n.Report == nil {
			return true
		}
		if n.ID == f.Self {
			isCurrent = n.Healthy || n.OnlyDamaged
		}
	}
	return f.StateUnread || !isCurrent
}

// timeText returns a time as the API writes it, to the second.
func timeText(t time.Time) string { return t.UTC().Format(time.RFC3339) }
