# Three brokers with their console, Prometheus and Grafana, to try Quire on one machine. In a clone:
#
#   docker compose --file deploy/compose/compose.yaml up --build --wait
#
# Nothing here has TLS or logins, so all ports are published on loopback only. See docs/operate/deployment.md.
name: quire

x-broker: &broker
  image: quire:0.6.0
  # The image is built here. A registry may have a stranger's image of this name.
  pull_policy: never
  restart: unless-stopped
  # SIGTERM hands leadership over, syncs and closes; only a broker that hangs is killed.
  stop_grace_period: 30s
  read_only: true
  tmpfs: [/tmp] # for `quire doctor`
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits:
    nofile: 262144

x-settings: &settings
  QUIRE_PEERS: 1@broker-1:9801,2@broker-2:9801,3@broker-3:9801
  QUIRE_PEER_LISTEN: 0.0.0.0:9801
  QUIRE_BROKERS: broker-1:9701,broker-2:9702,broker-3:9703 # for `docker compose exec broker-1 quire …`

# Each broker has its own port for clients, so that its address is the same in the containers and on the host.
services:
  broker-1:
    <<: *broker
    build: ../..
    environment: { <<: *settings, QUIRE_NODE_ID: "1", QUIRE_LISTEN: "0.0.0.0:9701", QUIRE_ADVERTISE: "broker-1:9701" }
    ports: ["127.0.0.1:9701:9701", "127.0.0.1:9601:9601"]
    volumes: ["broker-1:/var/lib/quire"]

  broker-2:
    <<: *broker
    environment: { <<: *settings, QUIRE_NODE_ID: "2", QUIRE_LISTEN: "0.0.0.0:9702", QUIRE_ADVERTISE: "broker-2:9702" }
    ports: ["127.0.0.1:9702:9702", "127.0.0.1:9602:9601"]
    volumes: ["broker-2:/var/lib/quire"]

  broker-3:
    <<: *broker
    environment: { <<: *settings, QUIRE_NODE_ID: "3", QUIRE_LISTEN: "0.0.0.0:9703", QUIRE_ADVERTISE: "broker-3:9703" }
    ports: ["127.0.0.1:9703:9703", "127.0.0.1:9603:9601"]
    volumes: ["broker-3:/var/lib/quire"]

  prometheus:
    image: docker.io/prom/prometheus:v3.5.0
    restart: unless-stopped
    command: ["--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/prometheus"]
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../alerts.yml:/etc/prometheus/alerts.yml:ro
      - prometheus:/prometheus

  grafana:
    image: docker.io/grafana/grafana:12.1.0
    restart: unless-stopped
    environment:
      # Visitors may look, and nobody can log in with the known password of the administrator.
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_DISABLE_LOGIN_FORM: "true"
      GF_AUTH_BASIC_ENABLED: "false"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/quire.json
    ports: ["127.0.0.1:3000:3000"]
    volumes:
      - ./grafana-datasource.yml:/etc/grafana/provisioning/datasources/quire.yml:ro
      - ./grafana-dashboards.yml:/etc/grafana/provisioning/dashboards/quire.yml:ro
      - ../grafana.json:/etc/grafana/dashboards/quire.json:ro

volumes:
  broker-1:
  broker-2:
  broker-3:
  prometheus:
