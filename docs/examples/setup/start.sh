#!/bin/sh
# Starts the nodes that are not running, on this computer. In production, systemd or Kubernetes does that.
set -eu

start() {
	if [ -s "data/$1/kgs.pid" ] && kill -0 "$(cat "data/$1/kgs.pid")" 2>/dev/null; then
		return
	fi
	kgs serve --node-id "$1" --data-dir "data/$1" --http-addr "127.0.0.1:$2" --cluster-addr "127.0.0.1:$3" \
		--initial-cluster n1=127.0.0.1:9080,n2=127.0.0.1:9081,n3=127.0.0.1:9082 \
		--tls-ca tls/ca.crt --tls-cert "tls/$1.crt" --tls-key "tls/$1.key" \
		--auth on --admin-token-file admin.token >>"$1.log" 2>&1 &
}

start n1 8080 9080
start n2 8081 9081
start n3 8082 9082
