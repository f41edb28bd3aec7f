# Run "make help" to list the targets.

SHELL := /bin/bash
.DEFAULT_GOAL := help
MAKEFLAGS += --no-print-directory

# Time limit for the tests of one package. On two slow, busy cores ./integration takes 20 minutes.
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
test test-all race: export COORDD_SEED ?= 1
test test-all race: export COORDD_ACL_SEED ?= 1

# The Redis version that replies are compared with, and where "make redis" installs it.
REDIS_VERSION = 7.4
CACHE_DIR = $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/coordd
REDIS_DIR = $(CACHE_DIR)/redis-$(REDIS_VERSION)

# Tools, nested modules and the builds that tests start all use one toolchain and one
# set of flags, so that they share the build cache.
export PATH := $(REDIS_DIR)/bin:$(shell go env GOROOT)/bin:$(PATH):$(CACHE_DIR)/deploy-tools/bin:$(CACHE_DIR)/nginx/sbin:$(CACHE_DIR)/nginx/bin:/usr/sbin
# The published benchmarks compare with Redis 7.2.
bench bench-%: export PATH := $(CACHE_DIR)/redis-7.2/bin:$(PATH)
export GOFLAGS := $(filter-out -trimpath,$(shell go env GOFLAGS)) -trimpath
# Checks and tests spend most of their time compiling. They do without the server's profile and
# debug information, and the compiler collects less garbage. Inlining go-redis would double the
# cost of that library, and of each package that imports it.
QUICK_BUILD = -pgo=off -gcflags=all=-dwarf=false '-gcflags=github.com/redis/...=-dwarf=false -l' '-toolexec=env GOGC=off GOMEMLIMIT=1GiB $(COMPILER_ENV)'
check lint platforms docs test test-all race simulate vuln fuzz-short can-mount: export GOFLAGS += $(QUICK_BUILD)

# Nested modules keep test and benchmark dependencies out of the server's go.mod.
MODULES = . bench/etcd bench/miniredis internal/tools/apidiff integration/clients/go internal/tools/gosec

# Packages that start server processes. They run uncached because go test cannot see that
# the server's source has changed.
PROCESS_PACKAGES = $$($(LIST_TESTED) | grep -E '$(STARTS_PROCESSES)')
UNIT_PACKAGES = $$($(LIST_TESTED) | grep -Ev '$(STARTS_PROCESSES)')
STARTS_PROCESSES = ^coordd/(integration|internal/testrig|examples|client)
LIST_TESTED = go list -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' ./...
# The benchmarks, the sample programs and the test tools are left to "make test-all".
test: LIST_TESTED += | awk '!/^coordd\/(bench|examples|integration\/|internal\/testrig)/ || /simulation$$/'
# Listed first so that they start first, and no core is idle while they finish.
LONGEST_PACKAGES = ./raftfsm ./server

WEB = server/internal/dashboard/web

# For builds that take much longer to compile than to run.
UNOPTIMIZED = '-gcflags=coordd/...=-N -l -dwarf=false'

# Parallel tests mostly wait, so four fit on two cores. "make check" runs vet.
GO_TEST = go test -vet=off -parallel 4 -timeout $(TEST_TIMEOUT) $(TEST_FLAGS)
# To cache a result, go test resolves every path that the tests opened. For the simulated
# clusters of raftfsm, that takes minutes.
test-all race: GO_TEST += -count=1

# $(call run-tests,FLAGS) tests both sets of packages at once: one mostly computes while
# the other mostly waits. It first puts the server into Go's build cache, where the tests
# find it; otherwise both sets would compile the same packages at the same time.
run-tests = go run -exec true ./cmd/coordd || exit; \
	$(GO_TEST) $(1) $(LONGEST_PACKAGES) $(UNIT_PACKAGES) & unit=$$!; \
	$(GO_TEST) $(1) -p 2 -count=1 $(PROCESS_PACKAGES); process=$$?; \
	wait $$unit && exit $$process

.PHONY: help build run cluster check lint lint-web lint-python platforms docs test test-all test-release can-mount race race-all fuzz fuzz-short vuln differ simulate torture soak
.PHONY: bench bench-quick bench-scale bench-slow bench-failover bench-idle bench-latency bench-scaleout bench-isolation bench-costs bench-backup bench-reshard bench-watch bench-once bench-renewal bench-crossgroup bench-schedule bench-throttle bench-reads bench-dns bench-miniredis bench-python bench-micro pgo test-deps redis redis-conda etcd dist deploy-tools container-tools kubernetes monitoring-tools dns-tools python-redis python-tools nginx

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
	@$(GO_TEST) -run '^Test(Imports|Tidy|Forbidden)' ./integration

