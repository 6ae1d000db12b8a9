package settings

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

// TestSettingNames: files may use the names of the environment and of other programs.
func TestSettingNames(t *testing.T) {
	for content, want := range map[string]string{
		"node_id: n1":                 "n1",
		"Node-ID: n1":                 "n1",
		"node-id:\u00a0n1":            "n1",
		"nodeId: n1":                  `! unknown key "nodeId": did you mean node-id?`,
		"KGS_NODE_ID: n1":             `! unknown key "KGS_NODE_ID": did you mean node-id?`,
		"node_id: n1\nnode-id: n1":    "! line 2: node-id is already set in line 1",
		"node-id: '\"n1\"'":           `! node-id: the quotes of "n1" are part of the value`,
		"node-id: “n1”":               "! node-id: the quotes of “n1”",
		"node-id: ~":                  "! node-id: ~ means that there is no value",
		"node-id: n1 # Gr\xfc\xdfe\n": "! line 1 is not UTF-8",
	} {
		flags := pflag.NewFlagSet("", pflag.ContinueOnError)
		id := flags.String("node-id", "", "")
		for _, name := range []string{ConfigFlag, "join", "initial-cluster"} {
			flags.String(name, "", "")
		}
		path := filepath.Join(t.TempDir(), "kgs.yaml")
		if err := errors.Join(os.WriteFile(path, []byte(content), 0o600), flags.Set(ConfigFlag, path)); err != nil {
			t.Fatal(err)
		}
		_, err := Apply(flags)
		if fault, fails := strings.CutPrefix(want, "! "); fails && (err == nil || !strings.Contains(err.Error(), fault)) || !fails && (err != nil || *id != want) {
			t.Errorf("%q: %q, %v; want %q", content, *id, err, want)
		}
	}
}
