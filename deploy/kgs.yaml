# The settings of this node: the flags of 'kgs serve' without the leading dashes, which
# 'kgs help serve' lists.
#
# After the first start of a new cluster, run 'kgs cluster init' once. If the cluster replaces one
# that has lost its data, run 'kgs snapshot restore' instead.
#
# These two lines make a cluster of one node. Every client needs a token. The node writes the
# first admin token to /var/lib/kgs/admin.token, which only root can read.
node-id: n1
initial-cluster: n1=127.0.0.1:9080

# The node writes a backup every day, and keeps seven. Copy them to another machine.
backup-dir: /var/lib/private/kgs-backups

# When you add nodes, replace initial-cluster with their cluster addresses. Otherwise this node
# forms a second cluster if it ever starts without its data. It admits them only with TLS; see below.
#   join: 10.0.0.2:9080,10.0.0.3:9080

# For HTTPS with certificates from Let's Encrypt, add these lines. The node then also listens
# on ports 80 and 443.
#   base-url: https://s.example.com
#   acme-email: admin@example.com
#   auth: on

# For three machines, write these lines instead, before the first start. Adapt node-id,
# the two addresses, tls-cert and tls-key to each machine.
# /etc/kgs/tls has the files of 'kgs tls init', and admin.token from
# 'kgs token generate'; the node sees them in /run/credentials/kgs.service. Before systemd 251,
# run 'systemctl daemon-reload' once they are there.
#node-id: n1
#http-addr: 10.0.0.1:8080
#cluster-addr: 10.0.0.1:9080
#initial-cluster: n1=10.0.0.1:9080,n2=10.0.0.2:9080,n3=10.0.0.3:9080
#auth: on
#admin-token-file: /run/credentials/kgs.service/tls_admin.token
#tls-cert: /run/credentials/kgs.service/tls_n1.crt
#tls-key: /run/credentials/kgs.service/tls_n1.key
#tls-ca: /run/credentials/kgs.service/tls_ca.crt
#backup-dir: /var/lib/private/kgs-backups
