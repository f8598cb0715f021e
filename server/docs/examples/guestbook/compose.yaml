services:
  web:
    build: web
    ports: [8000]
    environment: {PGHOST: db, PGUSER: postgres}
    secrets: [db-password]
    healthcheck: {test: [CMD, busybox, wget, -qO-, "http://127.0.0.1:8000/?health"], interval: 5s}
    deploy: {replicas: 2}
    depends_on:
      db: {condition: service_healthy}

  db:
    image: postgres:17
    environment: {POSTGRES_PASSWORD_FILE: /run/secrets/db-password}
    secrets: [db-password]
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck: {test: [CMD, pg_isready, -h, localhost], interval: 5s, retries: 30}

volumes:
  data:

secrets:
  db-password: {file: db-password}
