# make help lists the words. Each may be run again at any time.

SHELL := /bin/bash
.DEFAULT_GOAL := help
MAKEFLAGS += --no-print-directory

# The longest that the tests of one package may take.
TEST_TIMEOUT ?= 20m
# What looks for vulnerabilities, and the list of them. They are named so that a commit
# passes or fails by what is in it, and not by the day: VULNDB=latest tells what is new.
GOVULNCHECK ?= v1.11.0
GOSEC ?= v2.30.0
VULNDB ?= v0.0.0-20261105234957-e22db6528018
# How long each fuzz target runs: a time, or how often (1000x).
FUZZ_TIME ?= 10s

# Tests that mostly wait run side by side, more of them than there are cores (-parallel 4).

# Packages that start servers. Their timing means nothing when others use the
# machine at the same time, and the race detector slows them without seeing the
# servers.
PROCESS_PACKAGES = ./integration/... ./examples/... ./client/...
OTHER_PACKAGES = $$(comm -23 <(go list ./... | sort) <(go list $(PROCESS_PACKAGES) | sort))

# The Redis whose replies coordd promises, where somebody has put it; else that of the machine counts.
REDIS_VERSION = 7.2
REDIS_DIR = $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/coordd/redis-$(REDIS_VERSION)
export PATH := $(REDIS_DIR)/bin:$(PATH)

# Modules of their own, so that what they need never enters the server's.
OTHER_MODULES = bench/etcd integration/apidiff integration/clients/go

.PHONY: help build check docs test race fuzz fuzz-short vuln differ torture soak bench bench-quick bench-scale bench-micro run cluster redis redis-promised etcd

### help        these lines
help:
	@sed -n 's/^### /make /p' $(firstword $(MAKEFILE_LIST))

### build       the server, as ./coordd
build:
	@go build -trimpath -o coordd ./cmd/coordd

### run         one node on 127.0.0.1:6379, data in ./coordd-data
run:
	@go run ./cmd/coordd

### cluster     three nodes on 127.0.0.1:7001 to 7003, until Ctrl-C
cluster:
	@go run ./cmd/coordd local

### check       what must hold before a commit: form, vet, staticcheck, go.mod, the house's laws
check:
	@unformatted=$$(gofmt -l .); if [ -n "$$unformatted" ]; then echo "gofmt would change:"; echo "$$unformatted"; exit 1; fi
	@go vet ./...
	@go tool staticcheck ./...
	@go mod tidy -diff
	@for module in $(OTHER_MODULES); do (cd $$module && go vet ./...) || exit 1; done
	@go test -run '^Test(Imports|Tidy|Forbidden)' ./integration

### docs        writes docs/COMPATIBILITY.md from the table of commands
docs:
	@go test -count=1 -run '^Test(CompatibilityPage|NoCommandIsForgotten)$$' ./cmd/coordd -update

### test        every test; installs Redis where it is missing
test: redis
	@echo "compared with: $$(redis-server --version | cut -d ' ' -f 1-3)"
	@go vet ./...
	@passed=true; \
	go test -parallel 4 -timeout $(TEST_TIMEOUT) $(OTHER_PACKAGES) || passed=false; \
	go test -p 1 -parallel 4 -timeout $(TEST_TIMEOUT) $(PROCESS_PACKAGES) || passed=false; \
	$$passed

### race        the tests under the race detector, but for those that start servers
race: redis
	@go test -race -parallel 4 -timeout $(TEST_TIMEOUT) $(OTHER_PACKAGES)

