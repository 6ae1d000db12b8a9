//go:build linux

package vm

const (
	mainPID  = "systemctl show --value --property MainPID kgs"
	restarts = "systemctl show --value --property NRestarts kgs"
	redirect = "curl -sS -o /dev/null -w '%{http_code} %{redirect_url}' "
)

// install makes sure that this tree's package is installed, with its own settings.
func (g *guest) install() {
	g.t.Helper()
	g.run("[ -e /usr/share/kgs/kgs.yaml ] || dpkg -i kgs.deb; cp /usr/share/kgs/kgs.yaml /etc/kgs/")
}

// The life of a package, from its installation to its removal.
func testPackage(g *guest) {
	g.run("dpkg --purge kgs; apt install -y ./kgs.deb")
	g.expectFailure("systemctl is-active kgs", "inactive")
	g.expect("systemd-analyze verify kgs.service 2>&1", "^$")
	checkSettings := procedure(g.t, "kgs.service", "To check")
	g.expect(checkSettings, "node-id.*n1")
	g.write("/etc/kgs/kgs.env", "KGS_LOG_LEVEL=loud\n")
	g.expectFailure(checkSettings, "KGS_LOG_LEVEL")
	g.run("rm /etc/kgs/kgs.env; rmdir /etc/kgs/tls") // both are optional

	g.run("systemctl enable --now kgs && curl -fsS localhost:8080/livez")
	g.awaitFailure(initCommand(g.t, "kgs.service"), "export KGS_TOKEN_FILE=/var/lib/kgs/admin.token")
	g.env = procedure(g.t, "kgs.service", "To be the admin")
	g.run(initCommand(g.t, "kgs.service"))
	g.connect("127.0.0.1:8080")
	g.expect("kgs keys take", `^\w{6}$`)
	g.run("kgs links create https://go.dev/ --alias golang")
	g.expect(redirect+"localhost:8080/golang", "^302 https://go.dev/$")
	pid := g.run(mainPID)
	g.expect("cat /proc/"+pid+"/status", `(?s)Uid:\t[1-9].*CapEff:\t0+400\n.*NoNewPrivs:\t1\nSeccomp:\t2`)
	g.expect("readlink /var/lib/kgs; stat -c %a /var/lib/private/kgs", "^private/kgs\n700$")

	g.run("echo 'log-level: debug' >>/etc/kgs/kgs.yaml; systemctl reload kgs")
	g.await("journalctl -u kgs --grep 'settings applied.*log-level'")
	g.expect(mainPID, "^"+pid+"$")

	for _, signal := range []string{"KILL", "TERM"} {
		before := g.run(restarts)
		g.run("kill -" + signal + " $(" + mainPID + ")")
		g.await("test $(" + restarts + ") -gt " + before)
		g.checkCluster()
	}
	g.expect("systemctl stop kgs; systemctl show --value --property Result kgs; systemctl start kgs", "^success$")

	g.run("dpkg --remove kgs")
	g.expectFailure("systemctl is-active kgs", "inactive")
	g.expect("find /etc/systemd/system -name kgs.service", "^$")
	g.expect("cat /etc/kgs/kgs.yaml", "log-level: debug$")
	g.run("dpkg --purge kgs; test ! -e /etc/kgs")
	g.run("dpkg -i kgs.deb && systemctl start kgs")
	g.checkCluster() // even a purge keeps the data
}

// The node uses keys that only root can read, on a port that needs a privilege.
func testCredentials(g *guest) {
	const issue = "kgs tls init --dir /etc/kgs/tls --nodes n1"
	g.install()
	g.run(issue)
	g.run(`cat >>/etc/kgs/kgs.yaml <<END
http-addr: 127.0.0.1:443
auth: on
tls-cert: /run/credentials/kgs.service/tls_n1.crt
tls-key: /run/credentials/kgs.service/tls_n1.key
tls-ca: /run/credentials/kgs.service/tls_ca.crt
END`)
	g.expect(procedure(g.t, "kgs.service", "To check")+" "+procedure(g.t, "kgs.service", "With certificates"), "auth.*on")
	g.run("systemctl start kgs")
	g.await("test -s /var/lib/kgs/admin.token")
	g.env = "export KGS_CA=/etc/kgs/tls/ca.crt KGS_TOKEN_FILE=/var/lib/kgs/admin.token"
	g.run(initCommand(g.t, "kgs.service") + " --addr https://127.0.0.1:443")
	g.connect("127.0.0.1:443")
	g.expect("stat -c '%U %a' /etc/kgs/tls /etc/kgs/tls/n1.key", "^root 700\nroot 600$")
	g.expectFailure("curl -fsS --cacert $KGS_CA -X POST https://localhost/v1/keys", "401")

	const servesTheFile = "openssl s_client -connect 127.0.0.1:443 | openssl x509 | cmp - /etc/kgs/tls/n1.crt"
	g.run("rm /etc/kgs/tls/n1.*; " + issue)
	g.expectFailure(servesTheFile, "differ")
	g.run("systemctl restart kgs; " + servesTheFile)
	g.checkCluster()
}

func testBackups(g *guest) {
	const scheduled = "/var/lib/private/kgs-backups/kgs-*.backup"
	g.run("systemctl stop kgs; rm -f " + scheduled + "; systemctl start kgs")
	g.await("ls " + scheduled)
	g.run("cp " + scheduled + " before.backup; kgs snapshot verify before.backup")
	g.run("kgs links create https://go.dev/ --alias later; kgs snapshot save - >after.backup")

	g.run("kgs snapshot restore before.backup --yes")
	g.expect(redirect+"localhost:8080/later", "^404")
	g.run("kgs snapshot restore after.backup --yes")
	g.expect(redirect+"localhost:8080/later", "^302")
	g.checkCluster()
}

// Root repairs the only node, which must then own the new files.
func testRepair(g *guest) {
	g.run("systemctl stop kgs; rm /var/lib/kgs/raft/vote.db")
	g.startDamaged()
	g.run("journalctl -u kgs --grep 'kgs cluster recover'")
	g.run(procedure(g.t, "kgs.service", "lost for good"))
	g.checkCluster()
}

// startDamaged starts a node whose data needs a person. systemd must leave it down, which is how an admin finds it.
func (g *guest) startDamaged() {
	g.t.Helper()
	g.run("systemctl start --no-block kgs")
	g.await("systemctl is-failed kgs")
	g.expect("systemctl show --value --property ExecMainStatus kgs", "^78$")
}
