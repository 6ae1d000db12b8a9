package serve

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/settings"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// The files in deploy/ use flags, settings and metrics of this program. These tests check that they exist.

// deployed reads a file of deploy/.
func deployed(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("../../../../../deploy", name))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// decodeYAML decodes all documents of a file. If strict is true, unknown fields are errors.
func decodeYAML[T any](t *testing.T, name string, strict bool) (documents []T) {
	t.Helper()
	decoder := yaml.NewDecoder(bytes.NewReader(deployed(t, name)))
	decoder.KnownFields(strict)
	for {
		var v T
		err := decoder.Decode(&v)
		if errors.Is(err, io.EOF) {
			return documents
		}
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		documents = append(documents, v)
	}
}

// clientSettings are used by client commands, such as a node's health check.
var clientSettings = []string{"KGS_ADDR", "KGS_CA", "KGS_TOKEN", "KGS_TOKEN_FILE"}

// asServe checks the arguments and environment of a node like serve, and returns the resulting settings.
func asServe(t *testing.T, args []string, env map[string]string) map[string]string {
	t.Helper()
	if len(args) == 0 || args[0] != "serve" {
		t.Fatalf("%q: want kgs serve", args)
	}
	f, flags := newNodeFlags()
	known := map[string]bool{}
	flags.VisitAll(func(flag *pflag.Flag) { known[settings.EnvName(flag.Name)] = true })
	for name, value := range env {
		if strings.HasPrefix(name, "KGS_") && !known[name] && !slices.Contains(clientSettings, name) {
			t.Errorf("%s is no setting of serve", name)
		}
		t.Setenv(name, value)
	}
	from := parse(t, flags, args[1:]...)
	rows, refused := effectiveSettings(f, flags, from)
	if refused != nil {
		t.Errorf("%q: %v", args, refused)
	}
	values := map[string]string{}
	for _, row := range rows {
		values[row.Name] = row.Value
	}
	return values
}

// checkSafe checks that a node uses TLS and tokens without exceptions.
func checkSafe(t *testing.T, node map[string]string) {
	t.Helper()
	if node["auth"] != "on" ||
		node["tls-cert"] == "" ||
		node["insecure"] != "false" ||
		!strings.HasPrefix(node["http-advertise"], "https://") {
		t.Errorf("%s runs without TLS or without tokens: %v", node["node-id"], node)
	}
}

// checkCluster checks that the nodes match the list of members that each one has.
func checkCluster(t *testing.T, nodes []map[string]string) {
	t.Helper()
	var members []string
	for _, node := range nodes {
		members = append(members, node["node-id"]+"="+node["cluster-advertise"])
	}
	for _, node := range nodes {
		if want := strings.Join(members, ","); len(nodes) != 3 || node["initial-cluster"] != want {
			t.Errorf(`%s has the cluster %s, but the nodes are %s; want 3 nodes and node["initial-cluster"] = %s`,
				node["node-id"], node["initial-cluster"], want, want)
		}
	}
}

type composeService struct {
	Build       any
	Image       string
	PullPolicy  string `yaml:"pull_policy"`
	Command     []string
	Environment map[string]string
	Restart     string
	Volumes     []string
	Secrets     []any // names, or mounts
}

func TestCompose(t *testing.T) {
	compose := decodeYAML[struct {
		Services map[string]composeService
		Volumes  map[string]any
		Secrets  map[string]struct{ File string }
	}](t, "compose.yaml", false)[0]
	var nodes []map[string]string
	for _, name := range []string{"n1", "n2", "n3"} {
		service := compose.Services[name]
		if builds := service.Build != nil; builds != (name == "n1") ||
			service.Image != "kgs" ||
			service.PullPolicy != "never" {
			t.Errorf("service %s: only n1 builds the image, and nobody looks for it in a registry: %+v", name, service)
		}

		// An installation from before ADMIN_TOKEN_FILE has no such file, and must still start.
		check.Equal(t, service.Environment["KGS_ADMIN_TOKEN_FILE"], "${ADMIN_TOKEN_FILE:+/run/secrets/admin.token}")
		service.Environment["KGS_ADMIN_TOKEN_FILE"] = "/run/secrets/admin.token"

		node := asServe(t, service.Command, service.Environment)
		nodes = append(nodes, node)
		if node["node-id"] != name || service.Restart == "" {
			t.Errorf("service %s: %+v", name, service)
		}
		if want := name + ":" + node["data-dir"]; !slices.Equal(service.Volumes, []string{want}) {
			t.Errorf("service %s: volumes %q, want %q", name, service.Volumes, want)
		}
		if _, declared := compose.Volumes[name]; !declared {
			t.Errorf("volume %s is not declared", name)
		}
		checkSafe(t, node)
		mounted := map[string]string{}
		for _, secret := range service.Secrets {
			source, target := fmt.Sprint(secret), fmt.Sprint(secret)
			if pair, ok := secret.(map[string]any); ok {
				source, target = pair["source"].(string), pair["target"].(string)
			}
			mounted["/run/secrets/"+target] = compose.Secrets[source].File
		}
		for flag, file := range map[string]string{"tls-cert": name + ".crt", "tls-key": name + ".key", "tls-ca": "ca.crt"} {
			if got := mounted[node[flag]]; got != "tls/"+file {
				t.Errorf("service %s: --%s is %s, want %s", name, flag, got, file)
			}
		}
		check.Equal(t, mounted[node["admin-token-file"]], "${ADMIN_TOKEN_FILE:-/dev/null}")
	}
	checkCluster(t, nodes)
}

