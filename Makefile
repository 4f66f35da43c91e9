# Targets call cargo, cargo xtask, or a script of tools/.

.DEFAULT_GOAL := help
# Tests start servers that Debian installs there, and only root has these directories in its PATH.
export PATH := $(PATH):/usr/sbin:/sbin
lint_tools = ruff shellcheck cargo-deny mdbook lychee
test_tools = nextest spyne consul kafka brokers mailpit oidc-provider ai-sdks pebble vault kubernetes helm yaml-language-server
console = TIDEGATE_BIN=$$(realpath $${CARGO_TARGET_DIR:-target})/debug/tidegate $(1) sh tools/console.sh
# `$(step) NAME COMMAND` records the result and time of a command for the report that ends a target.
step = sh tools/step.sh
# Lets the compiler's allocator use huge pages, because page faults are slow in virtual machines.
huge_pages = MALLOC_CONF=thp:always,metadata_thp:always
# Unlike rustc's `-D warnings`, this covers Cargo's warnings about manifests, and compiles nothing again.
deny_warnings = CARGO_BUILD_WARNINGS=deny
clippy = $(huge_pages) $(deny_warnings) $(step) clippy cargo clippy --locked --workspace --all-targets --keep-going
programs = --bin tidegate --bin tidegate-control --bin tidegate-edge --bin tidegate-gateway-controller
nextest = "$$(sh tools/install.sh nextest)" nextest
run_tests = $(nextest) run --locked --workspace
# A name that only the end-to-end tests contain needs no other test program.
filtered_targets = $$(git grep --untracked -qFe '$(lastword $(subst ::, ,$(FILTER)))' -- '*.rs' ':!system-tests' \
	&& echo --tests || echo --test system)
# Tests wait about two thirds of their time.
export NEXTEST_TEST_THREADS ?= $(shell echo $$((3 * $$(nproc) + 1)))
.PHONY: help new-report run-notice setup console screenshots build release package image run check test peers conformance lint fmt fix bench phases instructions chaos fuzz doc docs

help: ## Show this list
	@grep -hE '^[a-z]+:.*##' $(MAKEFILE_LIST) | sed -E 's/:[^#]*## /\t/' | expand -t 14

# `.ci/run` sets KEEP_REPORT, to report on all its targets together.
new-report:
	@[ -n "$$KEEP_REPORT" ] || rm -rf target/report

setup: new-report ## Install what builds, tests and benchmarks need and this machine lacks (Debian, root)
	@$(step) setup sh -c 'sh tools/setup-debian.sh && sh tools/setup-rocksdb.sh'

console: new-report ## Build the web console and the manual, which the next build of tidegate-control embeds
	@$(step) 'build the console' sh -c 'sh tools/console.sh build && sh tools/manual.sh console/dist/docs'

docs: ## Build the manual as a site in target/book, and check its links
	sh tools/manual.sh target/book
	"$$(sh tools/install.sh lychee)" --offline --include-fragments --no-progress \
		--exclude-path 404.html --root-dir "$$PWD/target/book" 'target/book/**/*.html'

screenshots: setup build ## Take screenshots of every screen of the console, and update those of the documentation
	$(console) screenshots
	for image in docs/images/*.png; do cp console/test-results/screenshots/$${image##*/} $$image || exit; done

build: console ## Build all programs
	@sh tools/setup-debian.sh build
	@sh tools/setup-rocksdb.sh
	$(huge_pages) cargo build --locked --workspace --exclude tidegate-fuzz --bins

release: console ## Build the programs for production, compiled with a profile of mixed traffic
	@sh tools/setup-debian.sh release
	@ROCKSDB_COMPILE=1 sh tools/setup-rocksdb.sh
	sh tools/setup-profiler.sh
	AWS_LC_SYS_NO_JITTER_ENTROPY=0 cargo xtask release

package: release ## Make a Debian package of them, with units for systemd
	@sh deploy/package.sh

image: ## Make a container image of them; IMAGE= names it (default tidegate)
	docker build --file deploy/Dockerfile --build-arg TIDEGATE_COMMIT=$$(git rev-parse HEAD) --tag $(or $(IMAGE),tidegate) .

run-notice:
	@echo 'The first build takes 10 to 25 minutes on two cores, and longer without micromamba. Later runs reuse it.'

run: run-notice console ## Start a whole system on this machine and print what to try; ARGS= are those of tidegate dev
	@sh tools/setup-debian.sh build
	@sh tools/setup-rocksdb.sh
	$(huge_pages) cargo build --locked --workspace $(programs)
	@echo 'These programs are not optimised. For production and for measurements, build them with "make release".'
	@$${CARGO_TARGET_DIR:-target}/debug/tidegate dev $(ARGS)

check: setup ## Check format and Clippy, and run the tests that start no program
	$(step) format cargo fmt --all --check
	$(clippy)
	$(step) 'build and run the tests' $(run_tests) --tests --profile check
	@cargo xtask report

# The tools that tests start are downloaded during the build.
test: setup console ## Run all tests but those of peers and chaos; FILTER= runs only the Rust tests whose names contain it
ifdef FILTER
	cargo build --locked --workspace $(programs)
	$(run_tests) $(filtered_targets) --status-level pass -- '$(FILTER)'
