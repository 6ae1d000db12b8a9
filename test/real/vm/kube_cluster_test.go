//go:build linux

package vm

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

var kubePrograms = []string{
	"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy", "coredns", "kubectl", "helm", "ip",
}

// isolateKube builds all that needs the network, and then runs the test without one.
func isolateKube(t *testing.T) {
	checkTools(t)
	for _, program := range kubePrograms {
		if _, err := exec.LookPath(program); err != nil {
			t.Fatalf("cannot find %s: test/real/vm/doc.go says how to install it", program)
		}
	}

	dir := t.TempDir()
	debian(t)
	onHost(t, dir, "mkdir -p bin/release")
	makeRelease(t, dir+"/bin/release")
	onHost(t, dir, `tar -xf bin/release/kgs_*_linux_amd64.tar.gz --strip-components=1 --wildcards '*/bin/kgs'`)

	runIsolated(t, dir, "HELM_CACHE_HOME="+dir, "KUBECONFIG="+dir+"/kubeconfig")
}

// startKubernetes starts the control plane, and a guest that is its only node. The image gets these names.
func startKubernetes(t *testing.T, dir string, images ...string) *machine {
	checkIsolation(t)
	scripts, err := os.Getwd()
	check.NoError(t, err)

	onHost(t, dir, `
		timeout 15m bash "$1/controlplane.sh"
		cp "$1/kubelet.sh" "$(command -v kubelet)" "$(command -v kube-proxy)" .
		tar -cf files.tar kubelet.sh kubelet kube-proxy kubeconfig -C bin/release image.tar image.txt`, scripts)

	m := &machine{
		dir:     dir,
		memory:  "6G",
		network: "tap,ifname=guest,script=no,downscript=no",
		address: "10.99.0.2/24",
	}
	t.Cleanup(m.cutPower)
	m.start(t, "containerd runc")
	_, err = m.shell("bash kubelet.sh " + strings.Join(images, " "))
	check.NoError(t, err)

	onHost(t, dir, `
		kubectl wait node/guest --for create --timeout 10m
		kubectl wait node/guest --for condition=Ready --timeout 10m`)
	return m
}
