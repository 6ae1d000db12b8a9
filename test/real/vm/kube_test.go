//go:build linux

package vm

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// kube is the guest as a Kubernetes node. The admin and the client are outside.
type kube struct{ *guest }

// oneSmallMachine is added to the guide's values.
const oneSmallMachine = `
separateMachines: false
resources: {requests: {cpu: 100m}}
`

// slowRemoval accepts a removal that has succeeded after kgs has given up on it and tried again. It waits up to 3 s for
// the removed node, but on the guest's clock.
var slowRemoval = fmt.Sprintf(`
kgs() {
	[[ "$1 $2" = "cluster remove" ]] || { command kgs "$@"; return; }
	local out status=0
	out=$(command kgs "$@" 2>&1) || status=$?
	echo "$out"
	[[ $status = 0 || $out = *'%s'*'%s'* ]]
}`, client.ErrOutcomeUnknown, client.CodeNodeNotFound)

// TestKube follows docs/guides/kubernetes.md. After the installation, each step can run alone.
//
//   - drill: Deletes the leader's pod during a failover drill. Requests may fail only if their retry
//     succeeds.
//   - token, backup: Replaces a lost admin token; gets a deleted link back.
//   - mesh: Lets an admission policy add a sidecar to each new pod. The check hangs until commandPods opts
//     out.
//   - replace: Damages the log of kgs-1. Upgrades are refused until it has a new volume, and --atomic leaves
//     nothing pending. Requests may fail only while it is damaged on purpose.
//   - evict, upgrade: Evicts the leader, and cannot evict a second pod; restarts all pods in turn. No request
//     may fail.
//   - recover: Deletes two volumes, and recovers the third. Requests may fail.
//   - refusals: Stops kgs-2 with a wrong setting. Repairs it by a rollback past a refused revision, and by an
//     upgrade that is refused without --no-hooks. No request may fail.
//   - reinstall: Uninstalls, and installs on the same volumes.
//   - total-loss: Installs again without the volumes. Nobody gets a key until the restore.
//   - resize: Grows to five, is refused a rollback, shrinks, and grows again. The first three pods never
//     restart. No request may fail.
//
// The client takes keys, and creates and visits links through the Service. A failed attempt counts even if
// its retry succeeds. Each step ends with the same check of links and keys.
//
// The guest's clock counts instructions, and runs at about a fifth of the real one. So pods find that DNS
// caches expire sooner than usual, and the test accepts a kgs cluster remove that has timed out but worked.
func TestKube(t *testing.T) {
	dir := os.Getenv(isolatedDirVariable)
	if dir == "" && os.Getenv("KGS_KUBE") == "" {
		t.Skip("make test-special SUITE=kube runs this test")
	}
	if dir == "" {
		isolateKube(t)
		return
	}

	m := startKubernetes(t, dir, "registry.example.com/kgs:build-1", "registry.example.com/kgs:build-2")
	k := &kube{&guest{machine: m, t: t, ledger: &ledger{urls: map[string]string{}}}}
	defer k.explainFailure()
	k.install()

	for _, step := range []struct {
		name string
		run  func(*kube)
	}{
		{"drill", testDrill},
		{"token", testLostToken},
		{"backup", testBackup},
		{"mesh", testServiceMesh},
		{"replace", testDamagedPod},
		{"evict", testEviction},
		{"upgrade", testRollingUpgrade},
		{"recover", testLostVolumes},
		{"refusals", testFailedUpgrades},
		{"reinstall", testReinstall},
		{"total-loss", testChartAfterTotalLoss},
		{"resize", testResize}, // last, because it leaves five nodes
	} {
		aborted := false
		t.Run(step.name, func(t *testing.T) {
			aborted = true
			child := &kube{&guest{machine: m, t: t, ledger: k.ledger}}
			child.api, _ = child.newClient() // an earlier step may have changed the token or the Service
			step.run(child)
			aborted = false
		})
		if aborted { // the cluster may not be whole
			return
		}
	}
}

func (k *kube) explainFailure() {
	if !k.t.Failed() {
		return
	}

	out, _ := k.tryAsAdmin(`
		set +e
		kubectl get pods,pvc -o wide
		kubectl events | tail -n 30
		kubectl logs -l app=kgs --prefix --tail 30`)
	k.t.Log(out)
	k.t.Log(k.shell("tail -n 20 /var/log/{containerd,kubelet,kube-proxy}.log"))
	pauseOnRequest(k.t, k.dir)
}