// kubeObject contains the fields of Kubernetes objects that the tests use.
type kubeObject struct {
	Kind     string
	Metadata struct{ Name string }
	Data     map[string]string
	Spec     struct {
		ServiceName         string `yaml:"serviceName"`
		PodManagementPolicy string `yaml:"podManagementPolicy"`
		Replicas            int
		Template            struct {
			Spec struct {
				Containers []struct {
					Args []string
					Env  []struct{ Name, Value string }

					ReadinessProbe struct {
						HTTPGet struct{ Path string } `yaml:"httpGet"`
					} `yaml:"readinessProbe"`

					VolumeMounts []struct {
						MountPath string `yaml:"mountPath"`
					} `yaml:"volumeMounts"`
				}
			}
		}
	}
}

func TestKubernetes(t *testing.T) {
	objects := map[string]kubeObject{}
	for _, o := range decodeYAML[kubeObject](t, "kubernetes.yaml", false) {
		objects[o.Kind+"/"+o.Metadata.Name] = o
	}
	set := objects["StatefulSet/kgs"].Spec
	if _, there := objects["Service/"+set.ServiceName]; !there {
		t.Errorf("no Service %q, after which the nodes are named", set.ServiceName)
	}
	if set.PodManagementPolicy != "Parallel" {
		t.Errorf(`pods that start one after the other never form a cluster: set.PodManagementPolicy = %q, want "Parallel"`,
			set.PodManagementPolicy)
	}
	var nodes []map[string]string
	container := set.Template.Spec.Containers[0]
	if path, want := container.ReadinessProbe.HTTPGet.Path, "/readyz/redirects"; path != want {
		t.Errorf("%s: without a leader, the Service would have no pod at all; want %q", path, want)
	}
	for i := range set.Replicas {
		pod := "kgs-" + string(rune('0'+i))
		variables := strings.NewReplacer("$(POD_NAME)", pod, "$(INITIAL_CLUSTER)", objects["ConfigMap/kgs-nodes"].Data["initial-cluster"])
		var args []string
		for _, arg := range container.Args {
			args = append(args, variables.Replace(arg))
		}
		env := map[string]string{}
		for _, pair := range container.Env {
			if strings.HasPrefix(pair.Name, "KGS_") {
				env[pair.Name] = pair.Value
			}
		}
		node := asServe(t, args, env)
		if want := pod + "." + set.ServiceName + ":9080"; node["cluster-advertise"] != want {
			t.Errorf("%s advertises %s, want %s", pod, node["cluster-advertise"], want)
		}
		checkSafe(t, node)
		for _, flag := range []string{"tls-cert", "tls-key", "tls-ca"} { // the names created by kgs tls init
			mounted := false
			for _, mount := range container.VolumeMounts {
				mounted = mounted || mount.MountPath == path.Dir(node[flag])
			}
			if name := path.Base(node[flag]); !mounted || name != pod+".crt" && name != pod+".key" && name != "ca.crt" {
				t.Errorf("%s: --%s %s is not there", pod, flag, node[flag])
			}
		}
		nodes = append(nodes, node)
	}
	checkCluster(t, nodes)
}

// The image has no /tmp, and both deployments make it read-only. So temporary files go to the volume.
func TestImageHasATemporaryDirectory(t *testing.T) {
	dir := regexp.MustCompile(`(?m)^ENV TMPDIR=(.+)$`).FindSubmatch(deployed(t, "Dockerfile"))
	if dir == nil {
		t.Fatal("the image sets no TMPDIR")
	}
	for file, writable := range map[string]string{"Dockerfile": "--chown=65532:65532 /out/data %s\n", "compose.yaml": `"n1:%s"`, "kubernetes.yaml": "mountPath: %s}"} {
		if !bytes.Contains(deployed(t, file), fmt.Appendf(nil, writable, dir[1])) {
			t.Errorf("%s does not make %s writable", file, dir[1])
		}
	}
}

