# The gateway in front of the sandbox API. Replace `api` with your own service.
#
#     docker compose up --build
#     API_KEY=$(docker compose exec -T gateway counterfoil key create --account shop --agent bot --data /var/lib/counterfoil)
#     curl http://127.0.0.1:8080/v1/tickets -H "Counterfoil-Key: $API_KEY" -H 'Idempotency-Key: pump-3' \
#          --json '{"project": "apollo", "title": "Pump leaks"}'
#     docker compose exec gateway counterfoil op list --data /var/lib/counterfoil
services:
  gateway:
    build: ../..
    command: [serve, --config, /etc/counterfoil/gate.yaml, --listen, "0.0.0.0:8080"]
    ports: ["127.0.0.1:8080:8080"]
    volumes: ["data:/var/lib/counterfoil", "./gate.yaml:/etc/counterfoil/gate.yaml:ro"]
    depends_on: [api]
    restart: unless-stopped
    stop_grace_period: 90s  # longer than limits.drain_timeout
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
  api:  # publishes no port, so clients cannot bypass the gateway
    build: ../..
    command: [sandbox, --listen, "0.0.0.0:9000"]
    healthcheck: {disable: true}

volumes:
  data:
