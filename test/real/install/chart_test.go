package install

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/kgs-cluster/kgs/test/support/ports"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

const (
	chart            = "../../../deploy/chart"
	plainObjects     = "../../../deploy/kubernetes.yaml"
	oldestKubernetes = "1.30.0"
)

// helmEnv hides the user's clusters, plugins and settings from helm.
func helmEnv(t *testing.T) []string {
	var env []string
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "HELM_") ||
			strings.HasPrefix(name, "KUBERNETES_") {
			env = append(env, name+"=")
		}
	}
	dir := t.TempDir()
	return append(env, "KUBECONFIG="+dir+"/none", "HELM_CACHE_HOME="+dir, "HELM_CONFIG_HOME="+dir, "HELM_DATA_HOME="+dir)
}

// noise matches the lines in which versions of helm differ.
var noise = regexp.MustCompile(`(?m)^(# Source: .*)?\n`)

// render returns the objects of a release named kgs.
func render(t *testing.T, chart string, args ...string) string {
	t.Helper()
	out := run(t, helmEnv(t), "helm", append([]string{"template", "kgs", chart, "--kube-version", oldestKubernetes}, args...)...)
	return noise.ReplaceAllString(out+"\n", "")
}

// kubernetes.yaml is a comment, followed by the objects of the chart without its checks.
func TestKubernetesYAMLIsCurrent(t *testing.T) {
	need(t, "helm")
	have := read(t, plainObjects)
	comment, _, _ := strings.Cut(have, "---\n")
	want := comment + render(t, chart, "--set", "checks=false")
	if os.Getenv("KGS_UPDATE") != "" {
		write(t, plainObjects, want)
	} else if have != want {
		t.Errorf("deploy/kubernetes.yaml differs from the chart: change only the chart, then run KGS_UPDATE=1 go test ./test/real/install -run %s", t.Name())
	}
}

func TestChartRefusesMistakes(t *testing.T) {
	t.Parallel()
	need(t, "helm")
	for args, want := range map[string]string{
		"kgs --set replicas=4":                      "replicas",
		"kgs --set replicaCount=5":                  "replicaCount",
		"kgs --set settings.node-id=n1":             "remove settings.node-id",
		"kgs --set settings.wipe-and-rejoin=true":   "kgs cluster remove kgs-1 && kubectl delete",
		"kgs --set env[0].name=KGS_WIPE_AND_REJOIN": "remove KGS_WIPE_AND_REJOIN from env",
		"kgs --set podLabels.app=links":             "remove podLabels.app",
		"kgs --set commandPods.labels.app=kgs":      "remove commandPods.labels.app",
		"kgs --set ingress.enabled=true":            "set ingress.hosts",
		"kgs --set checks=null":                     "--reset-then-reuse-values",
		"kgs --set ingress.enabled=true,ingress.hosts={s.example},settings.acme-email=a@s.example": "remove settings.acme-email",

		"1st": "begin the release name with a letter",
	} {
		line := slices.Concat([]string{"template"}, strings.Fields(args), []string{chart, "--kube-version", oldestKubernetes})
		_, err := attempt(t, helmEnv(t), "helm", line...)
		if _, said, _ := strings.Cut(fmt.Sprint(err), "\n"); !strings.Contains(said, want) {
			t.Errorf("%s: want an error with %q, got %v", args, want, err)
		}
	}
}

// allValues sets every value that the cluster in TestChart leaves alone.
const allValues = `
replicas: 5
image: {repository: registry.example/kgs, tag: "1.2", digest: "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef", pullSecrets: [registry]}
tls: {secret: nodes}
adminTokenSecret: admin
volume: {size: 1Gi, storageClass: fast, accessMode: ReadWriteOnce}
settings: {log-format: null}
volumes: [{name: geoip, persistentVolumeClaim: {claimName: geoip}}]
volumeMounts: [{name: geoip, mountPath: /usr/share/geoip}]
service: {type: LoadBalancer, port: 8443, annotations: {example.org/a: b}, externalTrafficPolicy: Local, publishNotReadyAddresses: true}
networkPolicy: false
resources: {limits: {memory: 2Gi}}
separateMachines: false
nodeSelector: {disk: ssd}
tolerations: [{key: kgs, operator: Exists}]
priorityClassName: high
podAnnotations: {example.org/a: b}
podLabels: {team: links}
commandPods: {labels: {mesh: "off"}, annotations: {}}
nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchExpressions: [{key: disk, operator: Exists}]}]}}
topologySpreadConstraints: [{maxSkew: 1, topologyKey: rack, whenUnsatisfiable: DoNotSchedule, labelSelector: {matchLabels: {app: kgs}}}]
serviceAccount: {create: true, name: links, annotations: {example.org/a: b}}
ingress: {enabled: true, className: nginx, hosts: [s.example, "*.s.example"], tlsSecret: public}
podSecurityContext: {runAsUser: null, runAsGroup: null, fsGroup: null}
securityContext: {runAsNonRoot: true}
`

