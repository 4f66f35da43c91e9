# syntax=docker/dockerfile:1
# One image with all programs of Tidegate: make image

FROM node:26-slim AS console
WORKDIR /tidegate
COPY . .
RUN sh tools/console.sh build

FROM rust:1.100-slim-trixie AS build
RUN apt-get update -qq && apt-get install -y -qq --no-install-recommends make >/dev/null
# For the manual, which `make release` builds.
COPY tools/versions.txt /tmp/
RUN cargo install "mdbook@$(sed -n 's/.*mdbook==//p' /tmp/versions.txt)"
WORKDIR /tidegate
COPY . .
COPY --from=console /tidegate/console/dist console/dist
# The context has no Git checkout that would name the commit.
ARG TIDEGATE_COMMIT
# All checkouts on a machine share these caches, and Cargo takes a file that is older than the last build for unchanged.
# With every source touched, only third-party crates are reused. The lock keeps other builds out until the programs are copied.
RUN --mount=type=cache,target=/usr/local/cargo/registry,sharing=locked \
    --mount=type=cache,target=/tidegate/target,sharing=locked \
    find . -path ./target -prune -o -type f -exec touch {} + \
    && make release \
    && install -D -t /programs target/release/tidegate target/release/tidegate-control target/release/tidegate-edge \
        target/release/tidegate-gateway-controller \
    && strip --strip-debug /programs/*

FROM debian:trixie-slim
RUN apt-get update -qq \
    && apt-get install -y -qq --no-install-recommends ca-certificates libstdc++6 tzdata >/dev/null \
    && rm -rf /var/lib/apt/lists/* \
    && useradd --uid 10001 --create-home --home-dir /var/lib/tidegate --shell /usr/sbin/nologin tidegate
COPY --from=build /programs /usr/local/bin/
# As a number, because Kubernetes cannot check that a name is not root.
USER 10001
WORKDIR /var/lib/tidegate
CMD ["tidegate", "--help"]
