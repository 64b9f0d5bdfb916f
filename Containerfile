# The image on a base of your choice, from the binaries of ./publish.sh:
#   docker build --tag flymq:0.2.0 --file Containerfile .
# The base's glibc must not be older than that of the machine which compiled them.
ARG BASE=debian:13-slim
FROM ${BASE}
RUN apt-get update \
 && apt-get install -y --no-install-recommends ca-certificates openssl \
 && rm -rf /var/lib/apt/lists/* \
 && groupadd --gid 10001 flymq \
 && useradd --uid 10001 --gid flymq --home-dir /nonexistent --shell /usr/sbin/nologin flymq \
 && install -d -m 750 -o flymq -g flymq /var/lib/flymq
COPY dist/flymq dist/flymq-cli /usr/bin/
COPY deploy/container/flymq.json /etc/flymq/
COPY LICENSE dist/THIRD-PARTY-NOTICES /usr/share/doc/flymq/
HEALTHCHECK --interval=10s --timeout=5s --start-period=5m CMD ["/usr/bin/flymq","health"]
ENV FLYMQ_DEFAULT_DATA_DIR=/var/lib/flymq
USER 10001:10001
VOLUME /var/lib/flymq
EXPOSE 8080 8081 9092
ENTRYPOINT ["/usr/bin/flymq"]
