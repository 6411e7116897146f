# docker build --build-context akt=../akt .
FROM rust:1.95-bookworm AS build
COPY --from=akt . /src/akt
COPY . /src/service
WORKDIR /src/service
RUN --mount=type=cache,target=/usr/local/cargo/registry --mount=type=cache,target=/src/service/target \
    cargo build --release && cp target/release/service /usr/local/bin/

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
