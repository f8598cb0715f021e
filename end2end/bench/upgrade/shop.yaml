# The two writers keep one connection each, and note every commit that they are told of. The web servers
# connect anew for each page, and have none while that fails.
name: shop
x-client: &client
  image: ekiden-test-postgres
  user: root
  stop_signal: SIGKILL
  environment: {PGHOST: db, PGPASSWORD: tiger, PGCONNECT_TIMEOUT: 5}
  depends_on: [db]
services:
  db:
    image: ekiden-test-postgres
    environment: {POSTGRES_PASSWORD: tiger}
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck: {test: pg_isready -h localhost, interval: 5s, timeout: 30s}
    x-ekiden: {constraints: ['hostname:LIKE:.*\.1']}
  writer:
    <<: *client
    scale: 2
    volumes: ["notes:/notes"]
    x-ekiden: {constraints: ['hostname:LIKE:.*\.2']}
    command:
      - sh
      - -c
      - |
        { echo 'create table if not exists commits (n serial, at timestamptz default now());'
          while sleep 0.05; do echo 'insert into commits default values returning n;'; done
        } | psql -qAt >> /notes/acknowledged
  web:
    <<: *client
    scale: 3
    ports: [{published: 8088, target: 80, app_protocol: http}]
    healthcheck: {test: wget -qO- http://127.0.0.1/alive, interval: 5s, timeout: 30s}
    x-ekiden: {constraints: ["hostname:UNIQUE"]}
    command:
      - sh
      - -c
      - |
        mkdir /site; cd /site; touch alive; httpd
        while sleep 0.5; do
          psql -Atc "select '$$HOSTNAME'" > next && mv next index.html || rm -f index.html
        done
volumes: {data: {}, notes: {}}
