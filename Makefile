# Run "make help" to list the targets.

SHELL := /bin/bash
.DEFAULT_GOAL := help
MAKEFLAGS += --no-print-directory

# The parts of "make test-all".
SUITES = test-unit test-processes test-clients test-simulation

# Time limit for the tests of one package. On two slow, busy cores the simulation takes 20 minutes.
TEST_TIMEOUT ?= 40m
# The scanners and their database are pinned so that a commit's result does not change
# over time. Use VULNDB=latest to see new advisories. internal/tools/gosec/go.mod pins gosec.
GOVULNCHECK ?= v1.11.0
VULNDB ?= v0.0.0-20261105234957-e22db6528018
# How long each fuzz target runs: a duration or an iteration count (1000x).
FUZZ_TIME ?= 10s
PLATFORMS ?= linux/amd64 linux/arm64 darwin/arm64
# Seed of the property tests; 0 picks a random one.
export RAPID_SEED ?= 1
# Seeds of the fault tests and the random ACL rules. Other targets take them from the clock.
test $(SUITES) race race-nodes race-all: export COORDD_SEED ?= 1
test $(SUITES) race race-nodes race-all: export COORDD_ACL_SEED ?= 1

# The Redis version that replies are compared with, and where "make redis" installs it.
REDIS_VERSION = 7.4
CACHE_DIR = $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/coordd
REDIS_DIR = $(CACHE_DIR)/redis-$(REDIS_VERSION)

# Tools, nested modules and the builds that tests start all use one toolchain and one
# set of flags, so that they share the build cache.
export PATH := $(REDIS_DIR)/bin:$(shell go env GOROOT)/bin:$(PATH):$(CACHE_DIR)/deploy-tools/bin:$(CACHE_DIR)/nginx/sbin:$(CACHE_DIR)/nginx/bin:/usr/sbin
# The published benchmarks compare with Redis 7.2, and with the etcd that "make etcd" builds.
bench bench-%: export PATH := $(CACHE_DIR)/redis-7.2/bin:$(CACHE_DIR)/etcd/bin:$(PATH)
USER_GOFLAGS := $(shell go env GOFLAGS)
export GOFLAGS := $(filter-out -trimpath,$(USER_GOFLAGS)) -trimpath
# Checks and tests spend most of their time compiling. They do without the server's profile and
# debug information, and the compiler collects less garbage. Inlining go-redis would double the
# cost of that library, and of each package that imports it.
QUICK_BUILD = -pgo=off -gcflags=all=-dwarf=false '-gcflags=github.com/redis/...=-dwarf=false -l' $(LESS_GC)
LESS_GC = '-toolexec=env GOGC=off GOMEMLIMIT=1GiB $(COMPILER_ENV)'
check lint platforms docs $(SUITES) race race-nodes race-all simulate vuln vuln-binary fuzz-short can-mount: export GOFLAGS += $(QUICK_BUILD)

# Nested modules keep test and benchmark dependencies out of the server's go.mod.
MODULES = . bench/etcd bench/workers internal/tools/apidiff integration/clients/go internal/tools/gosec

# Packages that start server processes. They run uncached because go test cannot see that
# the server's source has changed.
PROCESS_PACKAGES = $$($(LIST_TESTED) | grep -E '$(STARTS_PROCESSES)')
UNIT_PACKAGES = $$($(LIST_TESTED) | grep -Ev '$(STARTS_PROCESSES)')
STARTS_PROCESSES = ^coordd/(integration|internal/testing/testrig|examples|client)
LIST_TESTED = go list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./...
# Listed first so that they start first, and no core is idle while they finish.
LONGEST_PACKAGES = ./raftfsm ./server
SIMULATION = coordd/integration/simulation
CLIENTS = coordd/integration/clients

WEB = server/internal/dashboard/web

# For builds that take much longer to compile than to run.
UNOPTIMIZED = '-gcflags=coordd/...=-N -l -dwarf=false'

# Parallel tests mostly wait, so four fit on two cores. "make check" runs vet.
GO_TEST = go test -vet=off -parallel 4 -timeout $(TEST_TIMEOUT) $(TEST_FLAGS)
# To cache a result, go test resolves every path that the tests opened. For the simulated
# clusters of raftfsm, that takes minutes.
test $(SUITES) race race-nodes race-all: GO_TEST += -count=1

