package settings

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"
)

// node has some settings of 'kgs serve'.
type node struct {
	nodeID, httpAddr, baseURL, logLevel string
	bufferMin                           int
	nonVoter, insecure                  bool
	join                                []string
	heartbeat, election                 time.Duration
}

// apply reads the settings like a start with this configuration file and these arguments.
func apply(t *testing.T, content string, args ...string) (f node, from Sources, err error) {
	t.Helper()
	flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	flags.StringVar(&f.nodeID, "node-id", "", "")
	flags.StringVar(&f.httpAddr, "http-addr", "127.0.0.1:8080", "")
	flags.StringVar(&f.baseURL, "base-url", "", "")
	flags.StringVar(&f.logLevel, "log-level", "info", "")
	flags.IntVar(&f.bufferMin, "buffer-min", 0, "")
	flags.BoolVar(&f.nonVoter, "non-voter", false, "")
	flags.BoolVar(&f.insecure, "insecure", false, "")
	flags.StringSliceVar(&f.join, "join", nil, "")
	flags.DurationVar(&f.heartbeat, "heartbeat", 0, "")
	flags.DurationVar(&f.election, "election", 0, "")
	flags.String("data-dir", "", "`DIR`")
	flags.String(ConfigFlag, "", "`FILE`")
	Spell(flags)
	t.Chdir(t.TempDir())
	t.Setenv("KGS_CONFIG", "kgs.yaml")
	if err := errors.Join(os.WriteFile("kgs.yaml", []byte(content), 0o600), flags.Parse(args)); err != nil {
		t.Fatal(err)
	}
	from, err = Apply(flags)
	return f, from, err
}

// TestPrecedence: flags take precedence over the environment, the file and the defaults, in this order.
func TestPrecedence(t *testing.T) {
	const file = `# of n1
node-id: file
buffer-min: 7
non-voter: true
join: [a:1, b:2]
log-level: warn
election: 2s
`
	t.Setenv("KGS_NODE_ID", "env")
	t.Setenv("KGS_LOG_LEVEL", "error")
	t.Setenv("KGS_HEARTBEAT", "1s")
	t.Setenv("KGS_BASE_URL", "") // the same as unset
	f, from, err := apply(t, file, "--node-id", "flag")
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"node-id": "flag", "log-level": "env KGS_LOG_LEVEL", "buffer-min": "file kgs.yaml:3", "http-addr": "default",
	} {
		if got := from.Of(name); got != want {
			t.Errorf("%s is from %q, want %q", name, got, want)
		}
	}
	for name, pair := range map[string][2]any{
		"flag over all":      {f.nodeID, "flag"},
		"environment":        {f.logLevel, "error"},
		"environment only":   {f.heartbeat, time.Second},
		"file over default":  {f.bufferMin, 7},
		"file, boolean":      {f.nonVoter, true},
		"file, list":         {strings.Join(f.join, " "), "a:1 b:2"},
		"file, duration":     {f.election, 2 * time.Second},
		"default":            {f.httpAddr, "127.0.0.1:8080"},
		"empty in the env":   {f.baseURL, ""},
		"default, untouched": {f.insecure, false},
	} {
		if pair[0] != pair[1] {
			t.Errorf("%s: got %v, want %v", name, pair[0], pair[1])
		}
	}
}

func TestSettingsFaults(t *testing.T) {
	for name, tt := range map[string]struct {
		env, file string
		want      string
	}{
		"environment":         {"soon", `{}`, "KGS_HEARTBEAT=soon: want a duration"},
		"unknown key":         {"", "log-level: info\nnode: n1", `:2: unknown key "node"`},
		"config in itself":    {"", "config: x", `unknown key "config"`},
		"wrong value":         {"", `{"heartbeat": "soon"}`, "heartbeat soon: want a duration"},
		"nested":              {"", "heartbeat:\n  of: 1s", ":1: heartbeat: settings cannot be nested"},
		"unknown, nested":     {"", "tls:\n  cert: x", `unknown key "tls"`},
		"list of maps":        {"", `{"join": [{}]}`, "join: want a list of plain values"},
		"no value":            {"", "heartbeat:", "heartbeat: the value is missing"},
		"binary":              {"", "node-id: !!binary bjE=", "node-id: value of type !!binary"},
		"reference":           {"", "node-id: &a n1\ndata-dir: *a", "data-dir: want a value, not a YAML alias"},
		"twice":               {"", "node-id: a\ndata-dir: b\nnode-id: c", "line 3: node-id is already set in line 1"},
		"twice, JSON":         {"", `{"node-id": "a", "node-id": "b"}`, "node-id is already set"},
		"cut off":             {"", `{"node-id":`, "line 1: "},
		"not settings":        {"", `[]`, "want one setting per line"},
		"more than one":       {"", "node-id: a\n---\nnode-id: b", "line 2: a second YAML document starts"},
		"more than one, JSON": {"", `{} {}`, "document start"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv("KGS_HEARTBEAT", tt.env)
			if _, _, err := apply(t, tt.file); err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v, want %s", err, tt.want)
			}
		})
	}
	if _, _, err := apply(t, "", "--config", "missing"); !errors.Is(err, fs.ErrNotExist) ||
		!strings.Contains(err.Error(), "configuration file") {
		t.Errorf("missing file: got %v, want ErrNotExist with %q", err, "configuration file")
	}
}

