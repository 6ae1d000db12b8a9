# What is built, tested and run, and how. `make help` lists the targets.

VERSION  ?= $(shell git describe --tags --always --dirty --abbrev=8 2>/dev/null || echo dev)
DURATION ?= 60s
FUZZTIME ?= 30s
SEEDS    ?= 18
FROM     ?= 0
ARGS     ?=
PACKAGES ?= $(CURDIR)/bin/packages
RELEASE  ?= $(CURDIR)/bin/release

PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64 windows/arm64

STATICCHECK := honnef.co/go/tools/cmd/staticcheck@v0.8.2
BUF         := github.com/bufbuild/buf/cmd/buf@v1.50.0
GOTESTSUM   := gotest.tools/gotestsum@v1.13.0
GOVULNCHECK := golang.org/x/vuln/cmd/govulncheck@v1.10.0

# The same for all, so that nothing is compiled twice.
export CGO_ENABLED = 0
export GOFLAGS    += -trimpath

# The newest Go that kgs is tested with. cockroachdb/swiss, which Pebble needs, does not compile with a Go that it does not know.
NEWEST_GO := go1.27.3
NEXT_GO   := go1.$(shell expr $(word 2,$(subst ., ,$(NEWEST_GO))) + 1)
ifneq ($(filter $(NEXT_GO),$(shell go list -f '{{join context.ReleaseTags " "}}' unsafe)),)
$(warning kgs is not yet tested with $(shell go env GOVERSION), so make uses $(NEWEST_GO), which go downloads once)
override GOTOOLCHAIN := $(NEWEST_GO)
export GOTOOLCHAIN
endif

# What needs more than Go, or real time: processes, a browser, npm, an older commit. The longest starts first.
REAL := github.com/kgs-cluster/kgs/test/real/

.DEFAULT_GOAL := help
.PHONY: help run test test-quick test-cores test-real test-special lint lint-clients vulncheck race bench bench-large bench-against \
	sim swarm callers soak mutants chaos fuzz freeze reference screenshots proto build package release clean

help:
	@awk -F ':.*## ' '/^##@ / { print gap substr($$0, 5); gap = "\n" } /^[a-z0-9-]+:.*## / { printf "  make %-14s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

##@ Start

run: build ## a cluster of three nodes on this machine; ARGS="--nodes 5" and the like go to kgs dev
	./bin/kgs dev $(ARGS)

# go compiles and tests one package per core, and each can take most of a GB.
AT_MOST_FOUR = $(if $(filter 1 2 3,$(or $(GOMAXPROCS),$(shell getconf _NPROCESSORS_ONLN))),,-p 4)

# Prints each package when it is done, and failed or skipped tests at the end.
# go vet is part of make lint, which would have to repeat the work. TESTFLAGS go to go test.
TEST = go run $(GOTESTSUM) --format pkgname --format-hide-empty-pkg $(SUMMARY) -- -vet=off -timeout 30m $(AT_MOST_FOUR) $(TESTFLAGS)

# The compiler and clusters in virtual time allocate much and keep little.
test test-quick test-cores sim swarm callers soak race lint mutants build: export GOGC ?= 300

# They also create thousands of small files, which is faster in memory. go test runs its
# programs there, too. make test-real uses the disk, except for the browser.
MEMORY := $(shell grep -s ' /dev/shm tmpfs ' /proc/mounts | grep -qv noexec && df -Pk /dev/shm | awk 'NR == 2 && $$4 > 4000000 { print $$6 }')
STALLS := $(filter stalls,$(ARGS))
test test-quick test-cores $(if $(STALLS),,soak) race mutants: export TMPDIR ?= $(or $(MEMORY),/tmp)

# Property tests get the same cases in every run. make soak draws new ones.
test test-quick test-cores test-real race: export RAPID_SEED ?= 1

test: ## the tests that need nothing but Go
	@$(TEST) $(filter-out $(REAL)%,$(shell go list ./...))
	@echo "make test-real runs the others, which are in test/real"

##@ Check a change

test-quick: SUMMARY := --hide-summary skipped
test-quick: ## the short tests of the main packages, in under a third of the time of make test
	@$(TEST) -short ./cluster ./fsm ./fsm/keyspace ./store ./httpapi ./cmd/kgs ./test/cluster/keys ./test/docs

