// Package vm runs what a release ships in virtual machines. Only make test-special runs it.
//
// # One machine
//
// make test-special SUITE=vm builds a release and boots Debian 13 in QEMU. The files kgs.service and compose.yaml have comments
// with commands for admins, and the test runs those commands in the guest. Its subtests (vm_test.go) install,
// upgrade, damage and repair nodes, cut the power, and restore a backup after the loss of all volumes. A client
// outside the guest records all links and keys that it gets. After each subtest, every link must still exist, and
// no key may have been issued twice.
//
//	sudo apt install qemu-system-x86 qemu-utils mmdebstrap fakeroot uidmap e2fsprogs git npm iproute2 \
//	    openssh-client python3-venv
//	make test-special SUITE=vm
//	make test-special SUITE=vm ONLY='image|cluster/replace'
//
// This part takes 20 to 30 minutes. It needs Linux, but not KVM. The first run downloads Debian into
// ~/.cache/kgs-vm.
//
// # Three machines
//
// make test-special SUITE=vm also boots three guests with Debian 12. Each has its own kernel, disk and clock, and their network
// is isolated from the outside. The test sets them up by following the manual's guide to a private cluster, and the
// nodes keep their default timeouts. The guide's commands run as printed, with three exceptions: some commands get
// longer timeouts, the Python client is used without pip, and the failover drill sends only two requests per
// second.
//
//	make test-special SUITE=vm ONLY=servers
//	make test-special SUITE=vm ONLY='servers/reboot|servers/firewall'
//
// This part takes about 20 minutes, and needs two idle cores, /dev/net/tun and user namespaces. It first installs
// the cluster, and then runs these scenarios:
//
//   - guide: The remaining steps of the guide.
//   - power-cut-leader, power-cut-all: The leader loses power, or all three machines do.
//   - reboot, pause: The leader's machine reboots, or is frozen for a minute.
//   - clock-jump: The leader's clock jumps an hour ahead. After that is corrected, the next leader's clock falls an
//     hour behind.
//   - pulled-cable: The leader's network cable is unplugged, so its machine also loses its IP address.
//   - boot-in-past, boot-without-cable: A machine boots with its clock in the past, or without a network, so its
//     node exits at every start. The test waits until systemd has restarted the node more than 20 times, and then
//     fixes the clock or the network. The node must then start without help.
//   - firewall: One machine loses the firewall rules that open port 9080. kgs status --check and kgs cluster check
//     must fail, and name the port.
//   - same-address, new-address: A new machine replaces a lost one.
//
// During each scenario, a client outside the guests takes keys and creates links. The client may retry for ten
// minutes, so the test does not measure how long a failover takes. After each scenario, kgs status --check and kgs
// cluster check must pass, no key may have been issued twice, and every node must have every link in its own copy.
// The guests have no NTP, so the test sets their clocks.
//
// # Kubernetes
//
// make test-special SUITE=kube runs the manual's Kubernetes guide as printed. The Kubernetes cluster has a single node: the
// Debian 13 guest, with containerd, the kubelet and kube-proxy. The test takes about half an hour, and needs one
// idle core, the Debian packages above, /dev/net/tun, user namespaces, and these programs:
//
//	micromamba create -y -p ~/kube -c conda-forge kubernetes-server=1.34 kubernetes-client=1.34 \
//	    kubernetes-helm=4 etcd coredns
//	PATH=~/kube/bin:$PATH make test-special SUITE=kube
//
// To run only some steps (kube_test.go), add for example ONLY='replace|recover'.
//
// With KGS_VM_PAUSE=1, the three guests or the Kubernetes cluster keep running for an hour after a failed test.
package vm
