# Build from the repository root: docker build -f packaging/Dockerfile -t paxoskv .
#
# Configure a node with the environment variables listed by `paxoskv node --help`. To run three nodes on one machine:
#
#     (umask 077; head -c 32 /dev/urandom | base64 > secret)
#     docker network create paxoskv
#     for n in 1 2 3; do
#         docker run --detach --name node-$n --network paxoskv --user "$(id -u)" \
#             --volume "$PWD/secret:/secret:ro" --volume paxoskv-$n:/data \
#             paxoskv node --peers node-1:7401,node-2:7401,node-3:7401
#     done
#     docker exec node-1 paxoskv status
#
# The nodes run as the user who created the secret, because no other user can read it.
FROM rust:slim-trixie AS build
RUN apt-get update && apt-get install -y --no-install-recommends gcc libc6-dev cmake && rm -rf /var/lib/apt/lists/*
WORKDIR /build
COPY . .
RUN cargo build --locked --release --package paxoskv-cli && cp target/release/paxoskv /paxoskv

FROM debian:trixie-slim
COPY --from=build /paxoskv /usr/bin/paxoskv
# /data is world-writable so that the node can run as any user. A new volume inherits these permissions.
RUN useradd --system paxoskv && install -d -m 1777 /data
USER paxoskv
VOLUME /data
EXPOSE 7401
ENV PAXOSKV_DATA=/data PAXOSKV_LISTEN=0.0.0.0:7401 PAXOSKV_SECRET_FILE=/secret
HEALTHCHECK --interval=10s CMD ["paxoskv", "status", "--at", "127.0.0.1:7401", "--timeout", "2s"]
ENTRYPOINT ["paxoskv"]
CMD ["node"]