# These write the pages in bench/, like "make bench".
PUBLISHED = $(addprefix bench-,failover roundtrips slow watch workers libraries crossgroup scaleout idle survey size cache backup)
BENCHMARKS = $(PUBLISHED) bench-isolation bench-complexity
INSTALLERS = redis redis-conda etcd deploy-tools container-tools kubernetes monitoring-tools dns-tools python-redis python-tools nginx qemu

.PHONY: help build run cluster check lint lint-web lint-python platforms docs test test-all $(SUITES) test-bench-etcd test-newest-go-redis test-release can-mount race race-nodes race-all fuzz fuzz-short vuln vuln-deps vuln-binary differ simulate torture soak
.PHONY: bench bench-all bench-quick bench-micro pgo test-deps dist $(BENCHMARKS) $(INSTALLERS) arm64-transcripts

### help        list the targets
help:
	@sed -n 's/^### /make /p' $(firstword $(MAKEFILE_LIST))

### build       build the server as ./coordd
build:
	@go build -o coordd ./cmd/coordd

### dist        build archives and .deb packages into dist/ (PLATFORMS=linux/amd64 for one); needs goreleaser or micromamba
dist: deploy-tools
	@command -v goreleaser >/dev/null || { echo 'make dist needs goreleaser 2.11 or later, or micromamba to install it' >&2; exit 1; }
	@VERSION=$$(sed -n 's/^const Version = "\(.*\)"/\1/p' server/internal/node/options.go) PLATFORMS='$(PLATFORMS)' \
	  goreleaser release --snapshot --clean

### run         run one node on 127.0.0.1:6379, with data in ./coordd-data
run:
	@go run ./cmd/coordd

### cluster     run three nodes on 127.0.0.1:7001-7003 until Ctrl-C
cluster:
	@go run ./cmd/coordd local

### check       run gofmt, vet, staticcheck and the source rules; do this before a commit
check: lint
	@$(GO_TEST) ./integration/rules

# The part of "make check" that "make test-processes" does not repeat.
lint:
	@unformatted=$$(gofmt -l . | grep -v /node_modules/); if [ -n "$$unformatted" ]; then echo "gofmt would change:"; echo "$$unformatted"; exit 1; fi
	@go tool staticcheck -version
	@staticcheck=$$(go tool -n staticcheck); passed=true; for module in $(MODULES); do \
	  (cd $$module && go vet ./... && "$$staticcheck" ./...) || { echo "check failed in module $$module"; passed=false; }; \
	done; $$passed

### lint-web    type-check and lint the JavaScript; needs Node.js
lint-web: $(WEB)/node_modules/.package-lock.json client/node/node_modules/.package-lock.json
	@cd client/node && npm run --silent lint
	@cd $(WEB) && npm run --silent lint
	@cd bench && ../$(WEB)/node_modules/.bin/eslint --config ../$(WEB)/eslint.config.js bullmq.mjs workers/worker.mjs libraries/bullmq_jobs.mjs

### lint-python lint and type-check the Python package; needs micromamba
lint-python: export PATH := $(CACHE_DIR)/python/bin:$(PATH)
lint-python: FILES = --no-cache --quiet --config pyproject.toml . ../../bench/python ../../bench/libraries ../../integration/upgrade/testdata $(patsubst %,../../integration/clients/python/%.py,cluster_commands driver frameworks guides holder jobs service small_service steps test_guide webapp worker)
lint-python: python-tools
	@cd client/python && ruff check $(FILES) && ruff format --diff $(FILES) && mypy --cache-dir /dev/null

### platforms   build and vet for linux/amd64, linux/arm64 and darwin/arm64
platforms:
	@set -e; for platform in $(PLATFORMS); do \
	  echo $$platform; \
	  export GOOS=$${platform%/*} GOARCH=$${platform#*/}; \
	  flags=($(UNOPTIMIZED)); [ $$platform != $$(go env GOHOSTOS)/$$(go env GOHOSTARCH) ] || flags=(); \
	  go build "$${flags[@]}" -o /dev/null ./cmd/coordd; \
	  go vet "$${flags[@]}" ./...; \
	done