func (k *kube) install() {
	values := blocksOf(k.t, kubeGuide, "yaml")["Install"][0] + oneSmallMachine
	check.NoError(k.t, os.WriteFile(k.dir+"/values.yaml", []byte(values), 0o600))

	k.admin("kubectl version; helm version --short")
	k.admin(slowRemoval)
	k.setClock()
	k.follow("Choose a folder", 1) // each block has a shell of its own, so the next ones still run in k.dir
	k.follow("Install", 1)
	k.follow("Prepare your shell", 1)
	k.admin(patiently(blocksOf(k.t, kubeGuide, "sh")["Initialize"][0]))
	k.check(3)
}

// setClock lets the guest accept new certificates. Its clock falls behind while it computes.
func (k *kube) setClock() {
	k.run(fmt.Sprintf("date --set @%d", time.Now().Unix()))
}

// check waits until so many pods are ready voters, and nothing needs attention.
// No link may be lost, and no key may have been issued twice.
func (k *kube) check(pods int) {
	k.t.Helper()
	k.awaitOutput("kubectl get pods -l app=kgs --no-headers", fmt.Sprintf(`^(kgs-\d +1/1 +Running .*\n?){%d}$`, pods))
	k.api, _ = k.newClient()
	k.nodes = make([]string, pods)
	k.checkCluster()
	k.awaitOutput("kgs status --check --timeout 1m && echo passed", "passed$")
}

// containers identifies the running processes of some pods.
func (k *kube) containers(pods string) string {
	k.t.Helper()
	return k.admin("kubectl get pods " + pods + " -o 'jsonpath={..containerStatuses[0].containerID}'")
}

// withoutRestarts calls action, which must leave some pods alone.
func (k *kube) withoutRestarts(pods string, action func()) {
	k.t.Helper()
	before := k.containers(pods)
	action()
	if after := k.containers(pods); after != before || before == "" {
		k.t.Errorf("the containers of %s are %s, want %s", pods, after, before)
	}
}

func testLostToken(k *kube) {
	lost := k.admin("cat admin.token; rm admin.token")
	k.follow("A lost admin token", 1)
	k.admin("kgs token revoke " + lost)
	k.refused("kgs token list --token "+lost, "unauthorized")
	k.check(3)
}

// No load runs, because a restore drops the links that are newer than the backup.
func testBackup(k *kube) {
	k.admin("kgs links create https://go.dev/ --alias golang --timeout 1m")
	k.follow("Back up and restore", 1)
	k.admin("kgs links delete golang")
	k.refused("kgs links get golang", "golang")

	k.follow("Back up and restore", 2)
	k.admin("kgs links get golang")
	k.check(3)
}

// A wrong setting stops kgs-2. A rollback repairs that, and so does an upgrade, but only if the admin insists.
func testFailedUpgrades(k *kube) {
	breakLastPod := func() {
		// The check would need a longer timeout.
		k.refused("upgrade --no-hooks --timeout 10s --set settings.base-url=ftp://s.example.com", "UPGRADE FAILED")
		k.awaitOutput("kubectl logs kgs-2", "--base-url")
	}

	k.planned(func() {
		k.withoutRestarts("kgs-0 kgs-1", func() {
			breakLastPod()
			k.refused("upgrade --set settings.base-url=ftp://s.example.com", "no node can be lost") // the rollback must skip this revision too
			k.follow("Upgrade", 2)
			k.check(3)

			breakLastPod()
			k.refused("upgrade --set settings.base-url=https://s.example.com", "no node can be lost")
			k.follow("Refusals", 1)
		})
	})
	k.check(3)
}

func testDamagedPod(k *kube) {
	volume := k.admin(`kubectl get pv $(kubectl get pvc data-kgs-1 -o 'jsonpath={.spec.volumeName}') -o 'jsonpath={.spec.local.path}'`)
	k.unplanned(func() {
		k.run("shred --iterations 1 --size 64K " + volume + "/node/raft/log/*.wal")
		k.admin("kubectl delete pod kgs-1")
		k.awaitOutput("kubectl logs kgs-1", "kgs cluster rejoin")
	})

	k.planned(func() {
		k.withoutRestarts("kgs-0 kgs-2", func() {
			k.refused("upgrade --set settings.wipe-and-rejoin=true", "kgs cluster remove kgs-1")
			k.refused("upgrade --set podLabels.team=links", "not ready: kgs-1")
			k.refuseAtomicUpgrade()
			k.follow("One pod is damaged", 1)
			k.awaitVoters(3)
		})
	})
	k.check(3)
}

// refuseAtomicUpgrade checks that Helm's rollback of a refused upgrade does not block the next one.
func (k *kube) refuseAtomicUpgrade() {
	k.t.Helper()
	// The rollback waits for the dead pod until the timeout, in which each check must also fit.
	k.refused("upgrade --atomic --timeout 3m --set podLabels.team=links", "not ready: kgs-1")
	if history := k.admin("helm history kgs"); strings.Contains(history, "pending") {
		k.t.Fatal("the release is pending")
	}
}

