package install

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/kgs-cluster/kgs/test/support/ports"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// apiServer is a real Kubernetes API server on loopback. It has no controllers, scheduler or kubelets.
type apiServer struct {
	t          *testing.T
	url, token string
	web        *http.Client
	kubeconfig string
}

// trusting returns a client that trusts the CA in a file.
func trusting(t *testing.T, ca string) *http.Client {
	t.Helper()
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(read(t, ca)))
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Timeout: patience, Transport: transport}
}

func startAPIServer(t *testing.T) *apiServer {
	t.Helper()
	need(t, "kube-apiserver", "etcd")
	dir, free := t.TempDir(), ports.Free(t, 3)
	store, peer := fmt.Sprintf("http://127.0.0.1:%d", free[0]), fmt.Sprintf("http://127.0.0.1:%d", free[1])
	etcd := exec.Command("etcd", "--data-dir", dir+"/etcd", "--unsafe-no-fsync", "--listen-client-urls", store, "--advertise-client-urls", store,
		"--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "default="+peer)
	etcd.Env = []string{"ETCD_UNSUPPORTED_ARCH=arm64"}
	start(t, etcd).await(func() error {
		_, err := get(&http.Client{Timeout: patience}, store+"/health")
		return err
	})

	run(t, nil, proc.Binary(t), "tls", "init", "--dir", dir, "--nodes", "api")
	a := &apiServer{
		t:     t,
		url:   fmt.Sprintf("https://127.0.0.1:%d", free[2]),
		token: rand.Text(),
		web:   trusting(t, dir+"/ca.crt"),
	}
	args := []string{"--etcd-servers", store, "--bind-address", "127.0.0.1", "--secure-port", fmt.Sprint(free[2]),
		"--advertise-address", "127.0.0.1", "--endpoint-reconciler-type", "none", "--service-cluster-ip-range", "10.96.0.0/24",
		"--cert-dir", dir, "--tls-cert-file", dir + "/api.crt", "--tls-private-key-file", dir + "/api.key",
		"--service-account-issuer", a.url, "--service-account-key-file", dir + "/api.crt", "--service-account-signing-key-file", dir + "/api.key",
		"--token-auth-file", write(t, dir+"/tokens", a.token+",admin,admin,system:masters\n"), "--anonymous-auth=false",
		"--disable-admission-plugins", "ServiceAccount,Priority", // no controller creates what pods refer to
		"--watch-cache=false", "--enable-priority-and-fairness=false", "--request-timeout", patience.String()} // the first two save CPU time
	a.run(args)
	a.kubeconfig = write(t, dir+"/kubeconfig", fmt.Sprintf(`
apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: admin}}]
clusters: [{name: test, cluster: {server: %q, certificate-authority: ca.crt}}]
users: [{name: admin, user: {token: %q}}]
`, a.url, a.token))
	return a
}

// run starts the API server and waits until it is ready. On a busy machine, it can miss its own deadlines for the
// start and end. So it gets three attempts.
func (a *apiServer) run(args []string) {
	a.t.Helper()
	var process *server
	starts := 0
	proc.Until(a.t, 3*patience, func() (bool, string) {
		if process == nil || process.hasEnded() {
			if starts++; starts > 3 {
				a.t.Fatal("kube-apiserver does not start")
			}
			cmd := exec.Command("kube-apiserver", args...)
			cmd.Env = []string{"GOGC=300"}
			process = start(a.t, cmd)
		}
		err := a.call(http.MethodGet, "/readyz", nil, nil)
		return err == nil, fmt.Sprint(err)
	})
}

// get returns the response to a request that must get the status 200. Its body is closed.
func get(web *http.Client, url string) (*http.Response, error) {
	response, err := web.Get(url)
	if err != nil {
		return nil, err
	}
	response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", url, response.Status)
	}
	return response, nil
}

// call sends an object and decodes the answer. A warning is an error.
func (a *apiServer) call(method, path string, object, answer any) error {
	var body []byte
	if object != nil {
		var err error
		if body, err = json.Marshal(object); err != nil {
			return err
		}
	}
	request, err := http.NewRequestWithContext(a.t.Context(), method, a.url+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header = http.Header{"Authorization": {"Bearer " + a.token}, "Content-Type": {"application/json"}}
	response, err := a.web.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if body, err = io.ReadAll(response.Body); err != nil {
		return err
	}
	if warnings := response.Header.Values("Warning"); response.StatusCode >= 300 || len(warnings) > 0 {
		return fmt.Errorf("%s %s: %s %q\n%s", method, path, response.Status, warnings, body)
	}
	if answer == nil {
		return nil
	}
	return json.Unmarshal(body, answer)
}

// addNamespace adds a namespace that warns of every pod without the strictest security settings.
func (a *apiServer) addNamespace(name string) {
	a.t.Helper()
	must(a.t, a.call(http.MethodPost, "/api/v1/namespaces", map[string]any{
		"metadata": map[string]any{"name": name, "labels": map[string]string{"pod-security.kubernetes.io/warn": "restricted"}},
	}, nil))
}

// create creates the objects of a YAML text in a new namespace. Unknown fields are errors.
func (a *apiServer) create(namespace, objects string) {
	a.t.Helper()
	a.addNamespace(namespace)
	collections := map[any]string{
		"Service": "services", "NetworkPolicy": "networkpolicies", "PodDisruptionBudget": "poddisruptionbudgets", "StatefulSet": "statefulsets",
		"ConfigMap": "configmaps", "Ingress": "ingresses", "Pod": "pods", "ServiceAccount": "serviceaccounts",
	}
	for documents := yaml.NewDecoder(strings.NewReader(objects)); ; {
		var object map[string]any
		err := documents.Decode(&object)
		if errors.Is(err, io.EOF) {
			return
		}
		must(a.t, err)
		group := fmt.Sprint("/apis/", object["apiVersion"])
		if object["apiVersion"] == "v1" {
			group = "/api/v1"
		}
		must(a.t, a.call(http.MethodPost, group+"/namespaces/"+namespace+"/"+collections[object["kind"]]+"?fieldValidation=Strict", object, nil))
	}
}

// configMap returns the entries of a ConfigMap.
func (a *apiServer) configMap(namespace, name string) map[string]string {
	a.t.Helper()
	var object struct{ Data map[string]string }
	must(a.t, a.call(http.MethodGet, "/api/v1/namespaces/"+namespace+"/configmaps/"+name, nil, &object))
	return object.Data
}