// OpenShift refuses a pod that names its user.
func TestChartCanLeaveTheUserOpen(t *testing.T) {
	t.Parallel()
	need(t, "helm")
	objects := render(t, chart, "--values", write(t, t.TempDir()+"/all.yaml", allValues))
	if strings.Contains(objects, "65532") || !strings.Contains(objects, "RuntimeDefault") {
		t.Errorf("want no user, but the other defaults:\n%s", objects)
	}
}

// An installation from before adminTokenSecret has no such Secret.
func TestChartNeedsNoAdminToken(t *testing.T) {
	t.Parallel()
	need(t, "helm")
	for _, values := range []string{"checks=true", "adminTokenSecret=null"} {
		if objects := render(t, chart, "--set", values); strings.Contains(objects, "admin-token") {
			t.Errorf("%s: the pods need an admin token:\n%s", values, objects)
		}
	}
}

// A pod that runs a command must be able to do without what makes a mesh add its sidecar.
func TestCommandPodsCanHaveTheirOwnMetadata(t *testing.T) {
	t.Parallel()
	need(t, "helm")
	const ofNodes = "podLabels: {a: node-label}\npodAnnotations: {a: node-annotation}\n"
	const commandPods = 3 // two checks and the offline pod

	for values, want := range map[string][]string{
		"":                                      {"node-label", "node-annotation"},
		"commandPods: {labels: {b: own-label}}": {"own-label", "node-annotation"},
		"commandPods: {annotations: {a: own-annotation}}": {"node-label", "own-annotation"},
		"commandPods: {labels: {}, annotations: {}}":      {},
	} {
		file := write(t, t.TempDir()+"/values.yaml", ofNodes+values)
		objects := render(t, chart, "--values", file, "--show-only", "templates/checks.yaml", "--show-only", "templates/configmap.yaml")

		for _, value := range []string{"node-label", "node-annotation", "own-label", "own-annotation"} {
			times := 0
			if slices.Contains(want, value) {
				times = commandPods
			}
			if got := strings.Count(objects, value); got != times {
				t.Errorf("%q: %d pods have %s, want %d", values, got, value, times)
			}
		}
	}
}

// A check that takes a change for none would let a rollback stop the majority.
func TestOnlyARollbackThatChangesNoPodIsUnchecked(t *testing.T) {
	t.Parallel()
	need(t, "helm")
	deployed := regexp.MustCompile(`statefulset-hash: "(\w+)"`).FindStringSubmatch(render(t, chart))[1]

	for change, samePods := range map[string]bool{
		"checks=true":                 true,
		"service.type=LoadBalancer":   true,
		"commandPods.labels.mesh=off": true,
		"image.tag=b2":                false,
		"settings.log-level=debug":    false,
		"podLabels.team=links":        false,
		"replicas=5":                  false,
	} {
		hooks := render(t, chart, "--set", change, "--show-only", "templates/checks.yaml")
		for hook := range strings.SplitSeq(hooks, "---\n") {
			isRollback := strings.Contains(hook, "pre-rollback")
			unchecked := strings.Contains(hook, "--from=$(DEPLOYED)") && strings.Contains(hook, "--to="+deployed)
			if want := isRollback && samePods; unchecked != want {
				t.Errorf("%s: unchecked is %v, want %v:\n%s", change, unchecked, want, hook)
			}
		}
	}
}

const clusterValues = `
adminTokenSecret: first-admin
settings:
  buffer-min: 100
  buffer-max: 2000000
  miss-limit: 1000.5
  trusted-proxies: [10.0.0.0/8, 192.168.0.0/16]
  backup-dir: /var/lib/kgs/$(POD_NAME)
envSecrets: [extra]
env: [{name: KGS_MEMORY_MIB, value: "256"}]
`

