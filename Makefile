# Targets: build previous install uninstall dist test e2e soak model lint fmt bench demo fuzz cover clean.
# `make test` is what to run before a change is proposed.

SHELL := /usr/bin/env bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := build

VERSION ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)
LDFLAGS = -s -w -X main.version=$(VERSION)

# Real brokers are started by tests of several packages and share the machine's cores with them: two packages at a
# time keep both cores busy and leave the brokers fast enough for the tests' patience.
TEST_P ?= 2
# Tests of one package that run at once in the gate. Many of them only wait for a timer. The scenarios set their own number.
TEST_PARALLEL ?= 3
# Further flags for go test; .ci/run passes -v, which its count needs.
TESTFLAGS ?=

# Whatever does without the race detector is built in one way, so that each dependency is compiled once and not three times.
export CGO_ENABLED := 0
export GOFLAGS := $(strip $(GOFLAGS) -trimpath)

CACHE := $(CURDIR)/.cache
GOLANGCI_VERSION := v2.15.0
GOLANGCI := $(CACHE)/bin/golangci-lint-$(GOLANGCI_VERSION)
NFPM_VERSION := v2.45.2
NFPM := $(CACHE)/bin/nfpm-$(NFPM_VERSION)
# Tests find their tools in PATH. .ci/tools installs those that are missing or too old.
export PATH := $(CURDIR)/.cache/bin:$(PATH)
# Starts a recipe that runs tests: fetches their tools, and lists at the recipe's end what was skipped.
PREPARE := . .ci/skips.sh; prepare

GOFILES = $(shell find . -name .cache -prune -o -name '*.go' -print)

.PHONY: build previous install uninstall dist test test-lint lint-or-skip test-race test-plain e2e soak model check fmt fmt-check vet lint bench demo fuzz cover clean

build bin/lockstep: go.mod go.sum $(GOFILES)
	@command -v go >/dev/null || { echo "Go is not in PATH. Install Go 1.26 or newer. With sudo, run make build first."; exit 1; }
	go build -ldflags '$(LDFLAGS)' -o bin/lockstep ./cmd/lockstep

# The newest release, for trying a setup with both versions. Its commit is named where the compatibility tests read it.
PREVIOUS = $(shell sed -n 's/^const Commit = "\(.*\)"$$/\1/p' internal/test/releasetest/release.go)
previous: override VERSION = $(shell printf %.8s $(PREVIOUS))
previous:
	@git cat-file -e '$(PREVIOUS)^{commit}' 2>/dev/null || \
		{ echo "The released commit $(VERSION) is not in this directory's git history. In a shallow clone, run: git fetch --unshallow" >&2; exit 1; }
	tree=$$(mktemp -d); trap 'rm -rf "$$tree"' EXIT; git archive $(PREVIOUS) | tar -x -C "$$tree"; \
		go build -C "$$tree" -buildvcs=false -ldflags '$(LDFLAGS)' -o '$(CURDIR)/bin/lockstep-previous' ./cmd/lockstep

# Root and package builds install to /usr/local, other users to ~/.local.
PREFIX ?= $(if $(or $(DESTDIR),$(filter 0,$(shell id -u))),/usr/local,$(HOME)/.local)
# Under sudo a binary that is up to date is not built again: root often has no Go in its PATH.
install: $(if $(SUDO_USER),bin/lockstep,build)
install uninstall:
	@PREFIX="$(PREFIX)" DESTDIR="$(DESTDIR)" packaging/install.sh $@

PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
dist: build $(NFPM)
	@VERSION='$(VERSION)' PLATFORMS='$(PLATFORMS)' GO_LDFLAGS='$(LDFLAGS)' NFPM='$(NFPM)' packaging/dist.sh

$(NFPM):
	@mkdir -p $(CACHE)/bin
	GOBIN=$(CACHE)/bin go install github.com/goreleaser/nfpm/v2/cmd/nfpm@$(NFPM_VERSION)
	@mv $(CACHE)/bin/nfpm $@

# The gate. It leaves out the tests that call kafkatest.Long. Tests wait more than they compute, so its three jobs run at once.
# The linter is the only one without deadlines: it gets the processor time that the tests leave.
test: fmt-check
	@$(PREPARE); $(MAKE) --no-print-directory -k -j3 $(if $(filter output-sync,$(.FEATURES)),-Orecurse) test-lint test-race test-plain

