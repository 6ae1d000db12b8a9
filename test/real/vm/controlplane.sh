#!/usr/bin/env bash
# Starts the control plane of Kubernetes and its DNS, and creates the network to the guest. No emulator slows them here.
# It must run in a network namespace of its own, and in a pid namespace, whose end stops the processes.
# It writes kubeconfig and the logs into the current directory.
set -euo pipefail

address=10.99.0.1
ip link set lo up
ip tuntap add guest mode tap
ip address add $address/24 dev guest
ip link set guest up
ip route add 10.96.0.0/24 via 10.99.0.2 # the Services
ip route add 10.244.0.0/16 via 10.99.0.2 # the pods

start() {
	GOGC=300 "$@" >"$1.log" 2>&1 &
}

kgs tls init --dir api --nodes api --hosts $address
token=$(head -c 18 /dev/urandom | base64)
echo "$token,admin,admin,system:masters" >api/tokens
cat >kubeconfig <<END
apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: admin}}]
clusters: [{name: test, cluster: {server: "https://$address:6443", certificate-authority-data: $(base64 -w0 api/ca.crt)}}]
users: [{name: admin, user: {token: "$token"}}]
END
chmod 600 kubeconfig

start etcd --data-dir etcd --unsafe-no-fsync

# On a busy machine, the API server can miss its own deadlines for the start, and exit.
for _ in 1 2 3; do
	start kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $address \
		--cert-dir api --tls-cert-file api/api.crt --tls-private-key-file api/api.key --token-auth-file api/tokens \
		--service-account-issuer https://$address --service-account-key-file api/api.crt --service-account-signing-key-file api/api.key \
		--service-cluster-ip-range 10.96.0.0/24 --kubelet-preferred-address-types InternalIP --enable-priority-and-fairness=false \
		--feature-gates MutatingAdmissionPolicy=true --runtime-config admissionregistration.k8s.io/v1beta1=true
	until kubectl get --raw /readyz || ! kill -0 $!; do sleep 3; done
	if kill -0 $!; then break; fi
done

# The guest's clock is slow, so its heartbeats are rare.
start kube-controller-manager --kubeconfig kubeconfig --secure-port 0 --leader-elect=false --node-monitor-grace-period 1h
start kube-scheduler --kubeconfig kubeconfig --secure-port 0 --leader-elect=false

# As in most clusters, answers are cached for 30 s, also those that a name does not exist. The file stands in for the internet.
echo '@ IN SOA ns. admin. 1 60 60 60 60' >root.zone
cat >Corefile <<END
cluster.local {
	bind $address
	cache 30
	kubernetes {
		kubeconfig $PWD/kubeconfig test
		ttl 30
	}
}
. {
	bind $address
	file root.zone
}
END
start coredns

# The volumes are local ones, because the kubelet gives a hostPath no fsGroup.
{
	cat <<-'END'
		apiVersion: storage.k8s.io/v1
		kind: StorageClass
		metadata: {name: local, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}
		provisioner: kubernetes.io/no-provisioner
		volumeBindingMode: WaitForFirstConsumer
	END
	for i in {1..20}; do
		cat <<-END
			---
			apiVersion: v1
			kind: PersistentVolume
			metadata: {name: volume-$i}
			spec:
			  storageClassName: local
			  capacity: {storage: 20Gi}
			  accessModes: [ReadWriteOncePod]
			  local: {path: /volumes/$i}
			  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}
		END
	done
} | kubectl create --validate=false -f -
