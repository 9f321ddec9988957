# A whole set-up to try on one machine: two Kafka clusters, three lockstep nodes that share the work, Prometheus, Grafana.
#
#   docker compose --profile traffic up --build --wait    # with a producer and a consumer on the primary cluster
#   docker compose exec lockstep-1 lockstep status
#   docker compose cp lockstep-1:/keys/admin.token .      # to sign in to the console at https://localhost:7480
#
# docs/deploy.md has the tour. Ports are open to this machine only.
name: lockstep

x-kafka: &kafka
  image: apache/kafka:4.3.1
  restart: unless-stopped
  stop_grace_period: 1m
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  healthcheck:
    test: ["CMD", "/opt/kafka/bin/kafka-broker-api-versions.sh", "--bootstrap-server", "localhost:9092"]
    interval: 1m # it starts a JVM each time
    timeout: 15s
    retries: 3
    start_period: 90s
    start_interval: 3s

x-kafka-environment: &kafka-environment
  KAFKA_NODE_ID: "1"
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT,CONTROLLER:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: PLAINTEXT
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LOG_DIRS: /var/lib/kafka/data
  KAFKA_HEAP_OPTS: -Xms256m -Xmx512m
  # One broker holds the only replica of everything.
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: "1"
  KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: "1"
  KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: "1"
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR: "1"
  KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR: "1"
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: "0"

x-traffic: &traffic
  image: apache/kafka:4.3.1
  profiles: [traffic]
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp, /opt/kafka/logs]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  environment: {KAFKA_HEAP_OPTS: -Xms64m -Xmx128m}
  logging: {driver: none} # they print what passes through
  depends_on:
    kafka-primary: {condition: service_healthy}

x-image: &image
  image: lockstep:compose
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-lockstep: &lockstep
  <<: *image
  pull_policy: never # keygen builds it
  command: [run]
  restart: unless-stopped
  # Longer than lockstep takes for a clean end; cut short, the next start seals and recovers what was open.
  stop_grace_period: 1m
  mem_limit: 512m
  ulimits: {nofile: 65536}
  healthcheck:
    test: ["CMD", "lockstep", "ready", "--server", "http://127.0.0.1:7482"]
    interval: 5s
    timeout: 12s
    retries: 3
    start_period: 1m
    start_interval: 1s
  depends_on:
    kafka-primary: {condition: service_healthy}
    kafka-backup: {condition: service_healthy}
    keygen: {condition: service_completed_successfully}