// TestEmptySettingsFile: a file with only comments sets nothing.
func TestEmptySettingsFile(t *testing.T) {
	for _, content := range []string{"", "# node-id: n1\n", "{}", "---\n# node-id: n1\n", "{}\n---\n"} {
		if _, from, err := apply(t, content); err != nil || len(from) != 1 { // the file itself is a setting
			t.Errorf("%q: got %v, %v; want len(from) = 1 and no error", content, from, err)
		}
	}
}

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
		"node-id: n1 # Gr\xfc\xdfe\n": "! line 1 is not valid UTF-8",
	} {
		f, _, err := apply(t, content)
		if fault, fails := strings.CutPrefix(want, "! "); fails && (err == nil || !strings.Contains(err.Error(), fault)) ||
			!fails && (err != nil || f.nodeID != want) {
			t.Errorf("%q: %q, %v; want %q", content, f.nodeID, err, want)
		}
	}
}

func TestExplain(t *testing.T) {
	t.Setenv("KGS_LOG_LEVEL", "error")
	_, from, _ := apply(t, "\nelection: 1s", "--node-id", "n1")
	cause := errors.New("--node-id, --log-level, --election: not --insecure")
	want := "--node-id, KGS_LOG_LEVEL, election (kgs.yaml:2): not --insecure"
	if err := from.Explain(cause); !errors.Is(err, cause) ||
		err.Error() != want {
		t.Errorf("got %v, want %v and the error %q", err, cause, want)
	}
}

func TestWithoutPassword(t *testing.T) {
	for text, want := range map[string]string{
		"http://me:sesame@h:1/a": "http://me:xxxxx@h:1/a",
		"http://me:ses#ame@h":    "http://me:xxxxx@h", // no valid URL
		"me:ses@me@h:1":          "me:xxxxx@h:1",
		"http://h:1/a@b":         "http://h:1/a@b",
		"admin@example.com":      "admin@example.com",
	} {
		if got := WithoutPassword(text); got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

func TestExplainLeavesCommandsAndPathsAlone(t *testing.T) {
	from := Sources{"data-dir": fromEnv + "KGS_DATA_DIR", "join": fromFile + "kgs.yaml:2", "s3-endpoint": fromEnv + "KGS_S3_ENDPOINT"}
	for text, want := range map[string]string{
		"run kgs cluster rejoin --data-dir /data, and set --join":       "run kgs cluster rejoin --data-dir /data, and set join (kgs.yaml:2)",
		"run kgs cluster rejoin --data-dir /data. Or set --join":        "run kgs cluster rejoin --data-dir /data. Or set join (kgs.yaml:2)",
		"(run `kgs cluster recover --yes --data-dir DIR`) with --join":  "(run `kgs cluster recover --yes --data-dir DIR`) with join (kgs.yaml:2)",
		"see 'kgs help serve' for --data-dir or '--join'":               "see 'kgs help serve' for KGS_DATA_DIR or 'join (kgs.yaml:2)'",
		`kgs cluster rejoin --data-dir '/a'\''s, --join' --force; stop`: `kgs cluster rejoin --data-dir '/a'\''s, --join' --force; stop`,
		"--data-dir /var/lib/kgs differs from --join":                   "KGS_DATA_DIR /var/lib/kgs differs from join (kgs.yaml:2)",
		"--data-dir /srv/a--join is a file":                             "KGS_DATA_DIR /srv/a--join is a file",
		"--s3-endpoint is wrong":                                        "KGS_S3_ENDPOINT is wrong",
	} {
		if got := from.Explain(errors.New(text)).Error(); got != want {
			t.Errorf("Explain(%q) = %q, want %q", text, got, want)
		}
	}
}
