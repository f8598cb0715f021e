# Uses each key of `keys.txt`. Keys that rule each other out are in different services.
version: "3"
name: all
include: [{path: other.yaml, project_directory: ., env_file: vars}]
x-ekiden: {keep: [./kept], sync: [./synced], snapshots: {data: never}}
models: {m: {model: ai/a, name: m, context_size: 1024, runtime_flags: [-v]}}
networks:
  inner:
    name: inner
    attachable: true
    driver: macvlan
    driver_opts: {parent: eth0}
    enable_ipv4: true
    enable_ipv6: true
    internal: false
    labels: {a: b}
    ipam:
      driver: default
      options: {a: b}
      config: [{subnet: 10.0.0.0/24, ip_range: 10.0.0.0/25, gateway: 10.0.0.1, aux_addresses: {a: 10.0.0.2}}]
  outer: {external: {name: shared}}
volumes:
  data: {name: data, labels: {a: b}, x-ekiden: {size: 2g}}
  share: {driver: local, driver_opts: {type: nfs, o: addr=10.0.0.9, device: ":/share"}}
  old: {external: {name: old}}
configs:
  inline: {content: a, labels: {a: b}, template_driver: golang, name: inline}
  stored: {file: vars}
  passed: {environment: VALUE}
  foreign: {external: {name: foreign}}
secrets:
  stored: {file: vars, labels: {a: b}, name: stored, driver: vault, driver_opts: {a: b}, template_driver: golang}
  passed: {environment: VALUE}
  foreign: {external: {name: foreign}}
jobs:
  backup:
    image: i
    triggers:
      manual: false
      schedule: [{cron: 0 3 * * *, timezone: Europe/Paris, concurrency: queue, missed_fires: skip}]