else
	@(for tool in $(test_tools); do sh tools/install.sh $$tool >/dev/null || exit; done) & downloads=$$!; \
		$(huge_pages) $(step) 'build the tests' cargo test --locked --workspace --tests --no-run; built=$$?; \
		wait $$downloads && exit $$built
	$(step) 'Rust tests' $(run_tests) --tests
	$(call console,$(step) 'console tests') test
	@cargo xtask report
endif

peers: setup build ## Run the slow tests, most of them with third-party programs or a browser; compare with Gravitee; check rustdoc
	grpcurl=$$(sh tools/install.sh grpcurl) && collector=$$(sh tools/install.sh collector) && \
		spectral=$$(sh tools/install.sh spectral) && PATH="$${grpcurl%/*}:$${collector%/*}:$$PATH" SPECTRAL=$$spectral \
		$(step) peers $(run_tests) --tests --profile peers --run-ignored only --test-threads 3 --status-level pass
	$(call console,$(step) 'console peers') peers
	$(step) 'test the comparison' python3 -B -m unittest discover --quiet --start-directory gravitee-comparison
	@sh tools/install.sh gravitee >/dev/null
	$(step) 'compare with Gravitee' sh gravitee-comparison/run.sh
	$(deny_warnings) $(step) rustdoc cargo doc --locked --workspace --no-deps --quiet
	@cargo xtask report

conformance: setup build ## Run the conformance suite of the Kubernetes Gateway API (root); CONFORMANCE_FLAGS= are further flags of the suite
	@echo 'The output of the suite and the logs of the pods go to target/conformance.'
	$(step) conformance $(run_tests) --test system --profile conformance --run-ignored only
	@cargo xtask report

# The other linters are downloaded while Clippy runs. A download that fails is repeated by the step that needs it.
lint: setup ## Check format, lints, dependencies and the project's own rules; changes nothing
	$(step) format cargo fmt --all --check
	@(sh tools/console.sh generate; for tool in $(lint_tools); do sh tools/install.sh $$tool; done) >/dev/null & \
		$(clippy); checked=$$?; \
		wait; exit $$checked
	$(step) 'lint the scripts' sh tools/lint-scripts.sh
	$(step) 'lint the console' sh tools/console.sh lint
	$(step) tidy cargo xtask tidy
	$(step) 'licences and advisories' cargo xtask deny
	$(step) 'generated pages' cargo xtask docs --check
	$(step) 'the manual and its links' $(MAKE) --silent docs
	@cargo xtask report

fmt: ## Format the code
	cargo fmt --all

fix: fmt ## Run every tool that rewrites files
	cargo xtask docs
	UPDATE_GENERATED=1 $(run_tests) --tests -E 'binary(/^(console_names|reference)$$/) | test(the_reference_page_is_current)'

bench: setup release ## Compare with peers on this machine; writes benches/results.md. SUBJECT=http, "http tracing", "http filters", "http workers", policies, gravitee, kafka, kafka-writes, kafka-encryption, messages, webhooks, llm, neighbours, gateway-api, score, migration or "control PART…" for a part, soak for an hour of traffic
	sh tools/setup-peers.sh
	for subject in $(if $(SUBJECT),"$(SUBJECT)",http "http tracing" "http filters" "http workers" policies gravitee kafka kafka-writes kafka-encryption messages webhooks llm neighbours gateway-api score migration control); do \
		$${CARGO_TARGET_DIR:-target}/release/tidegate-benches $$subject || exit 1; done

phases: setup ## Measure the phases of a request, and 10,000 APIs on one edge
	cargo bench --locked --quiet --package tidegate-benches --bench phases

instructions: setup ## Count the instructions of a request through the edge; needs valgrind
	cargo build --locked --release --package tidegate-benches --example gateway
	cargo run --locked --release --quiet --package tidegate-benches -- http instructions

chaos: setup build ## Break simulated and real clusters; SCENARIO= (and SEED=) replay one run, MINUTES= keeps going
	RUNS=$(or $(RUNS),200) $(step) simulation $(run_tests) --test scenarios --profile chaos --ignore-default-filter \
		--run-ignored only --no-capture every_scenario
	$(step) 'real programs' $${CARGO_TARGET_DIR:-target}/debug/tidegate-chaos
ifndef SCENARIO
	$(step) 'soak tests' $(run_tests) --tests --profile chaos --run-ignored only --test-threads 2 --status-level pass
	CONVERSION_CASES=120 $(step) conversions $(run_tests) --tests --status-level pass generated_apis_keep_their_behaviour
	DIFFERENTIAL_CASES=1000 $(step) 'XSLT and XSD' $(run_tests) --tests --status-level pass differential::
endif
	@cargo xtask report

fuzz: setup build ## Send the REST API random requests, and run every fuzz target, for MINUTES (default 1) each
	$(step) 'random requests' $(run_tests) --test system --profile fuzz --run-ignored only
	$(step) 'fuzz targets' cargo xtask fuzz $(or $(MINUTES),1)
	@cargo xtask report

doc: ## Generate the reference pages and the API documentation
	cargo xtask docs
	cargo doc --locked --workspace --no-deps
