package install

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"testing"
)

const (
	version   = "v1.2.3-4-gabcdef0"
	imageName = "ghcr.io/kgs-cluster/kgs:1.2.3_4.gabcdef0"
)

// Other platforms take minutes to compile. The tests in deploy/release pack them with stand-ins.
var makeRelease = []string{"release", "VERSION=" + version, "PLATFORMS=linux/" + runtime.GOARCH}

// unreachable matches the errors of Go and npm when they cannot fetch a tool.
var unreachable = regexp.MustCompile(`no such host|connection refused|i/o timeout|network is unreachable|module lookup disabled|ENOTFOUND|EAI_AGAIN|ECONNRE|ETIMEDOUT`)

var built struct {
	once sync.Once
	dir  string
	err  error
}

// release runs make release once for all tests, and returns the directory of its files.
func release(t *testing.T) string {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("the packages and the image are for Linux")
	}
	need(t, "make", "npm")
	built.once.Do(func() {
		if built.dir, built.err = os.MkdirTemp("", "kgs-release-"); built.err == nil {
			_, built.err = attempt(t, []string{"SOURCE_DATE_EPOCH="}, "make", append(makeRelease, "-C", "../../..", "RELEASE="+built.dir)...)
		}
	})
	if built.err != nil && unreachable.MatchString(built.err.Error()) {
		t.Skipf("the tools of make release cannot be fetched: %v", built.err)
	}
	must(t, built.err)
	return built.dir
}

// TestReleaseIsReproducible builds a copy of this tree later, at another path, and with another umask and time zone.
func TestReleaseIsReproducible(t *testing.T) {
	t.Parallel()
	if os.Getenv("KGS_REPRODUCE") == "" {
		t.Skip("set KGS_REPRODUCE=1 to build the release a second time; deploy/release tests the packing alone")
	}
	committed, err := attempt(t, nil, "git", "log", "-1", "--no-show-signature", "--format=%ct")
	if err != nil {
		t.Skip("this tree is no git repository")
	}
	first, clone := release(t), t.TempDir()
	const script = `
		umask 077
		cd ../../..
		git ls-files -z --cached --others --exclude-standard | tar --null -T - --ignore-failed-read -c | tar -C "$CLONE" --no-same-permissions -xm
		ln -s "$PWD/httpapi/typescript/node_modules" "$CLONE/httpapi/typescript"
		make -C "$CLONE" --old-file=httpapi/typescript/node_modules RELEASE=bin/release "$@"`
	env := []string{"CLONE=" + clone, "SOURCE_DATE_EPOCH=" + committed, "TZ=Pacific/Kiritimati", "GOMAXPROCS=3"}
	run(t, env, "sh", append([]string{"-ec", script, "sh"}, makeRelease...)...)
	if a, b := read(t, first+"/SHA256SUMS"), read(t, clone+"/bin/release/SHA256SUMS"); a != b {
		t.Errorf("the first build has\n%s\nand the second\n%s", a, b)
	}
}

func TestChecksums(t *testing.T) {
	t.Parallel()
	dir := release(t)
	checked := run(t, nil, "sh", "-c", `cd "$0" && sha256sum --check --strict SHA256SUMS`, dir)
	if files, _ := filepath.Glob(dir + "/*"); len(files) != len(strings.Split(checked, "\n"))+1 {
		t.Errorf("the files are %q, but the checksums cover\n%s", files, checked)
	}
}

func TestClientPackages(t *testing.T) {
	t.Parallel()
	packages := release(t)
	t.Run("npm", func(t *testing.T) {
		dir := t.TempDir()
		run(t, nil, "npm", "install", "--prefix", dir, "--offline", "--no-audit", "--no-fund", packages+"/kgs-client-1.2.3+4.gabcdef0.tgz")
		only(t, dir+"/node_modules/kgs-client/dist/index.d.ts")
		program := write(t, dir+"/program.mjs", `import { Client } from "kgs-client"; console.log(Client.name)`)
		if got := run(t, nil, "node", program); got != "Client" ||
			!strings.Contains(read(t, dir+"/package-lock.json"), `"version": "1.2.3+4.gabcdef0"`) {
			t.Errorf("the program printed %q, and npm installed %s", got, read(t, dir+"/package-lock.json"))
		}
	})
	t.Run("pip", func(t *testing.T) {
		python, dir := cmp.Or(os.Getenv("KGS_PYTHON"), "python3"), t.TempDir()
		if _, err := attempt(t, nil, python, "-c", "import pip, sys; sys.exit(sys.version_info < (3, 10))"); err != nil {
			t.Skipf("Python 3.10 with pip is not installed: %v", err)
		}
		run(t, nil, python, "-m", "pip", "install", "--isolated", "--no-index", "--no-compile", "--disable-pip-version-check", "--target", dir, only(t, packages+"/*.whl"))
		only(t, dir+"/kgs_client/py.typed")
		const program = "import kgs_client, importlib.metadata as m; print(kgs_client.Client.__name__, m.version('kgs-client'))"
		if got := run(t, []string{"PYTHONPATH=" + dir}, python, "-c", program); got != "Client 1.2.3+4.gabcdef0" {
			t.Errorf("the program printed %q", got)
		}
	})
}

// The released chart and kubernetes.yaml use the released image.
func TestReleasedObjects(t *testing.T) {
	t.Parallel()
	need(t, "helm")
	packages := release(t)
	chart := packages + "/kgs-1.2.3+4.gabcdef0.tgz"
	run(t, helmEnv(t), "helm", "lint", "--strict", "--kube-version", oldestKubernetes, chart)
	objects := render(t, chart, "--set", "checks=false")
	if !strings.Contains(objects, `image: "`+imageName+`"`) ||
		!strings.HasSuffix(read(t, packages+"/kubernetes.yaml"), objects) {
		t.Errorf("the chart yields\n%s\nand kubernetes.yaml is\n%s", objects, read(t, packages+"/kubernetes.yaml"))
	}
}

func TestWorkflows(t *testing.T) {
	t.Parallel()
	need(t, "actionlint")
	// Whether shellcheck and pyflakes are installed must not decide the result.
	run(t, nil, "actionlint", "-shellcheck=", "-pyflakes=", "../../../.github/workflows/ci.yml", "../../../.github/workflows/release.yml")
}