# The part of "make check" that "make test-all" does not repeat.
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
	@cd bench && ../$(WEB)/node_modules/.bin/eslint --config ../$(WEB)/eslint.config.js bullmq.mjs

### lint-python lint and type-check the Python package; needs micromamba
lint-python: export PATH := $(CACHE_DIR)/python/bin:$(PATH)
lint-python: FILES = --no-cache --quiet --config pyproject.toml . ../../bench/python ../../integration/upgrade/testdata $(patsubst %,../../integration/clients/python/%.py,cluster_commands driver frameworks guides holder jobs test_guide webapp)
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

### docs        generate the compatibility and settings pages in docs/reference, and the README's figures
docs:
	@go test -count=1 -run '^Test(CompatibilityPage|CountersPage|NoCommandIsForgotten)$$' ./server/internal/node -update
	@go test -count=1 -run '^TestReferencePage$$' ./server/internal/settings -update
	@go test -count=1 -run '^TestReadmeFigures$$' ./server/internal/doctest -update

### test        run the quick tests (go test -short); needs only Go
test:
	@redis-server --version 2>/dev/null | grep -q '^Redis server v=7\.' || \
	  echo 'Redis 7 not found: skipping the comparisons with it ("make redis" installs it)'
	@$(call run-tests,-short)

### test-all    run every test; installs Redis and client libraries, and needs root for disk faults
test-all: test-deps
	@echo "comparing with $$(redis-server --version | cut -d ' ' -f 1-3)"
	@$(call run-tests)
	@cd bench/etcd && $(GO_TEST) ./...

# Fails if the disk fault tests cannot run here.
can-mount:
	@$(GO_TEST) -count=1 -run '^TestMountsArePossible$$' ./integration/internal/faultfs

### race        run in-process and simulated clusters, the request path and the Go client under the race detector
RACE_PACKAGES = ./server ./server/servertest ./server/internal/dns ./resp $(addprefix ./commands/,block crossgroup pubsub session) \
	$(addprefix ./raftfsm/internal/,proposal readindex storage transport)
# These take many inputs through code that shorter tests cover too.
RACE_SKIP = .*AtEveryStep|.*CrashPoints.*|.*AgreeWithOneGroup|RandomKeyOverGroups|TranscriptsWithoutReplica|CoordinationReserve|$(RACE_SKIP_MOVES)
RACE_SKIP_MOVES = Recover.*|Discovery.*|.*During(A?Move|AReshard)|.*(Across|Survives|Replica)Moves|NothingDependsOnAnIdleGroup|Groups?(Serve)?Without.*|ScheduledItemsArePushedOnce
# An instrumented cluster needs much CPU time even when idle. Four at once can lose their quorums.
race:
	@$(GO_TEST) -parallel 2 -short -race -skip '^Test($(RACE_SKIP))$$' $(RACE_PACKAGES)
	@COORDD_RACE=1 GORACE=halt_on_error=1 $(GO_TEST) -short -race -count=1 ./client/...
	@GORACE=halt_on_error=1 COORDD_HISTORY='nodes=3 groups=3 episodes=2' $(GO_TEST) -short -race -run '^Test(Histories|CachesFollow|PushesWithout)' ./integration/simulation

### race-all    the same, with the quick tests of every concurrent package
# These packages and tests start no goroutines, or only drive other processes.
race-all: SEQUENTIAL = ^coordd/(bench|commands/internal/(datatype|coordination|handler)|commands/move|commands/script/codec|internal/rdb|store/|ring)
race-all: RACE_SKIP = CommentDoesNotAuthenticate|SecretWithByteOrderMark|FreezeDoesNotHoldUpTheWriter|ChunksMayEndAnywhere
race-all: RACE_PACKAGES = $(LONGEST_PACKAGES) $$(grep -Ev '$(SEQUENTIAL)' <<<"$(UNIT_PACKAGES)")
race-all: race