// TestChart gives the objects to a real API server. Then it installs the chart as its notes say, runs real nodes,
// and grows the cluster from three to five without a restart. test/real/vm has a real kubelet.
func TestChart(t *testing.T) {
	t.Parallel()
	need(t, "helm")
	api, dir := startAPIServer(t), t.TempDir()
	api.create("plain", read(t, plainObjects))
	api.create("all", render(t, chart, "--values", write(t, dir+"/all.yaml", allValues)))
	createOfflinePod(t, api, "all", "kgs", "offline")

	api.addNamespace("shop")
	values := write(t, dir+"/values.yaml", clusterValues)
	helm := func(args ...string) (string, error) {
		line := []string{"upgrade", "--install", "links", chart, "--kubeconfig", api.kubeconfig, "--namespace", "shop", "--values", values}
		line = append(line, "--no-hooks") // no kubelet would run them
		return attempt(t, helmEnv(t), "helm", append(line, args...)...)
	}
	notes, err := helm()
	must(t, err)
	k := &kubelet{t: t, api: api, namespace: "shop", name: "links-kgs", dir: dir, addresses: map[string]string{}}
	certify := func(args ...string) map[string]string {
		run(t, nil, "sh", append([]string{"-c", `cd "$0" && "$@"`, dir, proc.Binary(t), "tls", "init"}, args...)...)
		return readFiles(t, dir+"/tls")
	}
	token := strings.TrimSpace(run(t, nil, proc.Binary(t), "token", "generate"))
	k.secrets = map[string]map[string]string{
		noted(t, notes, "kubectl create secret generic -n shop ")[0]: certify(noted(t, notes, "kgs tls init ")...),
		"extra":       {"KGS_BASE_URL": "https://s.example"},
		"first-admin": {"admin.token": token},
	}
	web := trusting(t, dir+"/tls/ca.crt")
	pods := []*pod{k.startPod(0), k.startPod(1), k.startPod(2)}
	for _, p := range pods {
		p.awaitProbes(web)
	}
	if _, err := os.Stat(pods[0].root + "/etc/kgs/tls/ca.key"); err == nil {
		t.Error("a pod has the key of the CA")
	}
	if want := "--backup-dir=" + pods[0].root + "/var/lib/kgs/links-kgs-0"; !slices.Contains(pods[0].cmd.Args, want) {
		t.Errorf("the arguments lack %s", want)
	}

	if _, err := get(web, "https://"+k.behindService(pods[0], 443)+"/livez"); err != nil {
		t.Error(err)
	}

	kgs := func(p *pod, args ...string) (string, error) {
		return k.exec(p, append(args, "--ca", "/etc/kgs/tls/ca.crt", "--token", token)...)
	}
	awaitVoters(t, 3, pods[0], kgs)

	// The probes have passed, but nothing in the chart has initialized the cluster. The timeout outlasts a stall.
	if _, err := kgs(pods[1], "keys", "take", "--timeout", "8s"); !strings.Contains(fmt.Sprint(err), "not_initialized") {
		t.Fatalf("a key before the init: got %v, want not_initialized", err)
	}
	_, err = kgs(pods[1], "cluster", "init")
	must(t, err)
	if link, err := kgs(pods[1], "links", "create", "https://go.dev/", "--alias", "golang"); !strings.Contains(link, "https://s.example/golang") {
		t.Fatalf("the link is %q, %v", link, err)
	}

	files := certify("--dir", "tls", "--nodes", "links-kgs-3,links-kgs-4,public")
	k.secrets["links-kgs-tls"], k.secrets["public"] = files, map[string]string{"tls.crt": files["public.crt"], "tls.key": files["public.key"]}
	template := k.statefulSet().Spec.Template
	_, err = helm("--set", "replicas=5")
	must(t, err)
	if grown := k.statefulSet().Spec.Template; !reflect.DeepEqual(grown, template) {
		t.Errorf("growing restarts the pods: their template is %+v, and was %+v", grown, template)
	}

	pods = append(pods, k.startPod(3), k.startPod(4))
	for _, p := range pods {
		p.awaitProbes(web)
	}
	awaitVoters(t, 5, pods[4], kgs)
	checkHooks(t, k, pods[4])

	noCA := "https://" + ports.Reserve(t)
	_, err = helm("--set", "replicas=5,tls.httpSecret=public,settings.acme-email=admin@s.example,settings.acme-directory="+noCA)
	must(t, err)
	pods[4].stop()
	pods[4] = k.startPod(4)
	pods[4].awaitProbes(web)
	checkPublicPorts(t, k, web, pods[4])

	last := createOfflinePod(t, api, "shop", "links-kgs", "links-kgs-4")
	last["status"] = map[string]any{"conditions": []any{map[string]any{"type": "Ready", "status": "True"}}}
	must(t, api.call(http.MethodPut, "/api/v1/namespaces/shop/pods/links-kgs-4/status", last, nil))
	if _, err := helm(); err == nil || !strings.Contains(err.Error(), "kgs cluster remove links-kgs-4") {
		t.Errorf("going back to three nodes: %v", err)
	}
}

