x-client: &client
  image: postgres:15
  user: root
  environment: {PGHOST: db, PGUSER: postgres, PGPASSWORD: "${DB_PASSWORD:?}"}

services:
  proxy:
    image: nginx
    ports: ["8088:80"]
    volumes: ["./nginx.conf:/etc/nginx/conf.d/default.conf:ro"]
    depends_on: [web]

  web:
    image: busybox
    command: sh -c "echo $$VERSION > /pages/version; exec httpd -f -p 8000 -h /pages"
    stop_signal: SIGKILL
    environment: {VERSION: "${VERSION:-1}"}
    volumes: ["pages:/pages"]
    depends_on:
      migrate: {condition: service_completed_successfully}

  db:
    image: postgres:15
    environment: {POSTGRES_PASSWORD: "${DB_PASSWORD:?}"}
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck: {test: [CMD, pg_isready, -h, localhost], interval: 2s, retries: 60}

  migrate:
    <<: *client
    command: psql -c "create table if not exists ticks (due text primary key)"
    depends_on:
      db: {condition: service_healthy}

  tick:
    <<: *client
    command: sh -e /tick.sh
    volumes: ["./tick.sh:/tick.sh:ro", "pages:/pages"]
    restart: on-failure
    depends_on: [web]
    x-ekiden: {schedule: "* * * * *", overlap: queue}

volumes:
  data:
  pages:
