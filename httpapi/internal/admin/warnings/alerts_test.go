package warnings

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// withoutWarning says why an alert has no warning of its own.
var withoutWarning = map[string]string{
	"KgsDown": "it is about Prometheus; without a node, there is no status",

	"KgsLagging":     "it is a cause of " + nodeNotReady,
	"KgsLogStalled":  "it is a cause of " + nodeNotReady,
	"KgsBufferEmpty": "it follows from " + keysNearlyExhausted + " or " + diskFull,

	"KgsKeysGetLonger": "it needs nobody",
	"KgsKeysLost":      "it needs nobody",

	"KgsLogSlow":            "it needs history",
	"KgsLeaderChanges":      "it needs history",
	"KgsErrors":             "it needs history",
	"KgsVisitsLost":         "it needs history",
	"KgsWebhookDropsEvents": "it needs history",
}

type alert struct {
	Alert, Expr, For string
	Labels           map[string]string
}

func readAlerts(t *testing.T) map[string]alert {
	t.Helper()
	text, err := os.ReadFile("../../../../deploy/prometheus-alerts.yaml")
	check.NoError(t, err)

	var file struct{ Groups []struct{ Rules []alert } }
	check.NoError(t, yaml.Unmarshal(text, &file))

	alerts := map[string]alert{}
	for _, group := range file.Groups {
		for _, rule := range group.Rules {
			rule.Expr = strings.Join(strings.Fields(rule.Expr), " ")
			alerts[rule.Alert] = rule
		}
	}
	return alerts
}

func TestWarningsHaveTheNamesOfAlerts(t *testing.T) {
	alerts := readAlerts(t)
	for name := range alerts {
		if hasWarning := slices.Contains(byUrgency, name); hasWarning == (withoutWarning[name] != "") {
			t.Errorf("the alert %s needs either a warning, or a reason in withoutWarning", name)
		}
	}
	for name := range withoutWarning {
		if _, ok := alerts[name]; !ok {
			t.Errorf("withoutWarning has %s, which is no alert", name)
		}
	}

	pastCritical := false
	for _, name := range byUrgency {
		rule, ok := alerts[name]
		isCritical := rule.Labels["severity"] == "critical"
		if !ok {
			t.Errorf("the warning %s has no alert", name)
		}
		if isCritical && pastCritical {
			t.Errorf("%s is critical, but follows a warning that is not", name)
		}
		pastCritical = pastCritical || !isCritical
	}
}

func TestWarningsHaveTheThresholdsOfAlerts(t *testing.T) {
	alerts := readAlerts(t)
	for _, tt := range []struct {
		name, format string
		threshold    any
	}{
		{diskLow, `< %v * kgs_disk_reserve_bytes{job="kgs"}`, lowDiskReserves},
		{clockWrong, `abs(kgs_clock_ahead_seconds{job="kgs"}) > %v`, maxClockOffset.Seconds()},
		{keysLow, `kgs_keys_free_ratio{job="kgs"} <= %v`, lowShare},
		{keysNearlyExhausted, `kgs_keys_free_ratio{job="kgs"} < %v`, nearlyExhaustedShare},
		{keysNearlyExhausted, `kgs_keys_exhaustion_seconds{job="kgs"} < %v * 86400`, int(minForecast / day)},
		{keysNearlyExhausted, `(kgs_keys_left / kgs_keys_exhaustion_seconds) < %v`, minUse.Seconds()},
		{keysNearlyExhausted, `> %v * kgs_keys_exhaustion_seconds offset 1d`, maxForecastGrowth},
		{backupOld, `+ clamp_min(kgs_backup_interval_seconds, %v)`, minBackupDelay.Seconds()},
		{certificateEnds, `- time() < %v * 86400`, int(renewBefore / day)},
		{linesDropped, `kgs_stderr_dropped_lines_total{job="kgs"}[%vm]) > 0`, dropNotice.Minutes()},
		{webhookBehind, `== 1) > %v`, maxBacklogAge.Seconds()},
		{peerCallsFail, `kgs_peer_port_closed{job="kgs"}) == %v`, 1},
		{webhookFails, `kgs_webhook_failures{job="kgs"} > %v`, 0},
	} {
		// The spaces keep 30 from matching 300.
		want := fmt.Sprintf(tt.format, tt.threshold)
		if expr := alerts[tt.name].Expr; !strings.Contains(expr+" ", want+" ") {
			t.Errorf("%s: want %q in %q", tt.name, want, expr)
		}
	}

	check.Equal(t, alerts[backupOld].For, fmt.Sprint(firstBackupTime.Hours(), "h"))
}

func TestManualExplainsTheWarnings(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/troubleshooting.md")
	check.NoError(t, err)

	for _, name := range byUrgency {
		if heading := "\n### " + name + "\n"; !strings.Contains(string(page), heading) {
			t.Errorf("docs/troubleshooting.md has no entry for %s", name)
		}
	}
}
