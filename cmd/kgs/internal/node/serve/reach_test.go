package serve

import (
	"net"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/check"
)

func TestAddrWarnings(t *testing.T) {
	hosts := map[string]string{"debian": "127.0.1.1", "six": "::1", "localhost": "127.0.0.1", "n1": "10.0.0.1"}
	resolve := func(addr string) net.IP {
		host, _, _ := net.SplitHostPort(addr)
		return net.ParseIP(hosts[host])
	}

	for _, tt := range []struct{ args, want string }{
		{"--initial-cluster n1=127.0.0.1:9080,n2=127.0.0.2:9080", ""},
		{"--cluster-addr localhost:1 --join localhost:2", ""},
		{"--cluster-addr n1:1 --join n2:1", ""},
		{"--cluster-addr 0.0.0.0:1 --initial-cluster n1=debian:1,n2=n2:1", ""},
		{"--cluster-addr n1:1 --cluster-advertise nat:2 --join n2:1", ""},

		{"--cluster-addr debian:1 --join n2:1", "--cluster-addr debian:1 resolves to the loopback address 127.0.1.1"},
		{"--http-addr six:1 --join n2:1", "--http-addr six:1 resolves to the loopback address ::1"},
		{"--cluster-advertise n1:9080 --join n2:1", "listens only on the loopback address"},
		{"--cluster-addr [::]:1 --initial-cluster n1=[::1]:1", "advertises the loopback address"},
		{"--initial-cluster n1=127.0.0.1:9080,n2=n2:9080", "advertises the loopback address"},
		{"--cluster-addr 0.0.0.0:2 --initial-cluster n1=n1:1", "listens on port 2"},
	} {
		t.Run(tt.args, func(t *testing.T) {
			f, flags := newNodeFlags()
			check.NoError(t, flags.Parse(append(strings.Fields(tt.args), "--insecure", "--node-id=n1", "--data-dir", t.TempDir())))
			config, err := f.clusterConfig()
			check.NoError(t, err)

			got := strings.Join(f.addrWarnings(config, resolve), "\n")
			if tt.want == "" {
				check.Equal(t, got, "")
			}
			check.Contains(t, got, tt.want)
		})
	}
}
