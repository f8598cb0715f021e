# What Marathon says about itself: its settings, its leader, its schemas, its metrics and its log levels.
x-ports: [8080]
tags: [{name: Marathon, description: "Marathon is the part of a master that runs apps, pods and jobs."}]
paths:
  /ping:
    get:
      operationId: ping
      x-role: anyone
      summary: Tells whether the server answers.
      responses:
        "200":
          description: The word `pong`.
          content:
            text/plain: {schema: {type: string}, example: pong}
            application/json: {schema: {type: string}}
            text/html: {schema: {type: string}}
        "204": {description: The request accepts none of these types.}
  /help:
    get:
      operationId: getMarathonHelp
      x-role: viewer
      summary: Lists all operations as text.
      responses:
        "200": {description: The paths with their methods., content: {text/plain: {schema: {type: string}}}}
  /v2/info:
    get:
      operationId: getMarathonInfo
      x-role: viewer
      summary: Shows Marathon's version and settings.
      responses:
        "200":
          description: The version and the settings.
          content: {application/json: {schema: {$ref: "#/components/schemas/MarathonInfo"}}}
  /v2/leader:
    get:
      operationId: getMarathonLeader
      x-role: anyone
      summary: Names the leader.
      responses:
        "200": {$ref: "#/components/responses/MarathonLeader"}
    delete:
      operationId: abdicateMarathon
      x-role: operator
      summary: Makes the leader step down.
      description: The process keeps running, and may be elected again. Tasks are not disturbed.
      parameters: [{name: backup, in: query, schema: {type: string}, description: Where the leader writes a backup first.}]
      responses:
        "200":
          description: The leader steps down.
          content: {application/json: {schema: {$ref: "#/components/schemas/MarathonAbdication"}}}
  /v2/plugins:
    get:
      operationId: listPlugins
      x-role: viewer
      summary: Lists the plugins, of which there are none.
      responses:
        "200":
          description: An empty list.
          content: {application/json: {schema: {$ref: "#/components/schemas/PluginList"}}}
  /v2/schemas:
    get:
      operationId: listSchemas
      x-role: viewer
      summary: Lists the names of the JSON Schemas.
      responses:
        "200":
          description: The names.
          content: {application/json: {schema: {type: array, items: {type: string}}}}
  /v2/schemas/{schema}:
    parameters: [{$ref: "#/components/parameters/schema"}]
    get:
      operationId: getSchema
      x-role: viewer
      summary: Shows the JSON Schema of an app or a group, for editors and linters.
      responses:
        "200":
          description: A JSON Schema of draft 7, with the rules and the default of each member.
          content: {application/json: {schema: {type: object, x-free-form: true}}}
  /metrics:
    get:
      operationId: getMarathonMetrics
      x-role: viewer
      summary: Shows Marathon's metrics.
      responses:
        "200":
          description: The metrics. A request whose header `Accept` has `version=0.0.4` gets the format of Prometheus.
          content:
            application/json: {schema: {$ref: "#/components/schemas/MarathonMetrics"}}
            text/plain: {schema: {type: string}}
  /metrics/prometheus:
    get:
      operationId: scrapeMarathon
      x-role: viewer
      summary: Shows Marathon's metrics for Prometheus.
      responses:
        "200": {description: The metrics in the text format of Prometheus., content: {text/plain: {schema: {type: string}}}}
  /logging:
    get:
      operationId: listLogLevels
      x-role: operator
      summary: Lists the log levels of the process that answers.
      responses:
        "200":
          description: The level of each logger.
          content: {application/json: {schema: {$ref: "#/components/schemas/TextMap"}}}
    post:
      operationId: setLogLevel
      x-role: operator
      summary: Changes a log level of the process that answers.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/LogLevelChange"}
            example: {logger: mesosphere.marathon, level: debug, durationSeconds: 60}
      responses:
        "200":
          description: The level is in force.
          content: {application/json: {schema: {$ref: "#/components/schemas/LogLevelChange"}}}
