package process

import (
	"cmp"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/kgs-cluster/kgs/test/support/proc"
)

// privateMachines stands in for three machines with systemd. Each has a loopback address of its own, so clients
// accept a certificate only if it names that address.
const privateMachines = remoteShell + `
mkdir root@127.0.0.1{1,2,3}

ufw() { :; }

systemctl() {
	case $1 in
	enable) startNode ;;
	restart)
		kill "$(cat data/kgs.pid)"
		until rm exited 2>/dev/null; do sleep 0.1; done
		startNode
		;;
	kill)
		kill -s "$3" "$(cat data/kgs.pid)"
		until rm exited 2>/dev/null; do sleep 0.1; done
		awaitDrill 'The new leader is'
		startNode
		kgs status >/dev/null
		;;
	esac
}
startNode() { (kgs serve --data-dir data --config etc/kgs/kgs.yaml >>log 2>&1 || cat log; touch exited) & }

# A script is faster than a reader, so the status waits for the nodes. Other commands get time for a busy machine.
kgs() {
	case $1 in
	keys | keyspace | token) command kgs "$@" --timeout 1m ;;
	status)
		until out=$(command kgs "$@" 2>&1) && [[ $out = *'can lose 1 more node' ]]; do sleep 0.2; done
		echo "$out"
		;;
	*) command kgs "$@" ;;
	esac
}
`

// clientTools stands in for the tools that would need a registry. The programs get the clients from the sources in
// $root. Package clients tests the packaged ones.
const clientTools = `
go() {
	[ "$1" = run ] || return 0
	command go -C "$root" build -o "$PWD/shop" "$PWD/main.go" && ./shop
}

npm() { :; }
npx() {
	local source=$root/httpapi/typescript
	local tsc=$source/node_modules/.bin/tsc
	"$tsc" --project "$source" --noCheck --outDir node_modules/kgs-client/dist
	cp "$source/package.json" node_modules/kgs-client
	"$tsc" --strict --target es2022 --lib es2022 --module nodenext --skipLibCheck \
		--typeRoots "$source/node_modules/@types" --types node "$2"
	node "${2%.mts}.mjs"
}

venvPython() { PYTHONPATH=$root/httpapi/python/src "$python" -B "$@"; }
`

func TestGuidePrivateCluster(t *testing.T) {
	t.Parallel()
	listener, err := net.Listen("tcp", "127.0.0.11:0")
	if err != nil {
		t.Skipf("this system has only one loopback address: %v", err)
	}
	listener.Close()

	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	python := cmp.Or(os.Getenv("KGS_PYTHON"), "python3")
	variables := "root='" + root + "' python='" + python + "'\n"

	guide{
		page:    "docs/install.md",
		section: `\d+\. `,
		omit:    missingLanguages(t, root, python),
		prelude: variables + privateMachines + clientTools + proc.PatientDrill,
		leaves:  []string{"root@127.0.0.11", "root@127.0.0.12", "root@127.0.0.13"},
		detour: detour{
			page:    "docs/examples/clients.md",
			section: "Clients with a private CA",
			before:  "8. Check the backups",
		},
		varies: []string{
			`\d{4}-\d\d-\d\d \d\d:\d\d:\d\d`,
			`(?m)^[0-9A-Z]{10}$`, // a key
			`kgs-[0-9a-f]{16}-\d{8}T\d{6}Z\.backup +\d+`,
			`\d+ bytes`,
			`\d+ keys burned, new ones from position \d+ on, \d+ left`,
			`\b[0-9a-f]{16}\b`, // the cluster's id
			drillVaries,
			`log index \d+`,
			`[1-9]\d* keys used, generated up to position \d+`,
		},
		replace: []string{
			"10.0.0.", "127.0.0.1",
			"/tmp/kgs.deb", "kgs.deb",
			"/etc/kgs/", "etc/kgs/",
			"/var/lib/kgs/", "data/",
			"/var/lib/private/kgs-backups", "backups",
			"/run/credentials/kgs.service/tls_", "etc/kgs/tls/",

			"cd ../kgs/httpapi/typescript", "true",
			"python3 -m venv .venv && .venv/bin/pip install", "true",
			".venv/bin/python", "venvPython",

			"kgs cluster drill", "startDrill",
			"sleep 5", "awaitLoad",
			"wait $!", "endDrill",

			// A busy machine needs longer than the clients wait by default.
			"Token: strings", "Timeout: 120e9, Token: strings",
			"{ token }", "{ token, timeout: 120_000 }",
			"token=token", "token=token, timeout=120",
		},
	}.run(t)
}

// newEnoughPython is a program that fails if Python cannot run the client.
const newEnoughPython = "import ssl, sys; sys.exit(sys.version_info < (3, 10))"

// missingLanguages returns the languages whose tools are not installed, and reports each as a skipped subtest.
func missingLanguages(t *testing.T, root, python string) (missing []string) {
	const newEnoughNode = "process.exit(parseInt(process.versions.node) >= 20 ? 0 : 1)"
	compiler := filepath.Join(root, "httpapi/typescript/node_modules/typescript")

	for _, language := range []struct {
		name  string
		needs string
		probe []string
	}{
		{
			name:  "TypeScript",
			needs: "Node.js 20, and 'make httpapi/typescript/node_modules'",
			probe: []string{"node", "-e", "require.resolve(process.argv[1]); " + newEnoughNode, compiler},
		},
		{
			name:  "Python",
			needs: "Python 3.10 with the module ssl",
			probe: []string{python, "-c", newEnoughPython},
		},
	} {
		err := exec.CommandContext(t.Context(), language.probe[0], language.probe[1:]...).Run()
		if err == nil {
			continue
		}

		missing = append(missing, language.name)
		t.Run(language.name, func(t *testing.T) {
			t.Skipf("the guide's program needs %s: %v", language.needs, err)
		})
	}
	return missing
}
