# MySQL at mysql://app:PASSWORD@db:3306/app
services:
  db:
    image: ${IMAGE:-mysql:8.4}
    restart: always
    x-ekiden: {database: mysql}
    environment:
      MYSQL_DATABASE: app
      MYSQL_USER: app
      MYSQL_PASSWORD: ${DB_PASSWORD:?}
      # MYSQL_RANDOM_ROOT_PASSWORD would print it to the log.
      MYSQL_ROOT_PASSWORD: ${DB_ROOT_PASSWORD:?}
    volumes:
      - db-data:/var/lib/mysql
    healthcheck:
      # Newer images of MariaDB have their client only under its own name.
      test: MYSQL_PWD="$$MYSQL_PASSWORD" "$$(command -v mariadb || echo mysql)" --host=127.0.0.1 --user=app --execute='SELECT 1' app
      interval: 5s
      retries: 12
      start_period: 5m
    mem_reservation: 512m
    stop_grace_period: 1m
volumes:
  db-data:
    x-ekiden: {size: "${SIZE:-1g}"}
