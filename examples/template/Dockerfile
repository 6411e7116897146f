# docker build --build-context akt=../akt .
FROM rust:1.100-bookworm AS build
COPY --from=akt . /src/akt
COPY . /src/service
# Cargo detects changes by modification time. COPY keeps those times, so a changed file can look older
# than the cached build, which may also be another project's. Cargo therefore builds new copies of the
# sources. The copy of akt is kept while its contents are the same, so that akt is not compiled again.
RUN --mount=type=cache,target=/usr/local/cargo/registry,sharing=locked \
    --mount=type=cache,id=akt-service,target=/cache,sharing=locked \
    if ! diff -rq /src/akt /cache/akt >/dev/null 2>&1; then rm -rf /cache/akt && cp -r /src/akt /cache; fi \
    && rm -rf /cache/service && cp -r /src/service /cache && cd /cache/service \
    && cargo build --release --no-default-features --target-dir /cache/target \
    && cp /cache/target/release/service /usr/local/bin/

FROM debian:bookworm-slim
# The roots verify PostgreSQL's certificate, and curl runs the health check. As PID 1, the service
# would ignore SIGTERM until it has joined its cluster, so tini starts it.
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates curl tini && rm -rf /var/lib/apt/lists/*
COPY --from=build /usr/local/bin/service /usr/local/bin/
RUN install -d -o 65532 -g 65532 /var/lib/service
USER 65532:65532
ENV HTTP_LISTEN=0.0.0.0:3000 AKT_ADMIN_LISTEN=127.0.0.1:7900 AKT_DATA_DIR=/var/lib/service
WORKDIR /var/lib/service
HEALTHCHECK --interval=2s --start-period=60s CMD ["curl", "--fail", "--silent", "http://127.0.0.1:7900/ready"]
ENTRYPOINT ["tini", "--", "/usr/local/bin/service"]