### fuzz        every fuzz target for a while (FUZZ_TIME=10s)
fuzz:
	@set -e; grep -rn --include='*_test.go' -o '^func Fuzz[A-Za-z]*' . | sort | while IFS=: read -r file _ function; do \
	  package=$$(dirname $$file) target=$${function#func }; \
	  echo "$$package $$target"; \
	  go test -run '^$$' -fuzz "^$$target$$" -fuzztime $(FUZZ_TIME) -fuzzminimizetime 100x $$package </dev/null; \
	done

### fuzz-short  every fuzz target 1000 times: what it finds anew is told, what it found once runs with the tests
fuzz-short:
	@$(MAKE) fuzz FUZZ_TIME=1000x

### vuln        known vulnerabilities in what the server is made of, and weak spots in its own code
vuln: TOOLCHAIN = $$(awk '$$1 == "toolchain" { print $$2 }' go.mod)
vuln: LIST = $$(go mod download -json golang.org/x/vulndb@$(VULNDB) | sed -n 's/.*"Dir": "\(.*\)".*/\1/p')
# Rules of gosec that complain of what a server is there for, or of every other line: names
# with "secret" (101), unsafe (103), errors of Close (104), conversions (115), work that outlives
# its call (118), programs and files that the operator names (204, 304, 702), SHA-1 where Redis
# has it (401, 505), chance that keeps no secret (404), indices (602).
vuln: UNFIT = G101,G103,G104,G115,G118,G204,G304,G401,G404,G505,G602,G702
vuln:
	@GOTOOLCHAIN=$(TOOLCHAIN) go run golang.org/x/vuln/cmd/govulncheck@$(GOVULNCHECK) -db "file://$(LIST)/data/osv" ./cmd/... ./client/...
	@go run github.com/securego/gosec/v2/cmd/gosec@$(GOSEC) -quiet -exclude $(UNFIT) \
	  -exclude-dir bench -exclude-dir integration -exclude-dir examples -exclude-dir commands/transcript ./...

### differ      100,000 random sequences of commands that were never sent before, to coordd and to a real Redis
differ: export COORDD_DIFFER_SEED ?= $(shell date +%s%N)
differ: export COORDD_DIFFER_SEQUENCES ?= 100000
differ: redis
	@go test -count=1 -v -timeout 60m -run '^TestSameAsRedis$$' ./integration

### torture     a cluster under every fault that is known (TORTURE="--seed 7 --minutes 10"); docs/TESTING.md
torture: TORTURE ?= --minutes 10
torture:
	@go run ./integration/torture $(TORTURE)

### soak        the long forms (COORDD_SOAK_MINUTES=30 each): linearizability and torture, overload, and half load with nothing growing
soak: export COORDD_SOAK_MINUTES ?= 30
soak: export COORDD_OVERLOAD_SECONDS ?= 60
soak:
	@go test -count=1 -v -timeout $$((COORDD_SOAK_MINUTES + 20))m -run '^TestLinearizable' ./integration
	@$(MAKE) torture TORTURE="--minutes $$COORDD_SOAK_MINUTES"
	@go test -count=1 -v -timeout $$((COORDD_OVERLOAD_SECONDS + 600))s -run '^TestOverload$$' ./integration
	@go run ./integration/soak --minutes $$COORDD_SOAK_MINUTES

### bench       coordd beside real Redis, etcd and uhaha; writes bench/RESULTS.md in some half an hour
bench: redis etcd
	@go run ./bench

### bench-quick the main figures, one short round, to standard output in two minutes
bench-quick: redis etcd
	@go run ./bench -quick

### bench-scale how cost grows; writes bench/SCALE-RESULTS.md in about ten minutes (SCALE=clients,values,keys,groups,nodes,blocked)
bench-scale: SCALE ?= all
bench-scale:
	@go run ./bench -scale $(SCALE)

### bench-micro the hot paths of the packages, with their allocations (MICRO=the benchmarks, as a pattern)
bench-micro: MICRO ?= ^Benchmark(Guard|Server|Append|Admit|Set|Get|EncodeCommand|Entry|Apply|View|Pick|LookUp|Strings|Snapshot)
bench-micro:
	@go test -p 1 -run '^$$' -bench '$(MICRO)' -benchmem ./resp ./commands/session ./commands ./raftfsm ./ring ./store

# Redis 7.2 comes from conda-forge, where micromamba is there. Where that fails, or
# there is none, apt's Redis does: what 7.2 has changed is not compared with an older one.
redis-promised:
	@if command -v micromamba >/dev/null && ! "$(REDIS_DIR)/bin/redis-server" --version >/dev/null 2>&1; then \
	  echo "installing Redis $(REDIS_VERSION) into $(REDIS_DIR)"; \
	  rm -rf "$(REDIS_DIR)"; \
	  if ! micromamba create -y -q -p "$(REDIS_DIR)" --override-channels -c conda-forge redis-server=$(REDIS_VERSION) >/dev/null; then \
	    rm -rf "$(REDIS_DIR)"; \
	    echo "Redis $(REDIS_VERSION) could not be installed from conda-forge; the machine's own is taken" >&2; \
	  fi; \
	fi

# Real Redis, for the tests that compare with it and for the figures; etcd, for the
# figures only. What cannot be installed is only told here: what needs it says so
# itself. The packages start a server of their own on the usual port, which would be
# in the way.
redis: PROGRAMS = redis-server redis-cli redis-benchmark
redis: PACKAGES = redis-server redis-tools
redis: SERVICE = redis-server
redis: redis-promised
etcd: PROGRAMS = etcd
etcd: PACKAGES = etcd-server
etcd: SERVICE = etcd
redis etcd:
	@missing=; for program in $(PROGRAMS); do \
	  command -v $$program >/dev/null || missing="$$missing $$program"; \
	done; \
	if [ -z "$$missing" ]; then exit 0; fi; \
	sudo=; if [ "$$(id -u)" != 0 ]; then sudo="sudo -n"; fi; \
	echo "installing $(PACKAGES)"; \
	if command -v apt-get >/dev/null && $$sudo apt-get update -qq >/dev/null && \
	  $$sudo env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq $(PACKAGES) >/dev/null; then \
	  if [ -d /run/systemd/system ]; then $$sudo systemctl disable --now $(SERVICE) >/dev/null 2>&1 || true; fi; \
	else \
	  echo "could not be installed:$$missing (packages $(PACKAGES)); what needs it will fail" >&2; \
	fi