### test-release run the slow checks before a release: race-all, fuzz-short, packages, containers (as root) and cross-compilation
test-release: export COORDD_RELEASE = 1
test-release: TEST_TIMEOUT = 2h
test-release: export PATH := $(PATH):$(CACHE_DIR)/kubernetes/bin
test-release: test-deps container-tools kubernetes platforms
	@$(GO_TEST) -count=1 -p 1 -timeout 30m -run '^Test(Packages|Containers|ChartInKubernetes|UnitUnderSystemd)$$' ./integration/deploy
	@$(GO_TEST) -count=1 ./integration/upgrade
	@$(GO_TEST) -count=1 -run '^Test(PowerLossWhileAFolderIsMade|ClusterSecretIsReplaced)$$' ./integration
	@COORDD_LIVENESS_SEEDS=200 $(GO_TEST) -run '^TestLiveness$$' ./raftfsm
	@COORDD_RELEASE= $(MAKE) race-all fuzz-short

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

### vuln        scan dependencies with govulncheck and the source with gosec
vuln: TOOLCHAIN = $$(awk '$$1 == "toolchain" { print $$2 }' go.mod)
vuln: LIST = $$(go mod download -json golang.org/x/vulndb@$(VULNDB) | sed -n 's/.*"Dir": "\(.*\)".*/\1/p')
# Excluded gosec rules, which flag intended behaviour or are too noisy: names containing
# "secret" (101), unsafe (103), unchecked Close (104), integer conversions (115), goroutines
# that outlive a call (118), operator-supplied paths (204, 304, 702), SHA-1 where Redis uses
# it (401, 505), non-cryptographic randomness (404), slice bounds (602).
vuln: EXCLUDED = G101,G103,G104,G115,G118,G204,G304,G401,G404,G505,G602,G702
vuln: TEST_CODE = ^coordd/(bench|integration|internal/testrig|examples|commands/transcript|raftfsm/internal/crashpoint|internal/redistest)
vuln:
	@go run -exec "env GOTOOLCHAIN=$(TOOLCHAIN)" golang.org/x/vuln/cmd/govulncheck@$(GOVULNCHECK) -db "file://$(LIST)/data/osv" ./cmd/... ./server/... ./client/...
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

# Every target below but bench-python and bench-micro passes BENCH to the runner. BENCH=-short checks that it works.

### bench       benchmark against Redis, etcd and uhaha; writes bench/RESULTS.md (about 20 minutes; needs Node.js; BENCH="-run script")
bench: redis etcd integration/clients/node/node_modules/.package-lock.json
	@go run ./bench compare $(REDIS8_FLAG) $(BENCH)

### bench-quick print the summary of the main benchmark from one round (about 2 minutes)
bench-quick: redis integration/clients/node/node_modules/.package-lock.json
	@go run ./bench compare -quick $(BENCH)

### bench-scale measure scaling; writes bench/SCALE-RESULTS.md (about 10 minutes; SCALE=clients,values,keys,groups,nodes,blocked)
bench-scale: redis
	@go run ./bench scale $(addprefix -run ,$(filter-out all,$(SCALE))) $(BENCH)

### bench-slow  measure with 2 ms fsync and 1 ms between nodes, beside etcd; writes bench/SLOW-RESULTS.md (about 2 minutes; BENCH=-quick)
bench-slow: etcd
	@go run ./bench slow $(BENCH)

### bench-failover time the loss of a leader, beside etcd; writes bench/FAILOVER.md (about 7 minutes; BENCH=-quick)
bench-failover: etcd
	@go run ./bench failover $(BENCH)

### bench-idle  measure idle CPU time and wake-ups, beside etcd and Redis; writes bench/IDLE.md (about 3 minutes; BENCH="-before BINARY")
bench-idle: redis etcd
	@go run ./bench idle $(BENCH)

### bench-latency time how soon an idle cluster wakes a waiting client; writes bench/LATENCY.md (about 4 minutes; BENCH="-before BINARY")
bench-latency:
	@go run ./bench latency $(BENCH)

### bench-scaleout compare nine nodes with three under CPU quotas, beside Redis Cluster; writes bench/SCALEOUT.md (about 5 minutes; needs root; BENCH="-before BINARY")
bench-scaleout: redis
	@go run ./bench scaleout $(BENCH)