components:
  parameters:
    schema:
      {name: schema, in: path, required: true, schema: {type: string, enum: [app, group]}, example: app,
       description: The schema's name.}
  responses:
    MarathonLeader:
      description: The leader.
      content: {application/json: {schema: {$ref: "#/components/schemas/MarathonLeader"}, example: {leader: "master1:8080"}}}
  schemas:
    MarathonLeader:
      type: object
      required: [leader]
      properties:
        leader: {type: string, description: The leader's host and port.}
    MarathonAbdication:
      type: object
      required: [message, details]
      properties:
        message: {type: string}
        details: {type: array, items: {type: string}, maxItems: 0}
    PluginList:
      type: object
      required: [plugins]
      properties:
        plugins: {type: array, items: {type: string}, maxItems: 0}
    LogLevelChange:
      type: object
      required: [logger, level]
      properties:
        logger: {type: string, minLength: 1, description: "`ROOT`, `mesosphere.marathon`, or a listed logger."}
        level: {type: string, enum: ["off", fatal, error, warn, info, debug, trace, all]}
        durationSeconds: {type: integer, minimum: 1, maximum: 2147483647, description: The old level returns after this time.}

    MarathonInfo:
      type: object
      required: [name, version, buildref, elected, leader, frameworkId, marathon_config, zookeeper_config, http_config]
      properties:
        name: {type: string}
        version: {type: string, description: The version of Marathon whose API this is.}
        buildref: {type: string, description: The version of Ekiden.}
        elected: {type: boolean, description: Whether the process that answers is the leader.}
        leader: {type: [string, "null"], description: The leader's host and port.}
        frameworkId: {type: [string, "null"], description: Marathon's id in Mesos.}
        marathon_config: {$ref: "#/components/schemas/MarathonSettings"}
        zookeeper_config: {$ref: "#/components/schemas/MarathonStoreSettings"}
        http_config: {$ref: "#/components/schemas/MarathonPorts"}
    MarathonSettings:
      description: >-
        The flags, under the names of the original Marathon. A flag that has no effect has the original's default. Times are in
        milliseconds, except for `failover_timeout`.
      type: object
      required:
        [access_control_allow_origin, checkpoint, decline_offer_duration, default_network_name, env_vars_prefix, executor,
         failover_timeout, features, framework_name, ha, hostname, launch_token, launch_token_refresh_interval,
         leader_proxy_connection_timeout_ms, leader_proxy_read_timeout_ms, local_port_max, local_port_min, maintenance_mode,
         master, max_instances_per_offer, mesos_bridge_name, mesos_heartbeat_failure_threshold, mesos_heartbeat_interval,
         mesos_leader_ui_url, mesos_role, mesos_user, min_revive_offers_interval, new_group_enforce_role, offer_matching_timeout,
         on_elected_prepare_timeout, reconciliation_initial_delay, reconciliation_interval, scale_apps_initial_delay,
         scale_apps_interval, store_cache, task_launch_confirm_timeout, task_launch_timeout, task_lost_expunge_initial_delay,
         task_lost_expunge_interval, task_reservation_timeout, webui_url]
      properties:
        access_control_allow_origin: {type: [array, "null"], items: {type: string}}
        checkpoint: {type: boolean}
        decline_offer_duration: {type: integer}
        default_network_name: {type: [string, "null"]}
        env_vars_prefix: {type: [string, "null"]}
        executor: {type: string}
        failover_timeout: {type: integer, description: For how many seconds Mesos keeps the tasks of an absent Marathon.}
        features: {type: array, items: {type: string}}
        framework_name: {type: string}
        ha: {type: boolean}
        hostname: {type: string}
        launch_token: {type: integer}
        launch_token_refresh_interval: {type: integer}
        leader_proxy_connection_timeout_ms: {type: integer}
        leader_proxy_read_timeout_ms: {type: integer}
        local_port_max: {type: integer, description: The highest service port that is assigned.}
        local_port_min: {type: integer, description: The lowest service port that is assigned.}
        maintenance_mode: {type: boolean}
        master: {type: string}
        max_instances_per_offer: {type: integer}
        mesos_bridge_name: {type: string}
        mesos_heartbeat_failure_threshold: {type: integer}
        mesos_heartbeat_interval: {type: integer}
        mesos_leader_ui_url: {type: [string, "null"]}
        mesos_role: {type: string}
        mesos_user: {type: string}
        min_revive_offers_interval: {type: integer}
        new_group_enforce_role: {type: string}
        offer_matching_timeout: {type: integer}
        on_elected_prepare_timeout: {type: integer}
        reconciliation_initial_delay: {type: integer}
        reconciliation_interval: {type: integer}
        scale_apps_initial_delay: {type: integer}
        scale_apps_interval: {type: integer}
        store_cache: {type: boolean}
        task_launch_confirm_timeout: {type: integer}
        task_launch_timeout: {type: integer}
        task_lost_expunge_initial_delay: {type: integer}
        task_lost_expunge_interval: {type: integer}
        task_reservation_timeout: {type: integer}
        webui_url: {type: [string, "null"]}
    MarathonStoreSettings:
      description: Times are in milliseconds, and sizes in bytes.
      type: object
      required:
        [zk, zk_compression, zk_compression_threshold, zk_connection_timeout, zk_max_node_size, zk_max_versions,
         zk_session_timeout, zk_timeout]
      properties:
        zk: {type: string, description: "The address of the store, without credentials."}
        zk_compression: {type: boolean}
        zk_compression_threshold: {type: integer}
        zk_connection_timeout: {type: integer}
        zk_max_node_size: {type: integer}
        zk_max_versions: {type: integer, description: How many versions of an app are listed.}
        zk_session_timeout: {type: integer}
        zk_timeout: {type: integer}
    MarathonPorts:
      type: object
      required: [http_port, https_port]
      properties:
        http_port: {type: integer}
        https_port: {type: [integer, "null"]}

    MarathonMetrics:
      description: The metrics by their kinds and names, in the format of Dropwizard.
      type: object
      required: [version, counters, gauges, histograms]
      properties:
        version: {type: string, description: The version of the format.}
        counters: {type: object, additionalProperties: {$ref: "#/components/schemas/MarathonCounter"}}
        gauges: {type: object, additionalProperties: {$ref: "#/components/schemas/MarathonGauge"}}
        meters: {type: object, additionalProperties: {$ref: "#/components/schemas/MarathonMeter"}}
        timers: {type: object, additionalProperties: {$ref: "#/components/schemas/MarathonTimer"}}
        histograms: {type: object, additionalProperties: {$ref: "#/components/schemas/MarathonTimer"}, maxProperties: 0}
    MarathonCounter: {type: object, required: [count], properties: {count: {type: integer}}}
    MarathonGauge: {type: object, required: [value], properties: {value: {type: integer}}}
    MarathonMeter:
      description: How often something happens in a second, over the last 1, 5 and 15 minutes and since the start.
      type: object
      required: [count, m1_rate, m5_rate, m15_rate, mean_rate, units]
      properties:
        count: {type: integer}
        m1_rate: {type: number}
        m5_rate: {type: number}
        m15_rate: {type: number}
        mean_rate: {type: number}
        units: {type: string}
    MarathonTimer:
      description: The rates of a meter, and how many seconds the latest calls took.
      type: object
      required:
        [count, m1_rate, m5_rate, m15_rate, mean_rate, rate_units, min, max, mean, stddev, p50, p75, p95, p98, p99, p999,
         duration_units]
      properties:
        count: {type: integer}
        m1_rate: {type: number}
        m5_rate: {type: number}
        m15_rate: {type: number}
        mean_rate: {type: number}
        rate_units: {type: string}
        min: {type: number}
        max: {type: number}
        mean: {type: number}
        stddev: {type: number}
        p50: {type: number}
        p75: {type: number}
        p95: {type: number}
        p98: {type: number}
        p99: {type: number}
        p999: {type: number}
        duration_units: {type: string}
