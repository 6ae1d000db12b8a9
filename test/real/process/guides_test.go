package process

import (
	"cmp"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kgs-cluster/kgs/httpapi/client"
	"github.com/kgs-cluster/kgs/test/support/pebble"
	"github.com/kgs-cluster/kgs/test/support/proc"
)

func TestReadme(t *testing.T) {
	t.Parallel()
	guide{
		page: "README.md",
		varies: []string{
			`\["[0-9A-Za-z]{6}"\]`, `"(receipt|created_at)":"[^"]+"`, drillVaries,
		},
		prelude: patientAdmin + proc.PatientDrill + "export PATH=$PWD/bin:$PATH",
		replace: []string{
			"LEADER_PID", "$(sed -n 's/^ *kill -9 //p' .dev.log)",
			"bin/kgs cluster drill", "startDrill",
			// On a busy machine, n2 may have lost its leadership already, and its death would change nothing.
			"sleep 2", "awaitLoad; drillSays 'The leader is n2' || kgs cluster transfer-leader n2",
			"wait $!", "endDrill",
			"```sh\nmake package", "```\nmake package", // tested in ../install
			"```sh\nsudo systemctl", "```\nsudo systemctl", // tested by TestReadmeSingleNode
		},
	}.run(t)
}

// The README's node has the package's settings, and sudo changes nothing.
func TestReadmeSingleNode(t *testing.T) {
	t.Parallel()
	guide{
		page:    "README.md",
		section: "Install it",
		prelude: `export PATH=$PWD/bin:$PATH; make build; sudo() { "$@"; }`,
		replace: []string{
			"```sh\nmake package", "```\nmake package",
			"systemctl enable --now kgs", "kgs serve --data-dir bin/data --config deploy/kgs.yaml --backup-dir bin/backups --http-addr 127.0.0.1:8080 " +
				"--cluster-addr 127.0.0.1:9080 --initial-cluster n1=127.0.0.1:9080 >bin/log 2>&1 &",
			"/var/lib/kgs", "bin/data",
		},
	}.run(t)
}

func TestGuideKeys(t *testing.T) {
	t.Parallel()
	guide{
		page: "docs/guides/keys.md",
		varies: []string{
			`(?m)^[1-9]\d{5}$`, `"[1-9]\d{5}"`, // keys
			`"receipt":"[^"]+"`,
			// The pool fetches keys in advance, and a busy machine can make it repeat a request.
			`(?m)^issued +\d{4,5}$`, `(?m)^left +8\d{5}$`, `\d+ issued \+ 8\d{5} left.* = 900000`,
		},
	}.run(t)
}

func TestGuideReplaceATable(t *testing.T) {
	t.Parallel()
	python := cmp.Or(os.Getenv("KGS_PYTHON"), "python3")
	if err := exec.CommandContext(t.Context(), python, "-c", newEnoughPython).Run(); err != nil {
		t.Skipf("the guide's program needs Python 3.10 with the module ssl: %v", err)
	}

	guide{
		page: "docs/guides/replace-a-table.md",
		replace: []string{
			"ADMIN_TOKEN", "$(sed -n 's/^ *export KGS_TOKEN=//p' .dev.log)",
			"python3 ", "'" + python + "' -B ",
			"token=token", "token=token, timeout=120", // for a busy machine
		},
	}.run(t)
}

func TestGuideCampaign(t *testing.T) {
	t.Parallel()
	guide{
		page: "docs/guides/campaign.md",
		replace: []string{
			"curl -sS localhost:8080/v1", "curl -sS -H 'X-Kgs-Timeout: 30s' localhost:8080/v1",
			// On a busy machine, the visit can take longer to reach the log.
			"sleep 2", `until bin/kgs links stats --json -- "$key" | grep -q '"visits":1'; do sleep 0.2; done`,
		},
	}.run(t)
}

func TestGuideVouchers(t *testing.T) {
	t.Parallel()
	guide{
		page:    "docs/vouchers.md",
		section: "Try it",
		varies:  []string{`\b[0-9A-Z]{4}(?:-[0-9A-Z]{4}){3}\b`},
		prelude: losesFirstAnswer,
		replace: []string{"bin/kgs codes redeem", "loses_first_answer bin/kgs codes redeem"},
	}.run(t)
}

// losesFirstAnswer runs a command, but reports an unknown outcome the first time for each command
// line. So the winner of a race only learns that it has won if it retries with the same reference.
const losesFirstAnswer = `
loses_first_answer() {
	mkdir "$TMPDIR/$(echo "$*" | tr -c 'A-Za-z0-9' _)" 2>/dev/null || { "$@"; return; }
	"$@" >/dev/null
	echo '{"code":"outcome_unknown"}'
	return 3
}
`