services:
  db: {image: i, healthcheck: {test: "true"}, x-ekiden: {database: postgres}, volumes: ["data:/data"]}
  report: {image: i, x-ekiden: {schedule: "@daily", timezone: UTC, overlap: queue}}
  scaled:
    image: i
    cpus: 1
    x-ekiden: {autoscale: {min: 1, max: 2, cpu_percent: 70, scale_down_after: 5m}}
  counted:
    extends: {file: other.yaml, service: base}
    x-ekiden:
      {autoscale: {max: 2, requests_in_flight: 9}, domains: [a.test], vhost: b.test, port: 80, constraints: ["a:UNIQUE"]}
  guest: {image: i, network_mode: "service:db", volumes_from: [db], scale: 1, profiles: [all]}
  built:
    build:
      context: .
      dockerfile: D
      additional_contexts: {base: "service:inline"}
      args: {A: b}
      cache_from: [a]
      cache_to: [type=inline]
      entitlements: [network.host]
      extra_hosts: ["h=10.0.0.1"]
      isolation: default
      labels: {a: b}
      network: host
      no_cache: true
      no_cache_filter: [test]
      platforms: [linux/amd64]
      privileged: true
      provenance: true
      pull: true
      sbom: true
      secrets: [{source: stored, target: t, uid: "1", gid: "1", mode: 0440}]
      shm_size: 64m
      ssh: [default]
      tags: [a:1]
      target: web
      ulimits: {nofile: {soft: 1, hard: 2}}
    pull_policy: build
    pull_refresh_after: 1h
    platform: linux/amd64
    volumes: ["./kept:/kept", "./synced:/synced", "share:/share", "old:/old"]
  inline: {build: {dockerfile_inline: FROM i}}
  swarm:
    image: i
    deploy:
      mode: replicated
      replicas: 2
      endpoint_mode: dnsrr
      labels: {a: b}
      placement: {constraints: [node.labels.a == b], max_replicas_per_node: 1, preferences: [{spread: node.labels.a}]}
      resources:
        limits: {cpus: 1, memory: 1g, pids: 99}
        reservations:
          cpus: 0.5
          memory: 512m
          devices:
            - {capabilities: [gpu], driver: nvidia, count: 1, options: {a: b}}
            - {capabilities: [gpu], device_ids: ["0"]}
          generic_resources: [{discrete_resource_spec: {kind: a, value: 1}}]
      restart_policy: {condition: on-failure, delay: 5s, max_attempts: 3, window: 1m}
      rollback_config: &rollout
        {delay: 1s, failure_action: pause, max_failure_ratio: 0.1, monitor: 1s, order: start-first, parallelism: 1}
      update_config: *rollout
  web:
    image: i
    annotations: {a: b}
    attach: false
    blkio_config:
      weight: 300
      weight_device: [{path: /dev/sda, weight: 400}]
      device_read_bps: &rate [{path: /dev/sda, rate: 120}]
      device_read_iops: *rate
      device_write_bps: *rate
      device_write_iops: *rate
    cap_add: [NET_ADMIN]
    cap_drop: [MKNOD]
    cgroup: host
    cgroup_parent: a
    command: serve
    configs: [{source: inline, target: /a, uid: "1", gid: "1", mode: 0440}, stored, passed]
    container_name: web
    cpu_count: 1
    cpu_percent: 50
    cpu_period: 100000
    cpu_quota: 50000
    cpu_rt_period: 1400us
    cpu_rt_runtime: 400ms
    cpu_shares: 512
    cpuset: "0"
    credential_spec: {config: a, file: b, registry: c}
    depends_on: {db: {condition: service_healthy, required: true, restart: true}}
    develop:
      watch:
        - {action: sync+exec, path: ., target: /a, ignore: [a], include: [b], initial_sync: true,
           exec: {command: a, environment: {A: b}, privileged: true, user: root, working_dir: /a}}
    device_cgroup_rules: ["c 1:3 mr"]
    devices: [{source: /dev/a, target: /dev/b, permissions: r}]
    dns: 10.0.0.53
    dns_opt: [use-vc]
    dns_search: a.test
    domainname: a.test
    entrypoint: start
    env_file: [{path: vars, required: false, format: raw}]
    environment: {A: b}
    expose: [81]
    external_links: [other]
    extra_hosts: ["h=10.0.0.1"]
    gpus: [{driver: nvidia, count: 1, capabilities: [gpu], options: {a: b}}, {device_ids: ["0"]}]
    group_add: [mail]
    healthcheck:
      {test: "true", disable: false, interval: 5s, retries: 3, start_interval: 1s, start_period: 9s, timeout: 2s}
    hostname: web
    init: true
    ipc: shareable
    isolation: default
    label_file: vars
    labels: {a: b}
    links: [db]
    logging: {driver: json-file, options: {max-size: 1m}}
    mac_address: "02:42:ac:11:00:02"
    mem_limit: 1g
    mem_reservation: 256m
    mem_swappiness: 0
    memswap_limit: 2g
    models: {m: {endpoint_var: URL, model_var: MODEL}}
    networks:
      outer:
      inner:
        aliases: [www]
        driver_opts: {a: b}
        gw_priority: 1
        interface_name: eth1
        ipv4_address: 10.0.0.5
        ipv6_address: "fd00::5"
        link_local_ips: [169.254.0.5]
        mac_address: "02:42:ac:11:00:03"
        priority: 1
        use_service_name_alias: false
    oom_kill_disable: true
    oom_score_adj: 1
    pid: host
    pids_limit: 99
    ports: [{name: web, target: 80, published: 8088, host_ip: 127.0.0.1, protocol: tcp, app_protocol: http, mode: host}]
    post_start: &hook [{command: a, environment: {A: b}, privileged: true, user: root, working_dir: /a}]
    pre_stop: *hook
    privileged: false
    provider: {type: a, options: {a: b}}
    read_only: true
    restart: always
    runtime: runc
    secrets: [{source: stored, target: s, uid: "1", gid: "1", mode: 0440}, passed, foreign]
    security_opt: [no-new-privileges]
    shm_size: 64m
    stdin_open: true
    stop_grace_period: 9s
    stop_signal: SIGINT
    storage_opt: {size: 1G}
    sysctls: {net.core.somaxconn: 99}
    tmpfs: /run
    tty: true
    ulimits: {nofile: {soft: 1, hard: 2}}
    umask: "0027"
    use_api_socket: true
    user: "1"
    userns_mode: host
    uts: host
    volumes:
      - {type: bind, source: /run/a, target: /b, read_only: true, consistency: cached,
         bind: {create_host_path: true, propagation: rslave, recursive: enabled, selinux: z}}
      - {type: volume, source: data, target: /v, volume: {nocopy: true, subpath: a, labels: {a: b}}, image: {subpath: a}}
      - {type: tmpfs, target: /t, tmpfs: {size: 1m, mode: 0777}}
    working_dir: /a
  prepared: {image: i, pre_start: [{command: migrate, per_replica: true}]}
