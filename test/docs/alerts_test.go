package docs

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

const (
	alertsFile          = "../../deploy/prometheus-alerts.yaml"
	troubleshootingPage = "../../docs/troubleshooting.md"
	troubleshootingURL  = "https://github.com/kgs-cluster/kgs/blob/main/docs/troubleshooting.md"
)

var alertEntry = regexp.MustCompile(`(?m)^### (Kgs\w+)$`)

// Every alert has an entry in docs/troubleshooting.md and links to it, and every entry has an alert.
func TestAlertsHaveTheirEntries(t *testing.T) {
	page := prose(t, troubleshootingPage)
	runbooks := runbookURLs(t)

	var entries []string
	for _, found := range alertEntry.FindAllStringSubmatch(page, -1) {
		name := found[1]
		entries = append(entries, name)
		if _, ok := runbooks[name]; !ok {
			t.Errorf("the page has an entry for %s, which is no alert", name)
		}
	}

	for alert, got := range runbooks {
		anchor := "#" + strings.ToLower(alert)
		if !slices.Contains(entries, alert) {
			t.Errorf("the page has no heading \"### %s\"", alert)
		}
		if want := troubleshootingURL + anchor; got != want {
			t.Errorf("%s has the runbook_url %q, want %q", alert, got, want)
		}
	}
}

// runbookURLs returns the annotation runbook_url of each alert, by the alert's name.
func runbookURLs(t *testing.T) map[string]string {
	t.Helper()
	text, err := os.ReadFile(alertsFile)
	if err != nil {
		t.Fatal(err)
	}

	var file struct {
		Groups []struct {
			Rules []struct {
				Alert       string
				Annotations map[string]string
			}
		}
	}
	if err := yaml.Unmarshal(text, &file); err != nil {
		t.Fatal(err)
	}

	urls := map[string]string{}
	for _, group := range file.Groups {
		for _, rule := range group.Rules {
			urls[rule.Alert] = rule.Annotations["runbook_url"]
		}
	}
	return urls
}