services:
  kafka-primary:
    <<: *kafka
    environment:
      <<: *kafka-environment
      CLUSTER_ID: cHJpbWFyeS1jbHVzdGVyLQ # clusters are told apart by it, and the image's default is one for all
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-primary:9093
      KAFKA_LISTENERS: PLAINTEXT://:9092,HOST://:19092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka-primary:9092,HOST://localhost:19092
      KAFKA_NUM_PARTITIONS: "6"
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "true"
    ports: ["127.0.0.1:19092:19092"]
    volumes: ["kafka-primary:/var/lib/kafka/data"]

  kafka-backup:
    <<: *kafka
    environment:
      <<: *kafka-environment
      CLUSTER_ID: YmFja3VwLWNsdXN0ZXItLQ
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-backup:9093
      KAFKA_LISTENERS: PLAINTEXT://:9092,HOST://:29092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka-backup:9092,HOST://localhost:29092
      KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false" # topics come by lockstep, or not at all
    ports: ["127.0.0.1:29092:29092"]
    volumes: ["kafka-backup:/var/lib/kafka/data"]

  # Creates the API's certificate, the tokens and the cluster secret at the first start, and keeps them afterwards.
  # Only this service builds the image: Compose builds in parallel, and builds of one name can fail each other.
  keygen:
    <<: *image
    build:
      context: .
      dockerfile: deploy/Dockerfile
      args: {COMMIT: compose}
    command: [keygen, /keys]
    restart: "no"
    network_mode: none
    volumes: ["keys:/keys"]

  # LOCKSTEP_TOKEN_FILE is for the commands of docker compose exec. Every node serves the console.
  lockstep-1:
    <<: *lockstep
    environment: {LOCKSTEP_NODE__ID: n1, LOCKSTEP_TOKEN_FILE: /keys/admin.token}
    ports: ["127.0.0.1:7480:7480"]
    volumes: ["./deploy/lockstep:/etc/lockstep:ro", "keys:/keys:ro", "lockstep-1:/var/lib/lockstep"]

  lockstep-2:
    <<: *lockstep
    environment: {LOCKSTEP_NODE__ID: n2, LOCKSTEP_TOKEN_FILE: /keys/admin.token}
    ports: ["127.0.0.1:17480:7480"]
    volumes: ["./deploy/lockstep:/etc/lockstep:ro", "keys:/keys:ro", "lockstep-2:/var/lib/lockstep"]

  lockstep-3:
    <<: *lockstep
    environment: {LOCKSTEP_NODE__ID: n3, LOCKSTEP_TOKEN_FILE: /keys/admin.token}
    ports: ["127.0.0.1:27480:7480"]
    volumes: ["./deploy/lockstep:/etc/lockstep:ro", "keys:/keys:ro", "lockstep-3:/var/lib/lockstep"]

  prometheus:
    image: prom/prometheus:v3.15.0
    restart: unless-stopped
    command: ["--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/prometheus", "--storage.tsdb.retention.time=7d"]
    stop_grace_period: 1m
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    healthcheck:
      test: ["CMD", "wget", "-q", "-O", "/dev/null", "http://127.0.0.1:9090/-/ready"]
      interval: 10s
      timeout: 5s
      retries: 3
      start_period: 30s
      start_interval: 1s
    ports: ["127.0.0.1:9090:9090"]
    volumes: ["./deploy/prometheus:/etc/prometheus:ro", "prometheus:/prometheus"]

  grafana:
    image: grafana/grafana:13.2.3
    restart: unless-stopped
    stop_grace_period: 30s
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    environment:
      GF_LOG_MODE: console
      # Whoever can reach the port may look, and nobody may change anything: there is no password to choose, or to leak.
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
      GF_AUTH_DISABLE_LOGIN_FORM: "true"
      GF_AUTH_BASIC_ENABLED: "false"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/dashboards/lockstep.json
      # It asks nobody outside.
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
      GF_ANALYTICS_CHECK_FOR_PLUGIN_UPDATES: "false"
      GF_PLUGINS_PREINSTALL_DISABLED: "true"
      GF_NEWS_NEWS_FEED_ENABLED: "false"
      GF_SECURITY_DISABLE_GRAVATAR: "true"
    healthcheck:
      test: ["CMD", "wget", "-q", "-O", "/dev/null", "http://127.0.0.1:3000/api/health"]
      interval: 10s
      timeout: 5s
      retries: 3
      start_period: 1m
      start_interval: 1s
    depends_on:
      prometheus: {condition: service_healthy}
    ports: ["127.0.0.1:3000:3000"]
    volumes:
      - ./deploy/grafana/provisioning:/etc/grafana/provisioning:ro
      - ./deploy/grafana/dashboards:/var/lib/dashboards:ro
      - grafana:/var/lib/grafana

  producer:
    <<: *traffic
    command:
      - /opt/kafka/bin/kafka-producer-perf-test.sh
      - --bootstrap-server=kafka-primary:9092
      - --topic=orders
      - --record-size=300
      - --throughput=500
      - --num-records=2000000000
      - --command-property
      - acks=all
      - compression.type=lz4

  consumer:
    <<: *traffic
    command:
      - /opt/kafka/bin/kafka-console-consumer.sh
      - --bootstrap-server=kafka-primary:9092
      - --topic=orders
      - --group=billing
      - --from-beginning

volumes:
  kafka-primary:
  kafka-backup:
  keys:
  lockstep-1:
  lockstep-2:
  lockstep-3:
  prometheus:
  grafana:
