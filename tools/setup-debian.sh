#!/bin/sh
# Installs missing packages: `build` for a build, `release` for a release build, no argument for tests and benchmarks too.
set -eu
cd "$(dirname "$0")/.."
purpose=${1:-all}

# program:package pairs
needed="cc:build-essential curl:curl clang:clang ccache:ccache mold:mold make:make git:git"
if [ "$purpose" != build ]; then
    # They generate the traffic for profile-guided optimisation.
    needed="$needed nginx:nginx-light h2load:nghttp2-client kcat:kcat"
fi
if [ "$purpose" = all ]; then
    needed="$needed wrk:wrk redis-server:redis-server slapd:slapd knotd:knot jq:jq pgrep:procps"
    # XSLT and XML Schema are compared with these.
    needed="$needed xsltproc:xsltproc xmllint:libxml2-utils"
    # The networks of chaos tests and of the Kubernetes test cluster.
    needed="$needed ip:iproute2 nft:nftables"
    # Kafka and clients of it.
    needed="$needed javac:default-jdk-headless mvn:maven npm:npm"
    # The browser that tests the console.
    needed="$needed chromium-headless-shell:chromium-headless-shell"
fi

missing=""
for pair in $needed; do
    command -v "${pair%%:*}" >/dev/null 2>&1 || missing="$missing ${pair##*:}"
done
# bindgen loads libclang at build time.
ls /usr/lib/llvm-*/lib/libclang.so* >/dev/null 2>&1 || missing="$missing libclang-dev"
# cargo fetches over HTTPS.
[ -e /etc/ssl/certs/ca-certificates.crt ] || missing="$missing ca-certificates"
# The tests of the REST API run a Python program in a place of its own.
if [ "$purpose" = all ]; then
    python3 -c 'import ensurepip' 2>/dev/null || missing="$missing python3-venv"
    # The font of the console's screenshots.
    [ -d /usr/share/fonts/opentype/inter ] || missing="$missing fonts-inter"
fi

if [ -n "$missing" ]; then
    if [ "$(id -u)" -ne 0 ] || ! command -v apt-get >/dev/null 2>&1; then
        echo "packages are missing. On Debian, install them and run make again:" >&2
        echo "  sudo apt-get install --no-install-recommends$missing" >&2
        exit 1
    fi
    echo "installing:$missing"
    apt-get update -qq -o Acquire::Retries=5
    # shellcheck disable=SC2086
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq -o Acquire::Retries=5 --no-install-recommends $missing >/dev/null
fi

wanted=$(sed -n 's/^rust-version = "\(.*\)"/\1/p' Cargo.toml)
if ! command -v cargo >/dev/null 2>&1; then
    echo "Rust is missing. Install $wanted or newer, open a new shell and run make again:" >&2
    echo "  curl --proto '=https' --tlsv1.2 -sSf https://sh.rustup.rs | sh" >&2
    exit 1
fi
found=$(rustc --version | cut -d ' ' -f 2)
if [ "$(printf '%s\n' "$wanted" "$found" | sort -V | head -n 1)" != "$wanted" ]; then
    echo "Rust $found is too old, $wanted or newer is needed: rustup update stable (https://rustup.rs)" >&2
    exit 1
fi
