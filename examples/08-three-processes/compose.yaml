# export COXSWAIN_SECRET=$(openssl rand -hex 24) COXSWAIN_TOKEN=$(openssl rand -hex 24)
# docker compose -f examples/08-three-processes/compose.yaml up --detach
# npx coxswain status
x-member: &member
  build:
    context: ../..
    dockerfile: examples/08-three-processes/Dockerfile
  environment: &environment
    COXSWAIN_MEMBERS: a=a:7400,b=b:7400,c=c:7400
    COXSWAIN_SECRET: ${COXSWAIN_SECRET:?a random text that all members know}
    COXSWAIN_TOKEN: ${COXSWAIN_TOKEN:?a random text that clients send}
    # Clients use plain HTTP, so the ports are published to this machine only.
    COXSWAIN_INSECURE: "true"
    COXSWAIN_HTTP_URLS: http://127.0.0.1:7480,http://127.0.0.1:7481,http://127.0.0.1:7482
  restart: unless-stopped
  ulimits: { nofile: 65536 }
  # A leader hands over before it ends.
  stop_grace_period: 30s
  healthcheck:
    test:
      [CMD, node, -e, "fetch('http://localhost:7480/live').then((r) => process.exit(r.ok ? 0 : 1))"]
    interval: 10s

services:
  a:
    <<: *member
    environment: { <<: *environment, COXSWAIN_ID: a }
    volumes: ["data-a:/data"]
    ports: ["127.0.0.1:7480:7480"]
  b:
    <<: *member
    environment: { <<: *environment, COXSWAIN_ID: b }
    volumes: ["data-b:/data"]
    ports: ["127.0.0.1:7481:7480"]
  c:
    <<: *member
    environment: { <<: *environment, COXSWAIN_ID: c }
    volumes: ["data-c:/data"]
    ports: ["127.0.0.1:7482:7480"]

# Compose would take a name of one letter for a Windows drive.
volumes: { data-a: {}, data-b: {}, data-c: {} }
