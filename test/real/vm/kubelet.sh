#!/usr/bin/env bash
# Makes the guest a Kubernetes node: containerd, the kubelet and kube-proxy. The control plane and DNS are outside, at 10.99.0.1.
# The current directory has the two programs, kubeconfig and image.tar. The arguments are the names that the image gets.
set -euo pipefail

modprobe -a overlay br_netfilter veth nf_conntrack
sysctl -qw net.ipv4.ip_forward=1
ip route add default via 10.99.0.1
mkdir -p /etc/cni/net.d /volumes/{1..20}

cat >/etc/cni/net.d/pods.conflist <<'END'
{
  "cniVersion": "1.0.0",
  "name": "pods",
  "plugins": [{"type": "bridge", "isDefaultGateway": true, "hairpinMode": true, "ipam": {"type": "host-local", "subnet": "10.244.0.0/16"}}]
}
END

cat >containerd.toml <<'END'
version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "registry.example.com/pause:1"
cni.bin_dir = "/usr/lib/cni"
END

cat >kubelet.yaml <<'END'
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
clusterDNS: [10.99.0.1]
clusterDomain: cluster.local
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
imageGCHighThresholdPercent: 100 # no registry could replace an image
localStorageCapacityIsolation: false
END

# These settings save the emulator work.
start() {
	GOGC=1000 GODEBUG=asyncpreemptoff=1,tlsmlkem=0 setsid "$@" >"/var/log/${1##*/}.log" 2>&1 &
}
start containerd --config containerd.toml

# Each pod needs a process that holds its namespaces.
tar -cf layer.tar -C /usr/bin busybox
read -r digest _ < <(sha256sum layer.tar)
cat >pause.json <<END
{
  "os": "linux",
  "architecture": "amd64",
  "config": {"Entrypoint": ["/busybox", "sleep", "100d"]},
  "rootfs": {"type": "layers", "diff_ids": ["sha256:$digest"]}
}
END
echo '[{"RepoTags": ["registry.example.com/pause:1"], "Config": "pause.json", "Layers": ["layer.tar"]}]' >manifest.json
tar -cf pause.tar manifest.json pause.json layer.tar

until [[ -S /run/containerd/containerd.sock ]]; do sleep 1; done
export CONTAINERD_NAMESPACE=k8s.io
ctr images import pause.tar
ctr images import image.tar
ctr images tag "$(cut -d@ -f1 image.txt)" "$@"

start ./kube-proxy --kubeconfig kubeconfig --cluster-cidr 10.244.0.0/16 --conntrack-max-per-core 0
start ./kubelet --kubeconfig kubeconfig --config kubelet.yaml --node-ip 10.99.0.2 --housekeeping-interval 1m
