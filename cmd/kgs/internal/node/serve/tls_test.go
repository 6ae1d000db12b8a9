package serve

import (
	"crypto/tls"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/kgs-cluster/kgs/cluster/certs"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/clitest"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/cli"
	"github.com/kgs-cluster/kgs/cmd/kgs/internal/terminal/remote"
	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/check"
)

// issue creates a CA and a certificate for each node in a temporary directory.
func issue(t *testing.T, life time.Duration, nodes ...string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	authority, _, err := certs.OpenAuthority(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, node := range nodes {
		if _, err := authority.Issue(node, nil, life); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestServeTLSFaults(t *testing.T) {
	dir := issue(t, time.Hour, "n1", "n2")
	cert, key, ca := certs.CertFile(dir, "n1"), certs.KeyFile(dir, "n1"), filepath.Join(dir, certs.CAFile)
	for name, tt := range map[string]struct {
		flags []string
		want  string
	}{
		"key alone":           {[]string{"--tls-key", key}, "give all three or none"},
		"no CA":               {[]string{"--tls-cert", cert, "--tls-key", key}, "give all three or none"},
		"HTTP without key":    {[]string{"--http-tls-cert", cert}, "give both or none"},
		"another's":           {[]string{"--tls-cert", certs.CertFile(dir, "n2"), "--tls-key", certs.KeyFile(dir, "n2"), "--tls-ca", ca}, `not that of node "n1"`},
		"missing":             {[]string{"--tls-cert", cert, "--tls-key", key, "--tls-ca", "nowhere"}, "TLS CA: open nowhere: no such file"},
		"HTTP missing":        {[]string{"--http-tls-cert", cert, "--http-tls-key", "nowhere"}, "TLS key: open nowhere: no such file"},
		"exposed beside HTTP": {[]string{"--http-tls-cert", cert, "--http-tls-key", key, "--cluster-addr", "10.0.0.1:9080"}, "--cluster-addr 10.0.0.1:9080 can be reached"},
	} {
		t.Run(name, func(t *testing.T) {
			got := kgs.Run(t, "", clitest.ServeArgs(t, filepath.Join(t.TempDir(), "n1"), tt.flags...)...)
			if got.Code != cli.ExitLocal || got.Stdout != "" {
				t.Errorf("got %+v, want Code = %v and no Stdout", got, cli.ExitLocal)
			}
			clitest.CheckOneLine(t, got.Stderr, "kgs serve: ", tt.want)
		})
	}
}

func TestEachNameGetsAValidCertificate(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		dir := t.TempDir()
		authority, _, err := certs.OpenAuthority(dir)
		if err == nil {
			_, err = authority.Issue("n1", []string{"n1.example.com", "n1.internal"}, 9*time.Hour)
		}
		if err == nil {
			_, err = authority.Issue("old", []string{"*.example.com"}, time.Hour)
		}
		if err != nil {
			t.Fatal(err)
		}
		alone := tlsFlags{httpCert: certs.CertFile(dir, "old"), httpKey: certs.KeyFile(dir, "old")}
		both := alone
		both.cert, both.key, both.ca = certs.CertFile(dir, "n1"), certs.KeyFile(dir, "n1"), filepath.Join(dir, certs.CAFile)
		expect := func(f tlsFlags, acme bool, served map[string]string) {
			t.Helper()
			own, err := f.open("n1", acme)
			if err != nil {
				t.Fatal(err)
			}
			current(own.http).Leaf.IPAddresses = nil // like one from a public CA
			for name, want := range served {
				if c, _ := own.serverConfig().GetCertificate(&tls.ClientHelloInfo{ServerName: name}); c.Leaf.Subject.CommonName != want {
					t.Errorf("%q gets %s, want %s", name, c.Leaf.Subject, want)
				}
			}
		}
		expect(both, false, map[string]string{"": "n1", "n1.internal": "n1", "n1.example.com": "old", "other.example": "old"})
		expect(both, true, map[string]string{"": "n1", "n1.example.com": "n1", "s.example.com": "old"})
		time.Sleep(2 * time.Hour)
		expect(both, false, map[string]string{"n1.example.com": "n1"})
		expect(alone, true, map[string]string{"": "old"})
		if _, err := alone.open("n1", false); err == nil || !strings.Contains(err.Error(), "expired") {
			t.Errorf(`the only certificate has expired: got %v, want an error with "expired"`, err)
		}
	})
}

func TestACMENeedsNoSeparateCertificate(t *testing.T) {
	for _, name := range []string{"missing", "empty"} {
		dir := issue(t, time.Hour, "old")
		f := tlsFlags{httpCert: certs.CertFile(dir, name), httpKey: certs.KeyFile(dir, name)}
		if name == "empty" {
			if err := errors.Join(os.WriteFile(f.httpCert, nil, 0o600), os.WriteFile(f.httpKey, nil, 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		own, err := f.open("n1", true)
		if err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		w := certWatch{source: own.http, faults: &settingFaults{}, log: hclog.New(&hclog.LoggerOptions{Output: &log})}
		w.reload(false)
		w.warnIfExpiring()
		if text := log.String(); !strings.Contains(text, "running without") ||
			!strings.Contains(text, f.httpCert) ||
			strings.Contains(text, "expired") {
			t.Errorf(`%s: the log has %q; want "running without", %q and no "expired" in it`,
				name, text, f.httpCert)
		}
		if err := errors.Join(os.Rename(certs.CertFile(dir, "old"), f.httpCert), os.Rename(certs.KeyFile(dir, "old"), f.httpKey)); err != nil {
			t.Fatal(err)
		}
		w.reload(false)
		if current(own.http) == nil {
			t.Errorf("%s: the repaired files are not used: %s", name, &log)
		}
	}
}

// TestExposure: other machines may reach addresses that TLS protects.
func TestExposure(t *testing.T) {
	all, http := tlsFlags{cert: "c", key: "k", ca: "a"}, tlsFlags{httpCert: "c", httpKey: "k"}
	for _, tt := range []struct {
		http, cluster string
		tls           tlsFlags
		want          string // the flag that is refused
	}{
		{"127.0.0.1:1", "127.0.0.1:2", tlsFlags{}, ""},
		{"10.0.0.1:1", "127.0.0.1:2", tlsFlags{}, "--http-addr"},
		{"10.0.0.1:1", "10.0.0.1:2", all, ""},
		{"10.0.0.1:1", "127.0.0.1:2", http, ""},
		{"10.0.0.1:1", "10.0.0.1:2", http, "--cluster-addr"},
	} {
		f := nodeFlags{httpAddr: tt.http, clusterAddr: tt.cluster, tls: tt.tls}
		if err := f.checkExposure(); (err == nil) != (tt.want == "") ||
			err != nil && !strings.HasPrefix(err.Error(), tt.want) {
			t.Errorf("%+v: got %v, want %q", tt, err, tt.want)
		}
	}
}

// TestCertWatch: changed files are loaded automatically, at the latest by the next check. An error is logged
// once, the expiry once a day.
func TestCertWatch(t *testing.T) {
	check.Bubble(t, func(t *testing.T) {
		dir := issue(t, 6*24*time.Hour, "n1")
		source, err := certs.Open(certs.Files{
			Cert: certs.CertFile(dir, "n1"),
			Key:  certs.KeyFile(dir, "n1"),
			CA:   filepath.Join(dir, certs.CAFile),
		}, "n1")
		if err != nil {
			t.Fatal(err)
		}
		var said clitest.Buffer
		logger := hclog.New(&hclog.LoggerOptions{Output: &said})
		hangup := make(chan os.Signal)
		const interval = 10 * time.Minute // the test covers six days
		go watchCerts(t.Context(), interval, []*certWatch{{source: source, log: logger, faults: &settingFaults{}}}, hangup)
		expect := func(what string, want map[string]int) {
			t.Helper()
			synctest.Wait()
			for text, n := range want {
				if got := strings.Count(said.String(), text); got != n {
					t.Errorf("%s: %q %d times, want %d:\n%s", what, text, got, n, &said)
				}
			}
		}
		const soon, fault, fresh, same = "expires soon", "keeping the old certificate", "new TLS certificate", "have not changed"
		time.Sleep(4*24*time.Hour - time.Hour) // virtual time
		expect("more than a third of the lifetime is left", map[string]int{soon: 0, fault: 0, fresh: 0, same: 0})
		time.Sleep(26 * time.Hour)
		expect("a day later", map[string]int{soon: 2})
		hangup <- os.Interrupt // any signal
		expect("asked", map[string]int{same: 1})

		first, _ := source.Current()
		if err := os.Remove(certs.CertFile(dir, "n1")); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour)
		expect("without a certificate", map[string]int{fault: 1})
		hangup <- os.Interrupt
		expect("asked", map[string]int{fault: 2})
		if now, _ := source.Current(); now != first {
			t.Error("not the old pair")
		}

		if err := os.Remove(certs.KeyFile(dir, "n1")); err != nil {
			t.Fatal(err)
		}
		authority, _, err := certs.OpenAuthority(dir)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := authority.Issue("n1", nil, 100*24*time.Hour); err != nil {
			t.Fatal(err)
		}
		time.Sleep(interval)
		expect("a new pair", map[string]int{fresh: 1, fault: 2})
		time.Sleep(25 * time.Hour)
		expect("a day later", map[string]int{fresh: 1, soon: 2, fault: 2})
	})
}

func TestNewShortLivedCertificatesNeedNoAttention(t *testing.T) {
	dir := issue(t, 6*24*time.Hour, "n1", "site")
	ca := filepath.Join(dir, certs.CAFile)
	node := kgs.Start(t, clitest.ServeArgs(t, filepath.Join(t.TempDir(), "n1"),
		"--tls-cert", certs.CertFile(dir, "n1"), "--tls-key", certs.KeyFile(dir, "n1"), "--tls-ca", ca,
		"--http-tls-cert", certs.CertFile(dir, "site"), "--http-tls-key", certs.KeyFile(dir, "site")))

	trust, err := remote.TrustCA(ca)
	check.NoError(t, err)
	c, err := client.New(client.Config{Addrs: []string{strings.TrimPrefix(node.URL, "http://")}, TLS: trust})
	check.NoError(t, err)
	defer c.Close()

	var status client.ClusterStatus
	check.AwaitTrue(t, "the list of warnings is complete", func() bool {
		status, err = c.ClusterStatus(t.Context())
		return err == nil && !status.WarningsIncomplete
	})
	for _, w := range status.Warnings {
		check.NotEqual(t, w.Name, "KgsCertificateEnds")
	}
}
