# Targets call cargo, cargo xtask, or a script of deploy/.

.DEFAULT_GOAL := help
# Tests start servers that Debian installs there, and only root has these directories in its PATH.
export PATH := $(PATH):/usr/sbin:/sbin
# Downloads fail now and then.
fetch = (for pause in 5 60 0; do sh deploy/setup-$(1).sh >/dev/null && exit; sleep $$pause; done; exit 1)
test_tools = schemathesis spyne consul kafka brokers mailpit oidc-provider vault kubernetes helm
console = TIDEGATE_BIN=$$(realpath $${CARGO_TARGET_DIR:-target})/debug/tidegate sh deploy/console.sh
.PHONY: help setup console screenshots build release package image run test peers lint fmt fix bench phases instructions decisions chaos fuzz doc

help: ## Show this list
	@grep -hE '^[a-z]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:[^#]*## /\t/' | expand -t 14

setup: ## Install what builds, tests and benchmarks need and this machine lacks (Debian, root)
	@sh deploy/setup-debian.sh
	@sh deploy/setup-rocksdb.sh

console: ## Build the web console, which the next build of tidegate-control embeds
	@sh deploy/console.sh build

screenshots: setup build ## Take screenshots of every screen of the console, and update those of the documentation
	$(console) screenshots
	for image in docs/images/*.png; do cp console/test-results/screenshots/$${image##*/} $$image || exit; done

build: console ## Build all programs
	@sh deploy/setup-debian.sh build
	@sh deploy/setup-rocksdb.sh
	cargo build --locked --workspace --bins

release: console ## Build the programs for production, compiled with a profile of mixed traffic
	@sh deploy/setup-debian.sh release
	@ROCKSDB_COMPILE=1 sh deploy/setup-rocksdb.sh
	sh deploy/setup-profiler.sh
	cargo xtask release $(RELEASE_FLAGS)

package: release ## Make a Debian package of them, with units for systemd
	@sh deploy/package.sh

image: ## Make a container image of them; IMAGE= names it (default tidegate)
	docker build --file deploy/Dockerfile --tag $(or $(IMAGE),tidegate) .

run: console ## Start a whole system on this machine and print what to try; ARGS= are those of tidegate dev
	@sh deploy/setup-debian.sh build
	@sh deploy/setup-rocksdb.sh
	cargo build --locked --workspace --bin tidegate --bin tidegate-control --bin tidegate-edge
	@$${CARGO_TARGET_DIR:-target}/debug/tidegate dev $(ARGS)

# Cargo builds the programs for their tests, with other features of crates than `make build`: that would be a second build.
# The tools that tests start are downloaded meanwhile.
test: setup console ## Run all tests
	@(for tool in $(test_tools); do $(call fetch,$$tool) || exit; done) & downloads=$$!; \
		cargo test --locked --workspace --no-run; built=$$?; wait $$downloads && exit $$built
	cargo test --locked --workspace --no-fail-fast
	$(console) test

peers: setup build ## Run what other projects test of their Kafka clients on a cluster and through the gateway, the examples with grpcurl and the Collector, Artemis, Keycloak, OpenSearch and Spectral; takes minutes
	PATH="$$(dirname "$$(sh deploy/setup-from-conda.sh grpcurl)"):$$(dirname "$$(sh deploy/setup-collector.sh)"):$$PATH" \
		cargo test --locked --package tidegate-cli --test system tour:: -- --ignored
	cargo test --locked --package tidegate-cli --test system kafka::peers -- --ignored --test-threads=1
	cargo test --locked --package tidegate-cli --test system message_apis:: -- --ignored
	cargo test --locked --package tidegate-control-oidc --test login -- --ignored
	cargo test --locked --package tidegate-cli --test system users::oidc -- --ignored
	cargo test --locked --package tidegate-control-analytics --test stores -- --ignored
	cargo test --locked --package tidegate-cli --test system analytics:: -- --ignored
	SPECTRAL=$$(sh deploy/setup-spectral.sh) cargo test --locked --package tidegate-score --test spectral -- --ignored --nocapture

lint: setup ## Check format, lints, dependencies and the project's own rules; changes nothing
	cargo fmt --all --check
	cargo clippy --locked --workspace --all-targets -- -D warnings
	sh deploy/lint-scripts.sh
	sh deploy/console.sh lint
	cargo xtask tidy
	cargo xtask deny
	cargo xtask docs --check
	RUSTDOCFLAGS="-D warnings" cargo doc --locked --workspace --no-deps --quiet

fmt: ## Format the code
	cargo fmt --all

fix: fmt ## Run every tool that rewrites files
	cargo xtask docs

# Only the HTTP comparison needs a third build of the edge: that of `cargo install`.
bench: RELEASE_FLAGS = $(if $(filter http,$(or $(SUBJECT),http)),$(if $(filter tracing,$(SUBJECT)),,--with-plain-edge))
bench: setup release ## Compare with peers on this machine; writes benches/results.md. SUBJECT=http, "http tracing", kafka, messages, webhooks, score or "control PART…" for a part, soak for an hour of traffic; PINGORA=off leaves that peer out
	sh deploy/setup-peers.sh
	for subject in $(if $(SUBJECT),"$(SUBJECT)",http "http tracing" kafka messages webhooks score control); do \
		$${CARGO_TARGET_DIR:-target}/release/tidegate-benches $$subject || exit 1; done

phases: setup ## Measure the phases of a request, and 10,000 APIs on one edge; writes benches/results.md
	cargo bench --locked --quiet --package tidegate-benches --bench phases

instructions: setup ## Count the instructions of a request through the edge; needs valgrind
	cargo build --locked --release --package tidegate-edge-http --example gateway
	cargo run --locked --release --quiet --package tidegate-benches -- http instructions

decisions: setup ## Time quota decisions beside governor
	cargo run --locked --release --quiet --manifest-path benches/decisions/Cargo.toml

chaos: setup build ## Break simulated and real clusters; SCENARIO= (and SEED=) replay one run, MINUTES= keeps going
	RUNS=$(or $(RUNS),200) cargo test --locked --package tidegate-sim --test scenarios every_scenario -- --nocapture
	@$${CARGO_TARGET_DIR:-target}/debug/tidegate-chaos
ifndef SCENARIO
	cargo test --locked --package tidegate-cli --test system ::soak_ -- --ignored
	cargo test --locked --package tidegate-cli --test system rollouts::released -- --ignored
	DIFFERENTIAL_CASES=1000 cargo test --locked --package tidegate-xslt --package tidegate-xsd differential
endif

fuzz: setup build ## Send the REST API random requests, and run every fuzz target, for MINUTES (default 1) each
	cargo test --locked --package tidegate-cli --test system random_requests -- --ignored
	cargo xtask fuzz $(or $(MINUTES),1)

doc: ## Generate the reference pages and the API documentation
	cargo xtask docs
	cargo doc --locked --workspace --no-deps