# The packages that ask for the number of cores.
CORE_USERS = $(sort $(dir $(shell grep -rlF 'kgs/internal/cores"' --include='*.go' ./cluster ./fsm ./store ./httpapi ./cmd)))

test-cores: ## the tests of the packages that depend on the number of cores, as on one and on sixteen
	KGS_TEST_CORES=1 $(TEST) -count=1 $(CORE_USERS)
	KGS_TEST_CORES=16 $(TEST) -count=1 $(CORE_USERS)

# -count=1: these tests run the binary, which the cache of results does not know. -parallel: they mostly wait.
test-real: export KGS_TEST_BINARY = $(CURDIR)/bin/kgs
test-real: build ## the tests on real processes: kill -9, full disks, upgrades, a browser; reports what it skips
	@$(TEST) -count=1 -parallel 3 $(addprefix $(REAL),process install chaos clients shlink)
	@cd test/real/browser && TMPDIR="$${TMPDIR:-$(or $(MEMORY),/tmp)}" $(TEST) -count=1 -parallel 3 .
	@cd deploy/release && $(TEST) .

# The suites that need QEMU or root.
VERBOSE = go test -vet=off -count=1 -v -timeout 0
SPECIAL_vm      = KGS_VM=1 $(VERBOSE) ./test/real/vm -run 'TestVM/$(subst |,|TestVM/,$(value ONLY))'
SPECIAL_kube    = KGS_KUBE=1 $(VERBOSE) ./test/real/vm -run 'TestKube/$(subst |,|TestKube/,$(value ONLY))'
SPECIAL_arm64   = KGS_ARM64=1 $(VERBOSE) ./test/real/arm64
SPECIAL_address = KGS_ONE_ADDRESS=$(or $(MODE),test) $(VERBOSE) -parallel 1 ./test/real/clients -run 'TestP9_OneAddress/$(value ONLY)'

test-special: ## needs QEMU or root: SUITE=vm (packages and images), kube, arm64 or address (proxies); some steps: ONLY=REGEXP
	$(or $(SPECIAL_$(SUITE)),$(error SUITE=$(SUITE): want vm, kube, arm64 or address))

lint: ## gofmt, the imports of packages, go vet and staticcheck; on Linux, of test/bench too if its modules are on this machine
	@unformatted=$$(gofmt -l .); test -z "$$unformatted" || { echo "gofmt -w these: $$unformatted"; exit 1; }
	@! grep -rnF 'synctest.Test(' --include='*_test.go' cluster cmd fsm httpapi internal store test | grep -vF 'not check.Bubble' || { echo "use check.Bubble, which ends a stuck test"; exit 1; }
	@! grep -rnF 'runtime.NumCPU(' --include='*.go' cluster cmd fsm httpapi internal store test | grep -v '^internal/cores/' || { echo "ask internal/cores, which tests can set"; exit 1; }
	go run ./test/tools/layers
	go vet ./...
	go run $(STATICCHECK) ./...
	cd test/real/browser && go vet . && go run $(STATICCHECK) .
	cd deploy/release && go vet . && go run $(STATICCHECK) .
	@cd test/bench && if [ "$$(go env GOOS)" = linux ] && GOPROXY=off go list -deps -test ./... >/dev/null 2>&1; then \
		go vet ./... && go run $(STATICCHECK) ./...; \
	else echo "test/bench is skipped: it needs Linux, and its modules downloaded"; fi

lint-clients: SHOP := ../../docs/examples/shop/shop.py
lint-clients: httpapi/typescript/node_modules ## tsc and oxlint, ruff and mypy on the clients, and oxlint on the web UI; needs npm, ruff and mypy
	cd httpapi/typescript && npm run --silent lint
	httpapi/typescript/node_modules/.bin/oxlint --deny-warnings --import-plugin -D correctness -D import/no-cycle -D import/named httpapi/internal/ui/static
	cd httpapi/python && ruff check --no-cache . $(SHOP) && ruff format --no-cache --check . $(SHOP) && mypy --cache-dir /dev/null src $(SHOP)

httpapi/typescript/node_modules: httpapi/typescript/package-lock.json
	cd $(@D) && npm ci --ignore-scripts --no-audit --no-fund --prefer-offline

