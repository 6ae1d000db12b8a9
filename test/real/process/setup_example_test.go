package process

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/fsm"
	"github.com/kgs-cluster/kgs/test/support/check"
	"github.com/kgs-cluster/kgs/test/support/ports"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

// setupHistory runs the example twice, destroys the cluster, runs the example as a timer would, and builds the
// cluster again from a backup.
const setupHistory = `
exec >output 2>&1
set -x

# All that a run of the script could change: the secrets, the processes, the tokens and the key spaces.
describe() {
	cksum tls/* ./*.token data/n?/kgs.pid
	kgs token list --json --timeout 1m
	kgs keyspace list --timeout 1m | awk '{ print $1 }'
}

# Runs a command that must fail with the given error code.
refused() {
	if out=$("${@:2}" 2>&1); then return 1; fi
	grep "$1" <<<"$out"
}

./setup.sh --new-cluster
until kgs status --check; do sleep 0.2; done
describe >first
./setup.sh
describe | diff first -
refused already_initialized ./setup.sh --new-cluster
[ "$(kgs token list --timeout 1m | wc -l)" = 4 ]
[ -z "$(find data -name 'admin.token*')" ]

kgs keys take --keyspace orders --token-file shop.token --timeout 1m >old.key
kgs snapshot save first.backup --timeout 1m
for pid in $(cat data/n?/kgs.pid); do kill -9 $pid; done
for port in 8080 8081 8082; do
	while curl -ks --noproxy '*' https://127.0.0.1:$port/livez; do sleep 0.1; done
done
rm -r data

./start.sh
until kgs status --timeout 1m | grep KgsNotInitialized; do sleep 0.2; done

# These wait for their timeout, which outlasts a stall.
sed 's/--timeout 1m/--timeout 8s/' setup.sh >impatient.sh
refused not_initialized kgs keys take --keyspace orders --token-file shop.token --timeout 8s &
shop=$!
refused not_initialized kgs keys take --timeout 8s &
refused not_initialized sh ./impatient.sh
wait $shop
wait $!
refused KgsNotInitialized kgs status --check --timeout 1m

kgs snapshot restore first.backup --yes --timeout 1m
if kgs status --token-file monitor.token --timeout 1m; then exit 1; fi
./setup.sh
kgs keys take --keyspace orders --token-file shop.token --timeout 1m >new.key
kgs status --token-file monitor.token --timeout 1m
[ "$(sort -u old.key new.key | wc -l)" = 2 ]

if grep -Ff <(cut -c14- ./*.token) output ./*.log; then exit 1; fi
`

func TestSetupExample(t *testing.T) {
	t.Parallel()
	dir, free := t.TempDir(), ports.Free(t, 10)
	for _, name := range []string{"setup.sh", "start.sh"} {
		script := check.Must(os.ReadFile("../../../docs/examples/setup/" + name))
		check.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(movePorts(string(script), free)), 0o755))
	}
	check.NoError(t, os.Symlink(proc.Binary(t), filepath.Join(dir, "kgs")))

	const variables = "export PATH=$PWD:$PATH KGS_ADDR=127.0.0.1:8080,127.0.0.1:8081,127.0.0.1:8082 KGS_CA=tls/ca.crt KGS_TOKEN_FILE=admin.token"
	if err := runShell(t, dir, movePorts(variables+setupHistory, free)); err != nil {
		output, _ := os.ReadFile(filepath.Join(dir, "output"))
		t.Errorf("%v:\n%s", err, output)
	}
}

func TestTheManualMakesATokenWithOpenSSL(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("openssl"); err != nil {
		t.Skip(err)
	}

	page := check.Must(os.ReadFile("../../../docs/security.md"))
	line := string(regexp.MustCompile(`(?m)^echo .*openssl.*`).Find(page))
	for range 20 { // most secrets have a + or a / in base64
		token := check.Must(exec.CommandContext(t.Context(), "sh", "-c", line).Output())
		check.NoError(t, fsm.CheckSuppliedToken(strings.TrimSpace(string(token))))
	}
}
