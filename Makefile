# make help lists the targets. CONTRIBUTING.md explains those for tests.

SHELL := /usr/bin/env bash
.SHELLFLAGS := -euo pipefail -c
.DEFAULT_GOAL := build

# Only a build asks git, which touches .git: Go's test cache would repeat the tests that list this directory.
COMMIT = $(shell git describe --always --dirty --abbrev=8 --exclude '*' 2>/dev/null)
VERSION ?= $(shell cat cmd/lockstep/VERSION)$(addprefix +,$(COMMIT))
LDFLAGS = -s -w -X main.version=$(VERSION)
GOFILES = $(shell find . -name .cache -prune -o -name '*.go' -print)

# Everything but the race detector's tests is built in this way, so that each dependency is compiled once.
export CGO_ENABLED := 0
export GOFLAGS := $(strip $(GOFLAGS) -trimpath)

# Tools that are not installed are fetched into .cache.
CACHE := $(CURDIR)/.cache
export PATH := $(CURDIR)/.cache/bin:$(PATH)
GOLANGCI_VERSION := v2.15.0
GOLANGCI := $(CACHE)/bin/golangci-lint-$(GOLANGCI_VERSION)
NFPM_VERSION := v2.45.2
NFPM := $(CACHE)/bin/nfpm-$(NFPM_VERSION)

.PHONY: help build demo install uninstall previous dist clean test ci e2e soak simulate model fuzz cover bench check fmt fmt-check vet lint \
	linter test-lint test-race test-plain

help: ## List these targets
	@awk -F ':.*## ' '/^[a-z].*## / { sub(/ .*/, "", $$1); printf "%-10s %s\n", $$1, $$2 }' Makefile

# Building

build bin/lockstep: go.mod go.sum cmd/lockstep/VERSION $(GOFILES) ## Build bin/lockstep
	@command -v go >/dev/null || { echo "Go is not in PATH. Install Go 1.26 or newer. With sudo, run make build first."; exit 1; }
	@echo "Compiling Lockstep. The first time, this takes two to three minutes on two cores."
	go build -ldflags '$(LDFLAGS)' -o bin/lockstep ./cmd/lockstep

demo: build ## Show a simulated outage and recovery; needs no Kafka
	bin/lockstep demo

# Under sudo, a binary that is up to date is not built again: root often has no Go in its PATH.
PREFIX ?= $(if $(or $(DESTDIR),$(filter 0,$(shell id -u))),/usr/local,$(HOME)/.local)
install: $(if $(SUDO_USER),bin/lockstep,build) ## Install into PREFIX: /usr/local for root, ~/.local for other users
	@PREFIX="$(PREFIX)" DESTDIR="$(DESTDIR)" packaging/install.sh install

uninstall: ## Remove what install has installed
	@PREFIX="$(PREFIX)" DESTDIR="$(DESTDIR)" packaging/install.sh uninstall

previous: ## Build the newest release as bin/lockstep-previous
	@packaging/previous.sh

PLATFORMS ?= linux/amd64 linux/arm64 darwin/amd64 darwin/arm64
dist: build $(NFPM) ## Build archives and packages for PLATFORMS into dist
	@VERSION='$(VERSION)' PLATFORMS='$(PLATFORMS)' GO_LDFLAGS='$(LDFLAGS)' NFPM='$(NFPM)' packaging/dist.sh

clean: ## Remove bin and dist
	rm -rf bin dist

# Testing. TESTFLAGS are passed to go test: -count=1 ignores cached results, and -v shows all logs.

test: fmt-check ## Run the tests that need only Go; TESTFLAGS go to go test
	@go run ./internal/test/runner test $(TESTFLAGS)

ci: fmt-check ## Run those, the linter, the race detector, and the tests that need real Kafka or other tools, which it fetches
	@.ci/tools
	@go run ./internal/test/runner ci $(TESTFLAGS)

e2e: ## Run the long tests, or those of PART='name ...', or those that match RUN=pattern
	@.ci/tools --e2e
	@go run ./internal/test/runner e2e '$(PART)' '$(value RUN)' $(TESTFLAGS)

SEED ?= 1
MINUTES ?= 6
SOAK_WITH = $(WITH) $(if $(filter 1,$(RACK)),rack) $(if $(filter 1,$(PRESERVE)),preserve) $(if $(filter 1,$(WHOLE)),whole)
soak: ## Run several nodes for MINUTES under the faults and options that SEED draws; WITH='name ...' chooses the options
	@.ci/tools
	@LOCKSTEP_E2E=1 LOCKSTEP_SOAK_SEED='$(SEED)' LOCKSTEP_SOAK_MINUTES='$(MINUTES)' LOCKSTEP_SOAK_WITH='$(SOAK_WITH)' \
		go test -vet=off -v -count=1 -timeout $$(($(MINUTES) + 30))m $(TESTFLAGS) -run '^TestSoak_Seed$$' ./e2e