// serviceMesh adds a container that never ends to each new pod, unless a label opts out.
const serviceMesh = `
apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicy
metadata: {name: mesh}
spec:
  matchConstraints:
    objectSelector: {matchExpressions: [{key: mesh, operator: NotIn, values: ["off"]}]}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  reinvocationPolicy: Never
  mutations:
    - patchType: ApplyConfiguration
      applyConfiguration:
        expression: 'Object{spec: Object.spec{containers: [Object.spec.containers{name: "sidecar", image: "registry.example.com/pause:1"}]}}'
---
apiVersion: admissionregistration.k8s.io/v1beta1
kind: MutatingAdmissionPolicyBinding
metadata: {name: mesh}
spec: {policyName: mesh}
`

func testServiceMesh(k *kube) {
	k.admin("echo " + quote(serviceMesh) + " >mesh.yaml; kubectl create -f mesh.yaml")
	k.awaitOutput("kubectl run probe --image kgs --dry-run=server -o yaml", "sidecar")

	k.withoutRestarts("kgs-0 kgs-1 kgs-2", func() {
		k.refused("upgrade --timeout 1m", "pre-upgrade hooks failed")
		k.awaitOutput("kubectl get pod kgs-upgrade-check --no-headers", ` 1/2 +NotReady `)

		k.admin("kubectl delete pod kgs-upgrade-check --now") // the sidecar ignores SIGTERM
		k.admin("upgrade --set commandPods.labels.mesh=off")
	})
	k.admin("kubectl delete -f mesh.yaml")
}

func testLostVolumes(k *kube) {
	if k.awaitVoters(3).Leader != "kgs-0" { // as the leader, the survivor has all links
		k.admin("kgs cluster transfer-leader kgs-0 --timeout 1m")
	}

	failures := k.unplanned(func() {
		k.admin("kubectl delete pvc/data-kgs-1 pvc/data-kgs-2 pod/kgs-1 pod/kgs-2")
		k.follow("A majority is lost", 1)
		k.follow("A majority is lost", 2)
	})
	if len(failures) == 0 {
		k.t.Error("the client has noticed no outage, so it would miss one in a planned step too")
	}
	k.admin(confirmSteps)
	k.check(3)
}

func testRollingUpgrade(k *kube) {
	k.planned(func() { k.follow("Upgrade", 1) })
	if images := k.admin("kubectl get pods -l app=kgs -o 'jsonpath={.items[*].spec.containers[0].image}'"); strings.Count(images, "build-2") != 3 {
		k.t.Errorf("the pods run %s, want build-2 three times", images)
	}
	k.check(3)
}

// 'kubectl drain' evicts pods in this way.
func testDrill(k *kube) {
	// The emulated guest is too slow for the default rate.
	block := blocksOf(k.t, kubeGuide, "sh")["Test the failover"][0]
	out := k.admin(strings.Replace(block, "cluster drill", "cluster drill --rate 10", 1))
	check.Contains(k.t, out, "passed:")
	k.check(3)
}

func testEviction(k *kube) {
	evict := func(pod string) string {
		const eviction = `{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": %q}}`
		return fmt.Sprintf("kubectl create --raw /api/v1/namespaces/kgs/pods/%s/eviction -f - <<<'"+eviction+"'", pod, pod)
	}

	leader, other := k.awaitVoters(3).Leader, "kgs-0"
	if leader == other {
		other = "kgs-1"
	}

	k.planned(func() {
		k.admin(evict(leader))
		k.refused(evict(other), "disruption budget")
		k.check(3)
	})
}

// helmInstall is the last command of the guide's installation.
const helmInstall = "helm install kgs bin/release/kgs-[0-9]*.tgz --values values.yaml --wait --timeout 15m"

func (k *kube) uninstall() {
	k.t.Helper()
	k.follow("Uninstall", 1)
	k.admin("kubectl wait pods -l app=kgs --for delete --timeout 10m")
}

func testReinstall(k *kube) {
	k.uninstall()
	k.admin(helmInstall)
	k.check(3)
}

func testResize(k *kube) {
	k.setClock()
	k.planned(func() {
		k.withoutRestarts("kgs-0 kgs-1 kgs-2", func() {
			k.follow("Grow to five", 1)
			k.check(5)

			k.withoutRestarts("kgs-3 kgs-4", func() {
				k.refused("upgrade --no-hooks --set replicas=3", "kgs cluster remove kgs-4")
				k.refused("helm rollback kgs --timeout 15m", "would delete voters (kgs-3, kgs-4)")
				k.follow("Refusals", 2)
			})

			k.follow("Shrink to three", 1)
			k.check(3)

			k.follow("Shrink to three", 2)
			k.check(5)
		})
	})
}
