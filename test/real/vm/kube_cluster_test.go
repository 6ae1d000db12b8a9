//go:build linux

package vm

import (
	"net"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/test/support/check"
)

// kubeDirVariable tells the test that it runs in its own namespaces, and where the release is.
const kubeDirVariable = "KGS_KUBE_DIR"

var kubePrograms = []string{
	"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy", "coredns", "kubectl", "helm", "ip",
}

// runIsolated builds all that needs the network. Then it runs this test again, in a network namespace without a way
// out. It is the first process of a pid namespace there, so its end stops everything that it has started.
func runIsolated(t *testing.T) {
	checkTools(t)
	for _, program := range kubePrograms {
		if _, err := exec.LookPath(program); err != nil {
			t.Fatalf("cannot find %s: docs/testing/what-has-run.md says how to install it", program)
		}
	}

	dir := t.TempDir()
	debian(t)
	onHost(t, dir, "mkdir -p bin/release")
	makeRelease(t, dir+"/bin/release")
	onHost(t, dir, `tar -xf bin/release/kgs_*_linux_amd64.tar.gz --strip-components=1 --wildcards '*/bin/kgs'`)

	cache, err := os.UserCacheDir()
	check.NoError(t, err)
	test := exec.CommandContext(t.Context(), os.Args[0], os.Args[1:]...)
	test.Stdout, test.Stderr = os.Stdout, os.Stderr
	test.Env = []string{ // without the user's proxies, clusters and plugins
		kubeDirVariable + "=" + dir,
		"KGS_KUBE_PAUSE=" + os.Getenv("KGS_KUBE_PAUSE"),
		"PATH=" + dir + "/bin:" + os.Getenv("PATH"),
		"HOME=" + dir,
		"XDG_CACHE_HOME=" + cache,
		"HELM_CACHE_HOME=" + dir,
		"KUBECONFIG=" + dir + "/kubeconfig",
	}
	test.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWUSER | syscall.CLONE_NEWNET | syscall.CLONE_NEWPID,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Geteuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{HostID: os.Getegid(), Size: 1}},
	}
	check.NoError(t, test.Run())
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
	m.start(t, "containerd runc")
	_, err = m.shell("bash kubelet.sh " + strings.Join(images, " "))
	check.NoError(t, err)

	onHost(t, dir, `
		kubectl wait node/guest --for create --timeout 10m
		kubectl wait node/guest --for condition=Ready --timeout 10m`)
	return m
}

// checkIsolation fails unless this process has namespaces of its own, and no network yet.
func checkIsolation(t *testing.T) {
	addrs, err := net.InterfaceAddrs()
	check.NoError(t, err)
	if len(addrs) > 0 || os.Getpid() != 1 {
		t.Fatalf("the test has the addresses %v and the pid %d, want none and 1: unset %s", addrs, os.Getpid(), kubeDirVariable)
	}
}

// pauseOnRequest keeps a failed cluster alive for an hour, if KGS_KUBE_PAUSE is set.
func pauseOnRequest(t *testing.T, dir string) {
	if !t.Failed() || os.Getenv("KGS_KUBE_PAUSE") == "" {
		return
	}

	pid, _ := os.Readlink("/proc/self") // as the user sees it
	t.Logf("paused; to look around, run 'nsenter --target %s --user --net --preserve-credentials', then 'cd %s && source session'", pid, dir)
	time.Sleep(time.Hour)
}