SEEDS ?= 50
SIMULATE = LOCKSTEP_E2E=1 go test -vet=off -tags synctests -v -count=1 -timeout 0 $(TESTFLAGS) ./internal/app/cli/changetest -run
simulate: ## Play the fixed histories, the planted faults, and SEEDS histories from SEED; or only HISTORY=file, with KAFKA=1 on real brokers
ifdef HISTORY
	@LOCKSTEP_CHANGE_HISTORY='$(abspath $(HISTORY))' LOCKSTEP_CHANGE_KAFKA='$(KAFKA)' $(SIMULATE) '^TestChanges_FixedHistories$$'
else
	@[[ '$(SEED) $(SEEDS)' =~ ^[0-9]+\ [0-9]+$$ ]] || { echo "SEED and SEEDS must be numbers, not '$(SEED)' and '$(SEEDS)'"; exit 2; }
	@failed=0; for tests in 'FixedHistories|CatchPlantedFaults' ManySteps; do \
		LOCKSTEP_CHANGE_SEED='$(SEED)' LOCKSTEP_CHANGE_SEEDS='$(SEEDS)' LOCKSTEP_CHANGE_KAFKA= $(SIMULATE) "^TestChanges_($$tests)$$" | \
			grep --line-buffered -vE '^ *(=== (RUN|PAUSE|CONT|NAME)|--- PASS: .*/)' || failed=1; \
	done; exit $$failed
endif

model: ## Run the model of the copy 30,000 times
	LOCKSTEP_E2E=1 LOCKSTEP_WORLD_RUNS=30000 go test -count=1 -timeout 60m $(TESTFLAGS) -run 'InManyRuns|FindsEveryFault' ./replicator

FUZZTIME ?= 20s
fuzz: ## Run each fuzz target for FUZZTIME (20s)
	@for pkg in $$(go list ./...); do \
		for f in $$(go test -list '^Fuzz' $$pkg | grep '^Fuzz' || true); do \
			echo "== $$pkg $$f"; go test -run '^$$' -fuzz "^$$f$$" -fuzztime $(FUZZTIME) $$pkg; \
		done; \
	done

cover: ## Write the coverage of the tests to .cache/cover.html
	@mkdir -p $(CACHE)
	go test -tags synctests -p 2 -coverprofile=$(CACHE)/cover.out -coverpkg=./... ./...
	go tool cover -func=$(CACHE)/cover.out | tail -n 1
	go tool cover -html=$(CACHE)/cover.out -o $(CACHE)/cover.html

# For tuning: ROUNDS=1, COPIERS=lockstep (of floor,lockstep,mm2), BINARY=path/to/lockstep. CASE=tcp needs root and iproute2.
bench: ## Run the headline benchmarks, or those of bench/cases.go that match CASE=pattern
	go run ./bench $(if $(CASE),-case '$(CASE)') $(if $(ROUNDS),-rounds '$(ROUNDS)') $(if $(COPIERS),-copiers '$(COPIERS)') $(if $(BINARY),-lockstep '$(BINARY)') \
		$(if $(PREVIOUS),-previous '$(PREVIOUS)')

# Earlier names for parts of ci.
test-lint test-race test-plain: ci

# Checking the source

check: fmt-check vet lint ## Check the formatting, and run go vet and the linter

fmt: ## Format the Go files
	@gofmt -s -w $(GOFILES)

fmt-check:
	@bad=$$(gofmt -s -l $(GOFILES)); [[ -z $$bad ]] || { echo "not formatted (make fmt):"; echo "$$bad"; exit 1; }

# The linter runs go vet with the tag failpoint. This is for the files that it does not see.
vet:
	go vet -tags synctests $(sort $(dir $(shell grep -lE '^//go:build (.*!failpoint|synctests)' $(GOFILES))))

lint: linter ## Run only the linter
	GOGC=300 GOMEMLIMIT=4GiB $(GOLANGCI) run --timeout 30m ./...

linter: $(GOLANGCI)

$(GOLANGCI):
	GOBIN=$(CACHE)/bin go install github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(GOLANGCI_VERSION)
	@mv $(CACHE)/bin/golangci-lint $@

$(NFPM):
	GOBIN=$(CACHE)/bin go install github.com/goreleaser/nfpm/v2/cmd/nfpm@$(NFPM_VERSION)
	@mv $(CACHE)/bin/nfpm $@