### bench-isolation make one client's mistakes beside a lock holder, on coordd and Redis (about 13 minutes; ISOLATION="-run script")
bench-isolation: redis
	@go run ./bench isolation $(ISOLATION) $(BENCH)

### bench-costs print command complexity, memory per key and cache hit rates beside Redis 8.8
bench-costs: REDIS = $(CACHE_DIR)/redis-8.8/bin/redis-server
bench-costs: redis
	@go run ./bench complexity -redis "$(REDIS)" $(BENCH)
	@go run ./bench footprint -redis "$(REDIS)" $(BENCH)
	@go run ./bench cache -redis "$(REDIS)" $(BENCH)

### bench-backup time backup and restore beside Redis 8.8's save and load
bench-backup: redis
	@go run ./bench backup -redis "$(CACHE_DIR)/redis-8.8/bin/redis-server" $(BENCH)

### bench-reshard measure placement and resharding beside Redis Cluster (about 9 minutes; RESHARD="-run move,redis")
bench-reshard: redis
	@go run ./bench reshard $(RESHARD) $(BENCH)

### bench-watch measure leases and CHANGES beside etcd (about 7 minutes; WATCH="-run latency,events")
bench-watch: etcd
	@go run ./bench watch $(WATCH) $(BENCH)

### bench-once  measure the cost of ONCE beside a script on Redis (about 12 minutes; ONCE="-soak 0")
bench-once: redis
	@go run ./bench once $(ONCE) $(BENCH)

### bench-renewal measure lock renewals beside another build (about 2 minutes; RENEWAL="-before BINARY")
bench-renewal:
	@go run ./bench renewal $(RENEWAL) $(BENCH)

### bench-crossgroup measure commands across groups, beside one group and Redis (about 12 minutes; CROSSGROUP="-run multi" or "-before BINARY")
bench-crossgroup: redis integration/clients/node/node_modules/.package-lock.json
	@go run ./bench crossgroup $(CROSSGROUP) $(BENCH)

### bench-schedule measure SCHEDULE beside a polled sorted set on Redis (about 2 minutes; SCHEDULE="-run burst")
bench-schedule: redis
	@go run ./bench schedule $(SCHEDULE) $(BENCH)

### bench-throttle measure CL.THROTTLE beside a script on coordd and Redis (about 1 minute)
bench-throttle: redis
	@go run ./bench throttle $(THROTTLE) $(BENCH)

### bench-reads measure reads of whole collections beside Redis (about 3 minutes; READS="-run LRANGE")
bench-reads: redis
	@go run ./bench reads $(READS) $(BENCH)

### bench-dns   measure DNS answers beside GET and dnsmasq (about 1 minute; DNS="-rounds 9")
bench-dns: dns-tools
	@go run ./bench dns $(DNS) $(BENCH)

### bench-miniredis measure the test mode beside miniredis (about 2 minutes)
bench-miniredis:
	@go run ./bench miniredis $(BENCH)

### bench-python measure the Python client's CPU time beside redis-py (about 1 minute)
bench-python: python-redis python-tools build
	@for python in /usr/bin/python3 "$(CACHE_DIR)/python/bin/python"; do \
	  PYTHONPATH=client/python/src "$$python" -B bench/python/cpu.py ./coordd || exit; \
	done

### pgo         refresh cmd/coordd/default.pgo, the CPU profile by which Go optimizes the server (about 2 minutes)
pgo: redis integration/clients/node/node_modules/.package-lock.json
	@go run ./bench pgo -dir /var/tmp $(BENCH)

### bench-micro run the Go microbenchmarks (MICRO=pattern)
bench-micro: MICRO ?= ^Benchmark(Guard|Server|Append|Admit|Set|Get|EncodeCommand|Entry|Apply|View|Pick|LookUp|Strings|Snapshot)
bench-micro:
	@go test -p 1 -run '^$$' -bench '$(MICRO)' -benchmem ./resp ./commands/... ./raftfsm/... ./ring ./store

test-deps: redis deploy-tools monitoring-tools dns-tools python-redis python-tools nginx $(addsuffix /node_modules/.package-lock.json,client/node integration/clients/node $(WEB))

# A failure is left for the tests that need these modules to report.
%/node_modules/.package-lock.json: %/package.json
	-@cd $(<D) && npm install --no-save --ignore-scripts --no-audit --no-fund

