#!/bin/sh
# Sets up a cluster with TLS, a key space and two tokens. A second run changes nothing.
# It keeps the secrets in the current directory.
#
# For a new cluster, run it once by hand with --new-cluster. A timer must never pass that argument:
# after the loss of all disks, the script has to fail until somebody restores a backup.
set -eu
umask 077

case "$*" in
"" | --new-cluster) ;;
*) echo "usage: $0 [--new-cluster]" >&2; exit 1 ;;
esac

kgs tls init --if-not-exists --dir tls --nodes n1,n2,n3
for name in admin shop monitor; do
	[ -s $name.token ] || kgs token generate >$name.token
done

"$(dirname "$0")/start.sh"

unset KGS_TOKEN
export KGS_ADDR=127.0.0.1:8080,127.0.0.1:8081,127.0.0.1:8082 KGS_CA=tls/ca.crt KGS_TOKEN_FILE=admin.token
if [ "$*" = --new-cluster ]; then
	kgs cluster init --timeout 1m
fi
kgs keyspace create orders --alphabet crockford32 --length 10 --standalone --timeout 1m
kgs token create --from-file shop.token --role keys --name shop --keyspace orders --timeout 1m
kgs token create --from-file monitor.token --role monitor --name monitor --timeout 1m
