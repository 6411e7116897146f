# The `bank` example and the `akt` command. See docs/deployment.md.
FROM rust:1.100.1-bookworm AS build
WORKDIR /src
COPY . .
RUN cargo build --locked --release -p akt -p akt-examples --features akt/cli,akt-examples/bank --bin bank --bin akt

FROM debian:bookworm-slim
# The roots verify PostgreSQL's certificate.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /src/target/release/bank /src/target/release/akt /usr/local/bin/
# As PID 1, a process ignores SIGTERM until it handles it, which a node does once it has joined.
RUN apt-get update && apt-get install -y --no-install-recommends tini && rm -rf /var/lib/apt/lists/*
RUN install -d -o 65532 -g 65532 /var/lib/akt
USER 65532:65532
WORKDIR /var/lib/akt
EXPOSE 3000 7100/udp 7900
ENTRYPOINT ["tini", "--", "bank"]
CMD ["0.0.0.0:3000"]