# $(call conda-install,DIRECTORY,PROGRAM,PACKAGE) installs from conda-forge if micromamba is available.
conda-install = dir="$(CACHE_DIR)/$(1)"; \
	if command -v micromamba >/dev/null && [ ! -x "$$dir/bin/$(2)" ]; then \
	  echo "installing $(3) into $$dir"; \
	  rm -rf "$$dir"; \
	  micromamba create -y -q -p "$$dir" --override-channels -c conda-forge $(3) >/dev/null || \
	    { rm -rf "$$dir"; echo "$(3) could not be installed from conda-forge" >&2; }; \
	fi

deploy-tools:
	@$(call conda-install,deploy-tools,actionlint,actionlint=1.7 goreleaser=2.11 kubernetes-helm=4.2 docker-compose=5.1)

kubernetes:
	@$(call conda-install,kubernetes,kubelet,kubernetes-server=1.34 kubernetes-node=1.34 kubernetes-client=1.34 etcd=3.4 coredns=1.8)

nginx:
	@$(call conda-install,nginx,nginx,nginx=1.31 jq=1.8)

# A recent redis-py, the tools that check and build client/python, and frameworks to run on it.
# Debian has the oldest supported redis-py.
python-tools:
	@$(call conda-install,python,gunicorn,python=3.11 redis-py=7.4 pytest=9.1 ruff=0.16 mypy=2.3 griffe=2.0 flit-core=3.12 pip django=5.2 gevent=26.4 gunicorn=25.3 rq=2.4)

# The fallback for Redis 7.4 is apt's Redis; if that is older, the replies that changed since
# 7.0 are not compared. Package internal/redistest finds the others.
redis-conda:
	@$(call conda-install,redis-$(REDIS_VERSION),redis-server,redis-server=$(REDIS_VERSION))
	@$(call conda-install,redis-7.2,redis-server,redis-server=7.2)
	@$(call conda-install,redis-8.8,redis-server,redis-server=8.8)
	@$(call conda-install,valkey-9,valkey-server,valkey-server=9.1)

### redis       install Redis and Valkey for the comparison tests and benchmarks
# Only the benchmarks use etcd. A failed install is just a warning here. The Debian packages
# start a service on the default port, which is disabled to keep that port free.
redis: PROGRAMS = redis-server redis-cli redis-benchmark
redis: PACKAGES = redis-server redis-tools
redis: SERVICE = redis-server
redis: redis-conda
etcd: PROGRAMS = etcd
etcd: PACKAGES = etcd-server
etcd: SERVICE = etcd
monitoring-tools: PROGRAMS = prometheus promtool chromium
monitoring-tools: PACKAGES = prometheus chromium
monitoring-tools: SERVICE = prometheus
dns-tools: PROGRAMS = dig haproxy dnsmasq unbound
dns-tools: PACKAGES = bind9-dnsutils haproxy dnsmasq-base unbound
dns-tools: SERVICE = haproxy unbound
container-tools: PROGRAMS = podman runc /usr/lib/podman/aardvark-dns systemd-nspawn containerd /usr/lib/cni/bridge
container-tools: PACKAGES = podman runc netavark aardvark-dns iptables systemd-container procps containerd containernetworking-plugins
python-redis: PROGRAMS = /usr/bin/python3
python-redis: PACKAGES = python3-redis python3-pytest python3-eventlet
python-redis: FOUND = "$$program" -c 'import redis, pytest, eventlet' 2>/dev/null
FOUND = command -v $$program >/dev/null
redis etcd monitoring-tools dns-tools container-tools python-redis:
	@missing=; for program in $(PROGRAMS); do \
	  $(FOUND) || missing="$$missing $$program"; \
	done; \
	if [ -z "$$missing" ]; then exit 0; fi; \
	sudo=; if [ "$$(id -u)" != 0 ]; then sudo="sudo -n"; fi; \
	echo "installing $(PACKAGES)"; \
	if command -v apt-get >/dev/null && $$sudo apt-get update -qq >/dev/null && \
	  $$sudo env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends $(PACKAGES) >/dev/null; then \
	  if [ -n "$(SERVICE)" ] && [ -d /run/systemd/system ]; then $$sudo systemctl disable --now $(SERVICE) >/dev/null 2>&1 || true; fi; \
	else \
	  echo "could not install$$missing (packages $(PACKAGES)); tests and benchmarks that need them will fail" >&2; \
	fi
