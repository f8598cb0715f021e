# PostgreSQL at postgres://postgres:PASSWORD@db:5432/postgres
services:
  db:
    image: ${IMAGE:-postgres:17}
    restart: always
    x-ekiden: {database: postgres}
    environment:
      POSTGRES_PASSWORD: ${DB_PASSWORD:?}
      PGDATA: /var/lib/postgresql/data/pgdata
    volumes:
      - db-data:/var/lib/postgresql/data
    healthcheck:
      # Over TCP, since the server that makes the first database listens only on its socket.
      test: [CMD, pg_isready, --host=127.0.0.1, --username=postgres]
      interval: 5s
      retries: 12
      start_period: 5m
    mem_reservation: 256m
    shm_size: 256m
    stop_grace_period: 1m
volumes:
  db-data:
    x-ekiden: {size: "${SIZE:-1g}"}
