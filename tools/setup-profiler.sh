#!/bin/sh
# Installs the program that reads profiles of this compiler, unless the toolchain brings it along.
set -eu

version=$(rustc -vV | sed -n 's/^LLVM version: \([0-9]*\).*/\1/p')
host=$(rustc -vV | sed -n 's/^host: //p')
if [ -x "$(rustc --print sysroot)/lib/rustlib/$host/bin/llvm-profdata" ] || command -v "llvm-profdata-$version" >/dev/null 2>&1; then
    exit 0
fi
install() {
    apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "llvm-$version"
}
# Without root, or if Debian does not have the LLVM version of a new compiler yet, rustup installs the tool. If neither can,
# `cargo xtask release` says that it has built without a profile.
{ install || rustup component add llvm-tools; } >/dev/null 2>&1 || true