# The race detector makes tests ten times slower, so it runs only on the product's packages that start goroutines, and on
# offsetsync, whose view is read by many.
PACKAGES = $(patsubst lockstep/%,./%,$(shell go list ./...))
STARTS_GOROUTINE := ^[[:space:]]*go |\.Go\(
CONCURRENT = $(patsubst %/,%,$(dir $(shell grep -lE '$(STARTS_GOROUTINE)' $(filter-out %_test.go,$(GOFILES)))))
# The slowest start first, so that they do not run alone at the end.
SLOWEST := ./replicator ./internal/app/cli
RACE_PACKAGES = $(SLOWEST) $(filter-out $(SLOWEST) ./bench ./internal/test/kafkatest,$(filter $(CONCURRENT) ./offsetsync,$(PACKAGES)))
# Their simulations and bulk data run without it: those have little concurrency to check. So do some long tests of commands,
# whose steps are also in shorter tests.
NO_RACE := ^Test(World_|Writer_TenThousand|Check_FindsEveryMissing|Property_EveryCommit|Sizes_QuietLanes|Recover_NoRequestPerLane|(Scale|Snapshot)_HundredThousandLanes|Log_StaysSmall|Disk_(TornLog|DamagedLog|KilledWhileAppending)|Bases_VeryManyPartitions|History_SpreadOverAWeek|Keep_NewestTwenty|Take_ManyTopics|Client_TranslatesMore|RulesSuggest_WideRecords|Pages_NameCommands|ParseRows_Limits|Secret_(Rotates|Mismatch)|Property_(OneFault|Compacted)|Failback_(ThereAndHomeAgain|ChangesAtHomeStay)|Wave_|GroupOffsets_(Failback|ResumedRestore|Unplanned)|Demo_OnceHoldsEveryCheck)
NO_RACE_PACKAGES := ./replicator ./internal/app/cli ./api ./cluster ./checkpoint ./checkpoint/reset ./snapshot ./verify ./internal/feature/archive
# The compiler, the linker and the linter take a quarter less time with rarer garbage collections. Tests keep the default.
TOOL_GC := GOGC=300
# Some tests read the repository or build lockstep, which go test's cache cannot see.
GATE = go test -toolexec 'env $(TOOL_GC)' -vet=off -count=1 -timeout 15m $(TESTFLAGS)
AT_ONCE = -p $(TEST_P) -parallel $(TEST_PARALLEL)
# Property tests draw the same cases each time, so that the gate judges the change. RAPID_SEED=0 draws other ones.
test-race test-plain: export RAPID_SEED ?= 1

# $(call phase,NAME,COMMAND) runs a command and prints its duration. If it fails, the recipe continues and fails at its end.
phase = SECONDS=0; $(2) || status=1; echo "== phase $(1) took $$SECONDS s"

test-lint:
	@$(PREPARE); $(call phase,lint,nice -n 15 $(MAKE) -k vet lint-or-skip); exit $${status:-0}

lint-or-skip:
	@$(PREPARE); if $(MAKE) -s $(GOLANGCI); then $(MAKE) lint; \
	else skip 'the linter' 'golangci-lint could not be fetched and built; with a network, run: make lint'; fi

# By default every process of a race build waits a second before it exits.
test-race: export GORACE ?= atexit_sleep_ms=0
test-race:
	@$(PREPARE); long=$$(go run ./internal/test/testlist long); cgo=1 race=-race; have_cc || { skip_race || exit; cgo=0 race=; }; \
	$(call phase,race,CGO_ENABLED=$$cgo $(GATE) $$race $(AT_ONCE) -skip "$(NO_RACE)|$$long" $(RACE_PACKAGES)); exit $${status:-0}

test-plain:
	@$(PREPARE); long=$$(go run ./internal/test/testlist long); \
	$(call phase,scenarios,$(GATE) -skip "$$long" ./e2e); \
	$(call phase,plain,$(GATE) $(AT_ONCE) -skip "$$long" $(filter-out ./e2e $(RACE_PACKAGES),$(PACKAGES))); \
	$(call phase,simulations,$(GATE) $(AT_ONCE) -run '$(NO_RACE)' -skip "$$long" $(NO_RACE_PACKAGES)); exit $${status:-0}

# What the gate leaves out: the long tests, the Kafka 3.9.1 half of the others, and a few scenarios with a lockstep built
# with the race detector. PART='name ...' selects parts of internal/test/testlist/parts.go, and RUN=pattern tests by name.
PART ?=
RUN ?=
e2e:
	@parts=$$(go run ./internal/test/testlist e2e '$(PART)' '$(value RUN)'); $(PREPARE) --e2e; status=0; summary=; export LOCKSTEP_E2E=1; \
	while read -r -u 3 part selection; do \
		echo "== part $$part"; SECONDS=0; before=$$(count_skips); result=; race=$${LOCKSTEP_RACE:-}; [[ $$part != race ]] || race=1; \
		if [[ $$race == 1 ]] && ! have_cc; then skip_race; \
		else LOCKSTEP_RACE=$$race go test -vet=off -p $(TEST_P) -count=1 -timeout 40m $(TESTFLAGS) $$selection; fi || { status=1; result=FAILED; }; \
		skipped=$$(($$(count_skips) - before)); [[ $$skipped == 0 ]] || result="$${result:-INCOMPLETE} ($$skipped skipped)"; \
		line="== part $$part $${result:-passed} in $$((SECONDS / 60)) min $$((SECONDS % 60)) s"; echo "$$line"; summary+=$$'\n'$$line; \
	done 3<<<"$$parts"; \
	[[ $$parts != *$$'\n'* ]] || echo "$$summary"; exit $$status

# Three nodes between three-broker clusters, under random faults that SEED determines. RACK=1 has them fetch from followers.
SEED ?= 1
MINUTES ?= 6
RACK ?=
soak:
	@$(PREPARE); LOCKSTEP_E2E=1 LOCKSTEP_SOAK_SEED='$(SEED)' LOCKSTEP_SOAK_MINUTES='$(MINUTES)' LOCKSTEP_SOAK_RACK='$(RACK)' \
		go test -vet=off -v -count=1 -timeout $$(($(MINUTES) + 30))m $(TESTFLAGS) -run '^TestSoak_Seed$$' ./e2e

# All runs of the copy plane's model, of which make e2e has the first ones.
model:
	LOCKSTEP_E2E=1 LOCKSTEP_WORLD_RUNS=30000 go test -count=1 -timeout 60m $(TESTFLAGS) -run 'InManyRuns|FindsEveryFault' ./replicator

check: fmt-check vet lint

fmt:
	gofmt -s -w $(GOFILES)

fmt-check:
	@bad=$$(gofmt -s -l $(GOFILES)); if [[ -n $$bad ]]; then \
		echo "not formatted (make fmt):"; echo "$$bad"; exit 1; fi

# The linter runs go vet with the failpoint tag. These are the packages with files that it does not see.
vet:
	go vet $(sort $(dir $(shell grep -l '^//go:build.*!failpoint' $(GOFILES))))

# Its results are kept in the user's cache directory, like Go's, so that another clone need not analyse the dependencies again.
lint: $(GOLANGCI)
	$(TOOL_GC) GOMEMLIMIT=4GiB $(GOLANGCI) run --timeout 30m ./...

# The tool is built with this Go, from its module, into the project's own cache folder.
$(GOLANGCI):
	@mkdir -p $(CACHE)/bin
	GOBIN=$(CACHE)/bin go install github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(GOLANGCI_VERSION)
	@mv $(CACHE)/bin/golangci-lint $@

# CASE is a regular expression over the case names in bench/cases.go; without it the headline cases run. CASE=tcp needs root and iproute2.
# For tuning: ROUNDS=1, COPIERS=lockstep (of floor,lockstep,mm2), BINARY=path/to/lockstep.
bench:
	go run ./bench $(if $(CASE),-case '$(CASE)') $(if $(ROUNDS),-rounds '$(ROUNDS)') $(if $(COPIERS),-copiers '$(COPIERS)') $(if $(BINARY),-lockstep '$(BINARY)')

demo:
	go run ./cmd/lockstep demo

# Every fuzz target for FUZZTIME each. Findings land in testdata/fuzz beside the target and are kept as test cases.
FUZZTIME ?= 20s
fuzz:
	@for pkg in $$(go list ./...); do \
		for f in $$(go test -list '^Fuzz' $$pkg | grep '^Fuzz' || true); do \
			echo "== $$pkg $$f"; go test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZTIME) $$pkg; \
		done; \
	done

cover:
	@mkdir -p $(CACHE)
	go test -p $(TEST_P) -coverprofile=$(CACHE)/cover.out -coverpkg=./... ./...
	go tool cover -func=$(CACHE)/cover.out | tail -n 1
	go tool cover -html=$(CACHE)/cover.out -o $(CACHE)/cover.html

clean:
	rm -rf bin dist