### docs        generate the compatibility and settings pages in docs/reference, the README's figures and the machine's local commands
docs:
	@go test -count=1 -run '^Test(CompatibilityPage|CountersPage|LocalCommands|NoCommandIsForgotten)$$' ./server/internal/node -update
	@go test -count=1 -run '^TestReferencePage$$' ./server/internal/settings -update
	@go test -count=1 -run '^TestReadmeFigures$$' ./server/internal/doctest -update

### test        run quick tests of every package, and a failover of three real nodes; needs only Go
# Compiling is most of the work. After "go install" it therefore uses the packages which that has
# compiled, unless another target has filled the build cache too.
INSTALL_GOFLAGS = $(USER_GOFLAGS) '-pgo=$(CURDIR)/cmd/coordd/default.pgo' \"-toolexec='$(CURDIR)/internal/tools/quick-build.sh'\"
CHECK_GOFLAGS = $(USER_GOFLAGS) -trimpath $(QUICK_BUILD)
if-cached = $(if $(filter false,$(shell GOFLAGS="$(1)" go list -f '{{.Stale}}' github.com/redis/go-redis/v9)),$(1))
TEST_GOFLAGS = $(or $(call if-cached,$(CHECK_GOFLAGS)),$(call if-cached,$(INSTALL_GOFLAGS)),$(CHECK_GOFLAGS))
# The benchmarks, the sample programs, the long suites and their tools are left to "make test-all".
QUICK_PACKAGES = $$($(LIST_TESTED) | grep -Ev '^coordd/(bench|examples|integration/|internal/testing/testrig)')
# The server is linked once, before the tests that start it; go test reports a failure to build it.
# Tests often wait, so more packages run at once than there are cores. They make much garbage and keep little.
test:
	@export GOFLAGS="$(TEST_GOFLAGS)"; . internal/tools/steps.sh; \
	go run -exec true ./cmd/coordd 2>/dev/null; \
	GOGC=400 step quick-tests $(GO_TEST) -short -p $$(($$(getconf _NPROCESSORS_ONLN) + 2)) $(QUICK_PACKAGES); \
	finish

### test-all    run the next four targets; they install Redis and client libraries, and disk faults need root
# One runs at a time: on a few cores, clients that share them with everything else miss their deadlines.
test-all:
	@$(MAKE) -j 1 -k $(SUITES)

### test-unit   run the tests of all packages that start no server process
# They make much garbage and keep little.
test-unit: test-deps
	@echo "comparing with $$(redis-server --version | cut -d ' ' -f 1-3)"
	@GOGC=400 $(GO_TEST) $(LONGEST_PACKAGES) $(UNIT_PACKAGES)

### test-processes test real nodes, upgrades, the Go client, the manual and the source rules
test-processes: test-deps
	@$(GO_TEST) -p 1 $$(echo "$(PROCESS_PACKAGES)" | grep -vx -e $(SIMULATION) -e $(CLIENTS))

### test-clients test the Python and Node packages, and the client libraries of others
test-clients: test-deps
	@$(GO_TEST) $(CLIENTS)

### test-simulation test whole clusters in simulated time
test-simulation:
	@$(GO_TEST) $(SIMULATION)

# This and the next target compile for minutes and test for seconds, so they are steps of "make test-release".
test-bench-etcd:
	@cd bench/etcd && $(GO_TEST) ./...

# go.mod has the oldest go-redis that works, so that programs need not upgrade. integration/clients/go has the newest.
test-newest-go-redis:
	@dir=$$(mktemp -d) && trap 'rm -r "$$dir"' EXIT && cp go.mod go.sum "$$dir" && \
	go get -modfile "$$dir/go.mod" $$(go -C integration/clients/go list -m -f '{{.Path}}@{{.Version}}' github.com/redis/go-redis/v9) && \
	$(GO_TEST) -count=1 -modfile "$$dir/go.mod" -run '^Test(EveryWayToSend|AWriteThatOutlasts|RawReplies|Standby)' ./client

# Fails if the disk fault tests cannot run here.
can-mount:
	@$(GO_TEST) -count=1 -run '^TestMountsArePossible$$' ./integration/internal/faultfs