// createOfflinePod creates a pod from the ConfigMap of a release, and returns it.
func createOfflinePod(t *testing.T, api *apiServer, namespace, release, name string) (object map[string]any) {
	t.Helper()
	text := strings.ReplaceAll(api.configMap(namespace, release+"-nodes")["offline"], "THE_NODE", release+"-0")
	must(t, json.Unmarshal([]byte(text), &object))

	object["metadata"] = map[string]any{"name": name}
	must(t, api.call(http.MethodPost, "/api/v1/namespaces/"+namespace+"/pods?fieldValidation=Strict", object, &object))
	return object
}

// checkHooks runs the commands of the hooks beside one of five nodes. They must refuse a revision with three.
func checkHooks(t *testing.T, k *kubelet, p *pod) {
	t.Helper()
	for replicas, refusal := range map[string]string{"5": "", "3": "would delete voters (links-kgs-3, links-kgs-4)"} {
		hooks := run(t, helmEnv(t), "helm", "template", "links", chart, "--kube-version", oldestKubernetes,
			"--show-only", "templates/checks.yaml", "--set", "replicas="+replicas)

		documents := yaml.NewDecoder(strings.NewReader(hooks))
		for range 2 {
			var hook struct {
				Spec struct{ Containers []struct{ Args []string } }
			}
			must(t, documents.Decode(&hook))

			_, err := k.exec(p, hook.Spec.Containers[0].Args...)
			if (err == nil) != (refusal == "") || !strings.Contains(fmt.Sprint(err), refusal) {
				t.Errorf("a revision with %s nodes: got %v, want the refusal %q", replicas, err, refusal)
			}
		}
	}
}

// noted returns the rest of the command in the notes that begins with a prefix.
func noted(t *testing.T, notes, prefix string) []string {
	t.Helper()
	_, rest, found := strings.Cut(notes, "\n  "+prefix)
	if !found {
		t.Fatalf("the notes lack %q:\n%s", prefix, notes)
	}
	line, _, _ := strings.Cut(rest, "\n")
	return strings.Fields(line)
}

func readFiles(t *testing.T, dir string) map[string]string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	must(t, err)
	files := map[string]string{}
	for _, entry := range entries {
		files[entry.Name()] = read(t, filepath.Join(dir, entry.Name()))
	}
	return files
}

// awaitVoters waits until the cluster consists of n voters.
func awaitVoters(t *testing.T, n int, p *pod, kgs func(*pod, ...string) (string, error)) {
	t.Helper()
	p.await(func() error {
		out, err := kgs(p, "cluster", "status", "--json")
		if err != nil {
			return err
		}
		type node struct{ Role string }
		var status struct{ Nodes []node }
		if err := json.Unmarshal([]byte(out), &status); err != nil ||
			len(status.Nodes) != n ||
			slices.Contains(status.Nodes, node{"nonvoter"}) {
			return fmt.Errorf("want %d voters, got %s", n, out)
		}
		return nil
	})
}

// checkPublicPorts checks the Service of a cluster that has yet to get a certificate from its CA.
func checkPublicPorts(t *testing.T, k *kubelet, web *http.Client, p *pod) {
	t.Helper()
	response, err := get(web, "https://"+k.behindService(p, 443)+"/livez")
	must(t, err)
	if got := response.TLS.PeerCertificates[0].Subject.CommonName; got != "public" {
		t.Errorf("clients get the certificate of %s, not that of tls.httpSecret", got)
	}
	if to := follow(t, "http://"+k.behindService(p, 80)+"/golang"); !strings.HasPrefix(to, "https://") {
		t.Errorf("port 80 leads to %q", to)
	}
}
