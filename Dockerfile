FROM debian:12-slim AS build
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
# A container without one keeps the rules of earlier images, so that a rebuild does not change them.
RUN printf 'data: /var/lib/counterfoil\nupstreams:\n  default:\n    url: http://127.0.0.1:9000\n' \
    >/etc/counterfoil/gate.yaml
USER 990
WORKDIR /var/lib/counterfoil
VOLUME /var/lib/counterfoil
EXPOSE 8080
# With Authorization, the gateway does not take the check for a load balancer and delay its stop.
HEALTHCHECK CMD ["curl", "-fsS", "http://127.0.0.1:8081/readyz", "-H", "Authorization: none"]
ENTRYPOINT ["counterfoil"]
CMD ["serve", "--config", "/etc/counterfoil/gate.yaml", "--listen", "0.0.0.0:8080"]
