FROM debian:12-slim AS build
# Debian has no GCC 16.
ENV CC=clang-22
WORKDIR /src
COPY tools/setup tools/setup
RUN tools/setup build deb
COPY . .
RUN make deb

FROM debian:12-slim
COPY --from=build /src/build-deb/counterfoil_*.deb /tmp/
RUN useradd --system --uid 990 --user-group --home-dir /var/lib/counterfoil counterfoil \
    && apt-get update \
    && apt-get install -y --no-install-recommends /tmp/counterfoil_*.deb curl \
    && rm -rf /tmp/counterfoil_*.deb /var/lib/apt/lists/*
# Mount your own file here: `counterfoil config example --starter` prints one.
# Without one, clients need no API key: their credentials tell them apart.
RUN printf '%s\n' 'version: 2' 'data: /var/lib/counterfoil' 'undeclared: keyed' 'client_mode: auto' \
    'accounts: {from: credential}' 'upstreams: {default: {url: "http://127.0.0.1:9000"}}' \
    >/etc/counterfoil/gate.yaml
# A generated file's `data` is below the home directory, so it is on the volume under any --user.
ENV HOME=/var/lib/counterfoil
USER 990
WORKDIR /var/lib/counterfoil
VOLUME /var/lib/counterfoil
EXPOSE 8080
# With Authorization, the gateway does not take the check for a load balancer and delay its stop.
HEALTHCHECK CMD ["curl", "-fsS", "http://127.0.0.1:8081/readyz", "-H", "Authorization: none"]
ENTRYPOINT ["counterfoil"]
CMD ["serve", "--config", "/etc/counterfoil/gate.yaml", "--listen", "0.0.0.0:8080"]