func TestSystemdUnit(t *testing.T) {
	unit := string(deployed(t, "kgs.service"))
	start := regexp.MustCompile(`(?m)^ExecStart=kgs (.*)$`).FindStringSubmatch(unit)
	if start == nil {
		t.Fatal("no ExecStart")
	}
	config := clitest.WriteFile(t, "node-id: n1\ninitial-cluster: [n1=127.0.0.1:9080]\n")
	node := asServe(t, strings.Fields(strings.ReplaceAll(start[1], "/etc/kgs/kgs.yaml", config)), nil)
	if node["data-dir"] != "/var/lib/kgs" || !strings.Contains(unit, "\nStateDirectory=kgs\n") {
		t.Errorf("the data directory %s is not the unit's state", node["data-dir"])
	}
	if !strings.Contains(unit, "\nRestart=always\n") {
		t.Error("a node that a signal ended may stay down")
	}
	if !strings.Contains(unit, "\nStartLimitIntervalSec=0\n") {
		t.Error("a fault that passes may stop the node for good")
	}
	if !strings.Contains(unit, "\nEnvironment="+permanentExitVariable+"=78\nRestartPreventExitStatus=78\n") {
		t.Error("a removed node restarts for ever")
	}
	if strings.Contains(unit, "\nType=notify\n") &&
		!regexp.MustCompile(`(?m)^RestrictAddressFamilies=.*\bAF_UNIX\b`).MatchString(unit) {
		t.Error("the node cannot say that it has started")
	}
	if !strings.Contains(unit, "\nLoadCredential=tls:/etc/kgs/tls\n") {
		t.Error("the node cannot read keys that only root can read")
	}
	if !strings.Contains(unit, "\nAmbientCapabilities=CAP_NET_BIND_SERVICE\n") ||
		strings.Contains(unit, "\nPrivateUsers=yes\n") {
		t.Error("the node cannot listen on port 443")
	}
}

// TestPackagedSettings: a package's settings start one node, and those in the comments a cluster.
func TestPackagedSettings(t *testing.T) {
	text := string(deployed(t, "kgs.yaml"))
	single := asServe(t, []string{"serve", "--data-dir=/var/lib/kgs", "--config=" + clitest.WriteFile(t, text)}, nil)
	if want := "n1=127.0.0.1:9080"; single["initial-cluster"] != want {
		t.Errorf(`got %v, want single["initial-cluster"] = %q`, single, want)
	}
	_, cluster, _ := strings.Cut(text, "#node-id")
	node := asServe(t, []string{"serve", "--data-dir=/var/lib/kgs", "--config=" + clitest.WriteFile(t, "node-id"+strings.ReplaceAll(cluster, "\n#", "\n"))}, nil)
	check.Equal(t, single["backup-dir"], "/var/lib/private/kgs-backups")
	check.Equal(t, node["backup-dir"], single["backup-dir"])
	if node["auth"] != "on" ||
		node["tls-key"] != "/run/credentials/kgs.service/tls_n1.key" ||
		strings.Count(node["initial-cluster"], ",") != 2 {
		t.Errorf("got %v, want auth on, the TLS key from systemd's credentials and three members",
			node)
	}
}

// Without a base URL, the short URLs of a cluster have the address of one node.
func TestGuidesForServersOfferABaseURL(t *testing.T) {
	setting := regexp.MustCompile(`base-url: https://[\w.]+`)
	for _, guide := range []string{"install.md", "guides/kubernetes.md"} {
		line := setting.Find(deployed(t, "../docs/"+guide))
		if line == nil {
			t.Fatalf("%s has no settings with base-url", guide)
		}

		config := clitest.WriteFile(t, "node-id: n1\ninitial-cluster: n1=127.0.0.1:9080\nauth: on\n"+string(line))
		node := asServe(t, []string{"serve", "--data-dir=/var/lib/kgs", "--config=" + config}, nil)
		check.Equal(t, node["base-url"], "https://s.example.com")
	}
}

// TestKGSNamesInDeploy: all mentioned settings exist.
func TestKGSNamesInDeploy(t *testing.T) {
	known := append([]string{"KGS_UPDATE", permanentExitVariable}, clientSettings...)
	_, flags := newNodeFlags()
	flags.VisitAll(func(flag *pflag.Flag) { known = append(known, settings.EnvName(flag.Name)) })
	files, err := filepath.Glob("../../../../../deploy/*")
	if err != nil || len(files) == 0 {
		t.Fatalf("got %q, %v; want some files and no error", files, err)
	}
	for _, file := range files {
		if info, err := os.Stat(file); err == nil && info.IsDir() {
			continue // test/real/install runs the chart
		}
		for _, name := range regexp.MustCompile(`KGS_[A-Z_]*[A-Z]`).FindAllString(string(deployed(t, filepath.Base(file))), -1) {
			if !slices.Contains(known, name) {
				t.Errorf("%s: nobody reads %s", file, name)
			}
		}
	}
}