### race        run the request path and the store under the race detector
# The timers of a synctest bubble share one race detector context, and the detector crashes when two threads
# fire timers at once (golang/go#78156). It needs no parallelism to find races, so each test binary gets one CPU.
# An instrumented cluster needs much CPU time even when idle. Four at once can lose their quorums.
RACE_TEST = $(GO_TEST) -race -cpu 1 -parallel 2
# The slow tests of the second group take many inputs through code that its quick tests cover too.
race:
	@status=0; \
	$(RACE_TEST) ./resp ./internal/submit ./raftfsm/internal/proposal ./raftfsm/internal/readindex || status=1; \
	$(RACE_TEST) -short ./store ./commands/state/block ./frontend/block ./frontend/crossgroup ./frontend/session && exit $$status

### race-nodes  run in-process clusters and the Go client under the race detector
race-nodes:
	@$(RACE_TEST) ./server ./server/servertest ./server/internal/dns ./frontend/pubsub ./raftfsm/internal/storage ./raftfsm/internal/transport
	@COORDD_RACE=1 GORACE=halt_on_error=1 $(RACE_TEST) ./client/...

### race-all    both, with simulated clusters and the quick tests of every concurrent package
# These packages start no goroutines, or only drive other processes.
race-all: SEQUENTIAL = ^coordd/(bench|commands/internal/(datatype|coordination|handler)|frontend/move|commands/script/codec|internal/rdb|store/|ring)
race-all: race race-nodes
	@$(RACE_TEST) ./raftfsm
	@$(RACE_TEST) -short $$(grep -Ev '$(SEQUENTIAL)' <<<"$(UNIT_PACKAGES)")
	@GORACE=halt_on_error=1 COORDD_HISTORY='nodes=3 groups=3 episodes=2' $(RACE_TEST) -short -run '^Test(Histories|CachesFollow|PushesWithout)' $(SIMULATION)

### test-release run everything with COORDD_RELEASE=1, before a release, and list what was skipped; needs root for containers
test-release: export PATH := $(PATH):$(CACHE_DIR)/kubernetes/bin
test-release:
	@COORDD_RELEASE= internal/tools/release.sh

arm64-transcripts: TRANSCRIPT_PACKAGES = $$(grep -rl --include='*_test.go' '^func TestTranscriptsInProcess' ./commands ./frontend | xargs dirname)
arm64-transcripts: qemu
	@GOOS=linux GOARCH=arm64 CGO_ENABLED=0 $(GO_TEST) -count=1 -exec qemu-aarch64 -run '^TestTranscripts(InProcess|OnColdKeys)$$' $(TRANSCRIPT_PACKAGES)

### fuzz        run every fuzz target (FUZZ_TIME=10s each)
fuzz:
	@$(MAKE) $$(grep -r --include='*_test.go' -o '^func Fuzz[A-Za-z]*' . | sort | sed 's|^\.|fuzz|; s|[^/]*:func ||')

# fuzz/PACKAGE/FuzzName runs one fuzz target.
fuzz/%:
	@echo "./$(*D) $(*F)"
	@go test -vet=off ./$(*D) -run '^$$' $(FUZZ_FLAGS) -test.fuzz '^$(*F)$$' -test.fuzztime $(FUZZ_TIME) -test.fuzzminimizetime 100x </dev/null

### fuzz-short  run every fuzz target for 1,000 iterations
# Most of such a run is linking and startup, which use one core, so two targets run at once.
# "go test -fuzz" would compile every dependency again to measure its coverage. Here only coordd
# is instrumented, and -args hides the fuzzing flags from the go command. "go list" compiles
# first, or both targets would compile the same packages.
fuzz-short: INSTRUMENTED = '-gcflags=coordd/...=-d=libfuzzer -N -l -dwarf=false' '-gcflags=coordd/store/...=-d=libfuzzer -dwarf=false'
fuzz-short:
	@go list -export -test $(INSTRUMENTED) $$(grep -rl --include='*_test.go' '^func Fuzz' . | xargs dirname) >/dev/null
	@corpus=$$(mktemp -d) && trap 'rm -rf "$$corpus"' EXIT && \
	  GOGC=400 $(MAKE) -j 2 fuzz FUZZ_TIME=1000x FUZZ_FLAGS="$(INSTRUMENTED) -v -args -test.fuzzcachedir '$$corpus/\$$(*D)'"

