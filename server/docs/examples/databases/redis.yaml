# Redis at redis://default:PASSWORD@db:6379/0
services:
  db:
    image: ${IMAGE:-redis:7}
    restart: always
    x-ekiden: {database: redis}
    user: redis
    # The image has no variable for the server's password. This one is that of redis-cli.
    command: [sh, -c, 'exec redis-server --dir /data --appendonly yes --requirepass "$$REDISCLI_AUTH"']
    environment:
      REDISCLI_AUTH: ${DB_PASSWORD:?}
    volumes:
      - db-data:/data
    healthcheck:
      test: redis-cli ping | grep -q PONG
      interval: 5s
      retries: 12
      start_period: 5m
    stop_grace_period: 1m
volumes:
  db-data:
    x-ekiden: {size: "${SIZE:-1g}"}