vulncheck: ## fails if kgs calls code with a known vulnerability; skipped without access to the database
	@if curl -fsS --max-time 10 -o /dev/null https://vuln.go.dev/index/db.json; then go run $(GOVULNCHECK) ./cmd/kgs; \
	else echo "SKIPPED govulncheck: its database cannot be reached"; fi

# The race detector makes tests ten times slower, so it only runs where something can race: in the packages that start
# goroutines, nodes or servers. The state machine starts none, so there it runs the test files that do.
STARTS         := ^\s*go [a-z]|\.Go\(|synctest|check\.Bubble|parttest|clitest|httptest\.New\w*Server
CONCURRENT      = $(sort $(dir $(shell grep -rlE '$(STARTS)' --include='*.go' ./cluster ./fsm ./store ./httpapi ./cmd ./internal)))
CONCURRENT_FSM  = $(shell grep -lE '$(STARTS)' fsm/*_test.go | xargs grep -ho '^func Test\w*' | cut -c6- | paste -sd'|' -)

# -short skips the long tests that have nothing to race with, or whose point is their size.
RACE = go test -vet=off -timeout 30m -race -short

race: export CGO_ENABLED = 1
race: export GORACE = atexit_sleep_ms=0
race: ## the tests of the packages with goroutines, under the race detector; needs a C compiler
	@$(RACE) $(filter-out ./fsm/,$(CONCURRENT))
	@$(RACE) -run '^($(CONCURRENT_FSM))$$' ./fsm

##@ Measure

# abspath would split a name at its spaces.
URLS_PATH = $(if $(filter-out /%,$(firstword $(URLS))),$(CURDIR)/)$(URLS)

SETTINGS = KGS_BENCH=1 KGS_BENCH_ROUNDS='$(ROUNDS)' KGS_BENCH_SECONDS='$(SECONDS)' KGS_BENCH_LINKS='$(LINKS)' KGS_BENCH_FILL='$(FILL)' \
	KGS_BENCH_DAYS='$(DAYS)' KGS_BENCH_PROFILE='$(PROFILE)' KGS_BENCH_ONLY='$(value ONLY)' KGS_BENCH_URLS="$(URLS_PATH)"

# A module of its own: its rivals are no dependencies of the product.
BENCH = $(SETTINGS) go test -C test/bench -count=1 -v -timeout 0

BENCH_table    = $(BENCH) -run TestTable
BENCH_growth   = $(BENCH) -run TestGrowth
BENCH_aged     = $(BENCH) -run TestAged
BENCH_mailing  = $(BENCH) -run TestMailing
BENCH_records  = $(BENCH) -run TestRecords
BENCH_overload = $(BENCH) -run TestOverload
BENCH_storms   = $(SETTINGS) $(VERBOSE) ./test/real/clients -run TestP9_Storms

bench: ## kgs against etcd, Postgres, Redis and its limits; quick: ROUNDS=1 SECONDS=2 FILL=200000; some rows: ONLY=REGEXP; another file: URLS=FILE; others: SUITE=NAME, see test/bench/doc.go
	$(or $(BENCH_$(or $(SUITE),table)),$(error SUITE=$(SUITE): want growth, aged, mailing, records, overload or storms))

bench-large: ## joins, a failover, and restores into the same and a new cluster, with LINKS (50000000) links, which stay in bin/large; some steps: ONLY=REGEXP
	$(BENCH) -run '^TestLarge$$'

bench-against: ## this tree against the build of COMMIT (HEAD), in turns; fails if it is a fifth slower; some rows: ONLY=REGEXP
	KGS_BENCH_AGAINST='$(COMMIT)' $(BENCH) -run TestAgainst

##@ Search for faults

sim: ## the death of leaders in virtual time: SEEDS (18) runs of 90 virtual seconds
	KGS_SIM_SEEDS=$(SEEDS) go test -vet=off ./test/sim -run TestSim -count=1 -v -timeout 0

# One core needs the least CPU time for a seed. To use more, run several ranges of seeds.
swarm: SEEDS = 300
swarm: ## short histories with lasting faults, checked inside raft: SEEDS (300) from FROM (0) on
	KGS_SWARM_SEEDS=$(SEEDS) KGS_SWARM_FROM=$(FROM) go test -vet=off ./test/swarm -run TestSwarm -cpu 1 -count=1 -v -timeout 0

callers: SEEDS = 100
callers: ## random legal requests to a healthy cluster, judged by their answers: SEEDS (100) from FROM (0) on
	KGS_CALLERS_SEEDS=$(SEEDS) KGS_CALLERS_FROM=$(FROM) go test -vet=off ./test/sim/callers -cpu 1 -count=1 -v -timeout 0

# The suites of clusters in one process, and the files with property tests.
SUITES     = $(filter-out ./test/sim/ ./test/sim/callers/ ./test/swarm/,$(sort $(dir $(shell grep -rlF check.Bubble --include='*_test.go' ./test))))
PROPERTIES = $(shell grep -rlF rapid.Check --include='*_test.go' .)

# The part stalls keeps its priority, or else a stall could last any time.
soak: ## new seeds and repeated tests for DURATION (60s), at low priority; failures go to bin/soak; some: ARGS="sim mistakes"; both suites on a stalling machine: ARGS=stalls
	@$(if $(STALLS),,nice) go run ./test/tools/soak -duration $(DURATION) -concurrent '$(CONCURRENT) $(SUITES)' -properties '$(PROPERTIES)' $(ARGS)

mutants: ## bugs planted one at a time, each to be seen by a test; some: ARGS="NAME..."; against a simulator: ARGS=-sim, -swarm or -callers
	go run ./test/tools/mutants $(ARGS)

chaos: ## faults at random on real processes, for DURATION (60s)
	KGS_CHAOS_DURATION=$(DURATION) go test -vet=off ./test/real/chaos -run TestChaos -count=1 -v -timeout 0

# Minimizing is kept short: with goroutines in the background the same input
# covers other code each time, and there is no end to it.
fuzz: ## all fuzz targets in turn, for FUZZTIME (30s) each
	@grep -rl '^func Fuzz' --include='*_test.go' . | xargs -n1 dirname | sort -u | while read -r package; do \
		for target in $$(go test -list '^Fuzz' $$package | grep '^Fuzz'); do \
			echo "== $$package $$target"; \
			go test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 10x $$package || exit 1; \
		done || exit 1; \
	done

##@ Generate

freeze: ## record a cluster and a backup of each release that lacks them; needs Linux
	KGS_UPDATE=1 go test -vet=off -count=1 -v -timeout 0 ./test/real/process -run TestFreezeReleases

reference: ## generates docs/reference from the program; make test fails if it is out of date
	KGS_UPDATE=1 go test -vet=off -count=1 -run '^TestReferenceOf' ./cmd/kgs ./cmd/kgs/internal/node/serve ./httpapi ./httpapi/internal/shortener/visits

screenshots: ## the pictures in docs/images, with invented data; needs Chromium
	cd test/real/browser && KGS_SCREENSHOTS="$(CURDIR)/docs/images" go test -vet=off -count=1 -run '^TestScreenshots$$' .

proto: ## generates the code of the .proto files
	go run $(BUF) generate --template .buf.gen.yaml

##@ Build

build: ## the binary, static: bin/kgs
	go build -ldflags '-s -w -X main.version=$(VERSION)' -o bin/kgs ./cmd/kgs

# A module of its own. It runs on this machine, whatever GOARCH says.
RELEASE_TOOL := GOOS= GOARCH= go run -C deploy/release .

# bin/packages/kgs_*.deb must name one file. A folder that PACKAGES names may be an archive, so it keeps its files.
package: ## a .deb, an .rpm and a tarball in bin/packages; for other machines: GOARCH=arm64
	@$(if $(filter file,$(origin PACKAGES)),rm -f bin/packages/kgs[-_][0-9]*)
	@$(RELEASE_TOOL) packages "$$(mkdir -p "$(PACKAGES)" && cd "$(PACKAGES)" && pwd)" '$(VERSION)' linux/$$(go env GOARCH)

release: httpapi/typescript/node_modules ## all files of a release in bin/release; needs npm; fewer: PLATFORMS=linux/amd64
	@$(RELEASE_TOOL) all "$$(mkdir -p "$(RELEASE)" && cd "$(RELEASE)" && pwd)" '$(VERSION)' $(PLATFORMS)

clean: ## removes what was built
	rm -rf bin