# Releases are built with this toolchain, so its standard library is the one to scan.
TOOLCHAIN = $$(awk '$$1 == "toolchain" { print $$2 }' go.mod)
VULNDB_DIR = $$(go mod download -json golang.org/x/vulndb@$(VULNDB) | sed -n 's/.*"Dir": "\(.*\)".*/\1/p')
VULNCHECK = golang.org/x/vuln/cmd/govulncheck@$(GOVULNCHECK) -db "file://$(VULNDB_DIR)/data/osv"

# Fails if govulncheck's database or that toolchain cannot be downloaded.
vuln-deps:
	@go mod download golang.org/x/vulndb@$(VULNDB)
	@GOTOOLCHAIN=$(TOOLCHAIN) go version >/dev/null

### vuln-binary scan the server's binary with govulncheck
# Without inlining, the binary has a symbol for every function that it calls, and compiles faster.
vuln-binary: vuln-deps
	@dir=$$(mktemp -d) && trap 'rm -r "$$dir"' EXIT && \
	GOTOOLCHAIN=$(TOOLCHAIN) go build -gcflags='all=-N -l -dwarf=false' -o "$$dir/coordd" ./cmd/coordd && \
	go run $(VULNCHECK) -mode binary "$$dir/coordd"

### vuln        scan dependencies with govulncheck and the source with gosec
# Excluded gosec rules, which flag intended behaviour or are too noisy: names containing
# "secret" (101), unsafe (103), unchecked Close (104), integer conversions (115), goroutines
# that outlive a call (118), operator-supplied paths (204, 304, 702), SHA-1 where Redis uses
# it (401, 505), non-cryptographic randomness (404), slice bounds (602).
vuln: EXCLUDED = G101,G103,G104,G115,G118,G204,G304,G401,G404,G505,G602,G702
vuln: TEST_CODE = ^coordd/(bench|integration|internal/testing|examples|commands/transcript|raftfsm/internal/crashpoint)
vuln: vuln-deps
	@go run -exec "env GOTOOLCHAIN=$(TOOLCHAIN)" $(VULNCHECK) ./cmd/... ./server/... ./client/...
	@go run -C internal/tools/gosec . "$(CURDIR)" $(EXCLUDED) $$(go list ./... | grep -Ev '$(TEST_CODE)')

### differ      compare coordd with Redis on 100,000 new random command sequences
differ: export COORDD_DIFFER_SEED ?= $(shell date +%s%N)
differ: export COORDD_DIFFER_SEQUENCES ?= 100000
differ: redis
	@go test -count=1 -v -timeout 60m -run '^TestSameAsRedis(AcrossConnections)?$$' ./integration

### simulate    run random histories of whole clusters in simulated time (MINUTES=10; HISTORY='seed=7 groups=6')
simulate: export COORDD_SIMULATE_MINUTES = $(or $(MINUTES),10)
simulate: export COORDD_HISTORY = $(HISTORY)
simulate:
	@go test -vet=off -count=1 -v -timeout 0 -run '^TestHistories$$' ./integration/simulation

### torture     run a cluster under random faults (TORTURE="--seed 7 --minutes 10")
torture: TORTURE ?= --minutes 10
torture:
	@go run ./integration/torture $(TORTURE)

### soak        run the long torture, overload and leak tests (COORDD_SOAK_MINUTES=30 each)
soak: export COORDD_SOAK_MINUTES ?= 30
soak: export COORDD_OVERLOAD_SECONDS ?= 60
soak:
	@$(MAKE) torture TORTURE="--minutes $$COORDD_SOAK_MINUTES"
	@go test -count=1 -v -timeout $$((COORDD_OVERLOAD_SECONDS + 600))s -run '^TestOverload$$' ./integration
	@go run ./integration/soak --minutes $$COORDD_SOAK_MINUTES

# Without micromamba there is no Redis 8, and the benchmark leaves it out.
REDIS8_FLAG = $(shell server='$(CACHE_DIR)/redis-8.8/bin/redis-server'; [ ! -x "$$server" ] || echo "-redis8 '$$server'")

# Every target below but bench-micro passes BENCH to the runner. BENCH=-short checks that it works.