func TestGuideMovingIn(t *testing.T) {
	t.Parallel()
	guide{
		page:    "docs/shortener/import-export.md",
		section: "Try it",
		varies:  []string{`\S+ s, \S+ links/s`},
	}.run(t)
}

// patientAdmin retries what a busy machine can make fail, like insist.
var patientAdmin = fmt.Sprintf(`
kgs() {
	[ "$1" != status ] || { until command kgs "$@"; do sleep 0.2; done; return; }
	[ "$1" = cluster ] || { command kgs "$@"; return; }
	until out=$(command kgs "$@" --timeout 1m 2>&1) || [[ $out = *'%s'* && $out = *'%s'* ]]; do
		grep -E '%s' <<<"$out" || { echo "$out"; return 1; }
		sleep 1
	done
	echo "$out"
}
curl() { command curl --noproxy '*' --retry 10 "$@"; }
`, client.ErrOutcomeUnknown, client.CodeNodeNotFound, stalled)

func TestGuideCluster(t *testing.T) {
	t.Parallel()
	guide{page: "docs/operations.md", section: "Rehearse", prelude: patientAdmin}.run(t)
}

// remoteShell makes each machine a directory in the clone, whose name is that of the login, such as root@machine1.
const remoteShell = `
clone=$PWD
ssh() (cd "$clone/$1" && shift && eval "$*")
dpkg() { test -f "$2" && mkdir -p etc/kgs/tls; }

# The paths are not quoted, because scp expands wildcards on the remote machine.
scp() {
	local IFS= paths=("${@/://}")
	cp ${paths[@]/#root@/$clone/root@}
}
`

// machines stands in for three public machines. The internet is a load balancer on loopback.
const machines = remoteShell + `
mkdir root@machine{1,2,3}
trusted=$PWD/trusted.pem
echo '{trusted}' >$trusted

pick() { shift "${1#n}"; echo "$1"; } # the argument that belongs to node n1, n2 or n3

systemctl() {
	case $1 in
	enable | start) kgs serve --data-dir data --config etc/kgs/kgs.yaml {ca} $(pick "${PWD: -1}" {nodes}) & ;;
	stop) kill -9 "$(cat data/kgs.pid)" ;;
	esac
}

# On a busy machine, a node can get the certificate later than the others, and the CA's validation can time out.
curl() {
	until command curl --noproxy '*' --cacert $trusted --connect-to ::{balancer} "$@"; do
		if kgs domains list --json | grep '"cause"'; then kgs domains retry default || true; fi
		sleep 0.5
	done
}
`

func TestGuideShortener(t *testing.T) {
	t.Parallel()
	ca := pebble.Start(t, 0)
	args := ca.Args("s.example.com")
	flag := func(name string) string { return " " + name + " '" + args[slices.Index(args, name)+1] + "'" }
	var nodes string
	for _, id := range []string{"n1", "n2", "n3"} {
		nodes += " '" + strings.Join(ca.NodeArgs(id), " ") + "'"
	}

	addedSettings := regexp.MustCompile("(?s)## A public shortener.*?```yaml\n(.*?)```").FindStringSubmatch(readPage(t, "docs/install.md"))
	if addedSettings == nil {
		t.Fatal("the page has no settings for a public shortener")
	}

	guide{
		page:    "docs/install.md",
		section: `[2-5]\. |A public shortener`,
		leaves:  []string{"trusted.pem", "root@machine1", "root@machine2", "root@machine3"},
		prelude: strings.NewReplacer(
			"{trusted}", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.Intermediate.Raw})),
			"{ca}", flag("--acme-directory")+flag("--acme-ca"),
			"{nodes}", nodes,
			"{balancer}", ca.HTTPS.Addr,
		).Replace(machines),
		replace: []string{
			"auth: on\n", "auth: on\n" + addedSettings[1],
			// On a busy machine, the status can warn of an order that has timed out.
			"--timeout 1m\nkgs status --check\n", "--timeout 1m\n",
			"initialized\ncan lose 1 more node\n", "initialized\n",

			"/var/lib/private/kgs-backups", "backups",
			"$address:8080", "127.0.0.1:$(pick $node 8080 8081 8082)",
			"$address:9080", "127.0.0.1:$(pick $node 9080 9081 9082)",
			"10.0.0.1:", "127.0.0.1:",
			"10.0.0.2:8080", "127.0.0.1:8081", "10.0.0.2:9080", "127.0.0.1:9081",
			"10.0.0.3:8080", "127.0.0.1:8082", "10.0.0.3:9080", "127.0.0.1:9082",
			"10.0.0.", "machine",
			"/tmp/kgs.deb", "kgs.deb",
			"/etc/kgs/", "etc/kgs/",
			"/var/lib/kgs/", "data/",
			"/run/credentials/kgs.service/tls_", "etc/kgs/tls/",
		},
	}.run(t)
}