### bench-all   measure all figures in bench/ and the README again (about 75 minutes; needs root, nodejs, ruby-sidekiq and python3-rq)
bench-all:
	@$(MAKE) -j 1 -k bench $(PUBLISHED) docs

### bench       benchmark against Redis, etcd and uhaha; updates bench/RESULTS.md (about 14 minutes; needs Node.js; BENCH="-run script")
bench: redis etcd integration/clients/node/node_modules/.package-lock.json
	@go run ./bench compare $(REDIS8_FLAG) $(BENCH)

### bench-quick print the first table of the main benchmark from one round (about 2 minutes)
bench-quick: redis integration/clients/node/node_modules/.package-lock.json
	@go run ./bench compare -quick $(BENCH)

### bench-failover time the loss of a leader, beside etcd and Redis Sentinel
### bench-roundtrips measure latency in round trips between nodes, beside etcd
### bench-slow  measure with 2 ms fsync and 1 ms between nodes, beside etcd
### bench-watch measure leases and CHANGES beside etcd
### bench-workers measure the packages' queue workers beside BullMQ and asynq (needs Node.js)
### bench-libraries measure unchanged BullMQ, Sidekiq and RQ beside Redis (needs nodejs, ruby-sidekiq and python3-rq)
### bench-crossgroup measure commands across groups, beside one group and Redis
### bench-scaleout compare nine nodes with three under CPU quotas, beside Redis Cluster (needs root)
### bench-idle  measure idle CPU time and wake-ups, beside etcd and Redis
### bench-survey compare the CPU time of every family of commands with Redis
### bench-size  measure memory, disk traffic and latency with millions of keys, beside Redis and Valkey
### bench-cache measure the hit rates of the eviction policies, beside Redis
### bench-backup time backup and restore beside Redis's save and load
### bench-isolation check that one client's mistakes do not harm a lock holder; only prints (about 13 minutes)
### bench-complexity check that commands grow as their documented complexity says; only prints
$(BENCHMARKS): bench-%: redis
	@go run ./bench $* $(SUITE_FLAGS) $(BENCH)
$(addprefix bench-,workers libraries crossgroup scaleout survey size cache backup complexity): SUITE_FLAGS = -redis "$(CACHE_DIR)/redis-8.8/bin/redis-server"
bench-size: SUITE_FLAGS += -valkey "$(CACHE_DIR)/valkey-9/bin/valkey-server"
$(addprefix bench-,failover roundtrips slow watch idle): etcd
bench-libraries: integration/clients/node/node_modules/.package-lock.json
bench-workers: export PATH := $(CACHE_DIR)/python/bin:$(PATH)
bench-workers: python-tools integration/clients/node/node_modules/.package-lock.json client/node/dist/index.js
client/node/dist/index.js: client/node/node_modules/.package-lock.json $(wildcard client/node/src/*.ts client/node/src/*/*.ts)
	@cd client/node && npm run --silent build

### pgo         refresh cmd/coordd/default.pgo, the CPU profile by which Go optimizes the server (about 2 minutes)
pgo: redis integration/clients/node/node_modules/.package-lock.json
	@go run ./bench pgo -dir /var/tmp $(BENCH)

### bench-micro run the Go microbenchmarks (MICRO=pattern)
bench-micro: MICRO ?= ^Benchmark(Guard|Server|Append|Admit|Set|Get|EncodeCommand|Entry|Apply|View|Pick|LookUp|Strings|Snapshot)
bench-micro:
	@go test -p 1 -run '^$$' -bench '$(MICRO)' -benchmem ./resp ./commands/... ./frontend/... ./raftfsm/... ./ring ./store

test-deps: redis deploy-tools monitoring-tools dns-tools python-redis python-tools nginx $(addsuffix /node_modules/.package-lock.json,client/node integration/clients/node $(WEB))

# A failure is left for the tests that need these modules to report.
%/node_modules/.package-lock.json: %/package.json %/package-lock.json
	-@cd $(<D) && npm ci --ignore-scripts --no-audit --no-fund

### redis       install Redis and Valkey for the comparison tests and benchmarks
redis: redis-conda
$(INSTALLERS):
	@CACHE_DIR='$(CACHE_DIR)' REDIS_VERSION=$(REDIS_VERSION) internal/tools/install.sh $@
