# The balancers, name servers and webhooks that follow the cluster.
x-ports: [8080, 5050]
tags: [{name: Consumers, description: "The balancers, name servers and webhooks that follow the cluster."}]
paths:
  /ekiden/v1/consumers:
    get:
      operationId: listConsumers
      x-role: operator
      summary: Lists the balancers, name servers and webhooks, each with its problem.
      responses:
        "200":
          description: The consumers, by kind and name.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/ConsumerList"}
              example: {consumers: [{kind: balancer, name: "edge-1:9090", problem: null, since: "2026-12-24T18:00:00.000Z"}]}
  /ekiden/v1/consumers/{kind}/{name}:
    parameters:
      - {name: kind, in: path, required: true, schema: {type: string, enum: [balancer, name_server]}, example: balancer,
         description: "Balancers belong to port 8080, and name servers to port 5050."}
      - {name: name, in: path, required: true, schema: {type: string, maxLength: 128}, example: "edge-1:9090",
         description: The consumer's machine and port.}
    put:
      operationId: reportConsumer
      x-role: balancer
      summary: Reports that a balancer or name server is alive, and why it cannot do its work.
      description: "`ekiden lb` and `ekiden dns` send this every 3 seconds. Viewers and deployers may not."
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/ConsumerReport"}, example: {problem: null}}}
      responses:
        "204": {description: The report has been noted.}
    delete:
      operationId: forgetConsumer
      x-role: balancer
      summary: Takes a balancer or name server off the list, until it reports again.
      description: Viewers and deployers may not do this.
      responses:
        "202": {description: The consumer will leave the list in a moment.}
components:
  schemas:
    ConsumerList:
      type: object
      required: [consumers]
      properties:
        consumers: {type: array, items: {$ref: "#/components/schemas/Consumer"}}
    Consumer:
      type: object
      required: [kind, name, problem, since]
      properties:
        kind: {type: string, enum: [balancer, name_server, webhook]}
        name: {type: string, description: The consumer's machine and port. The name stays the same when the consumer restarts.}
        problem: {type: [string, "null"], description: Why the consumer cannot do its work.}
        since: {type: string, description: "When `problem` last changed, in RFC 3339. For a silent consumer, its last contact."}
    ConsumerReport:
      type: object
      additionalProperties: false
      properties:
        problem: {type: [string, "null"], description: Why the consumer cannot do its work.}
        balancer: {$ref: "#/components/schemas/ReportedBalancer"}
    ReportedBalancer:
      description: Where a balancer listens, and what passes through it.
      type: object
      required: [ips, groups, http_port, https_port, allows_raw_labels, closed, refused, upgrades]
      properties:
        ips: {type: array, items: {type: string}, description: The addresses on which the balancer listens.}
        own_ip: {type: [string, "null"], description: The address from which the balancer reaches Marathon.}
        groups: {type: array, items: {type: string}, description: The values of `HAPROXY_GROUP` that it serves. `*` means all.}
        http_port: {type: integer}
        https_port: {type: integer}
        allows_raw_labels: {type: boolean, description: Whether labels may hold HAProxy's own configuration.}
        closed: {type: array, items: {type: string}, description: The backends whose service port could not be opened.}
        published:
          description: The published ports that the balancer knows of, and whether it serves each.
          type: [object, "null"]
          additionalProperties: {type: boolean}
        refused: {type: array, items: {type: string}, description: The backends that HAProxy does not accept.}
        upgrades: {type: array, items: {$ref: "#/components/schemas/ReportedUpgrade"}}
        in_flight:
          description: The mean number of requests in flight since the last report, in thousandths, for each app that is counted.
          type: object
          additionalProperties: {type: integer}
        abilities: {$ref: "#/components/schemas/ReportedAbilities"}
        totals:
          description: >-
            Two lists of running totals for each app. The first, which may be null, has its HTTP requests, those with a status of
            5xx, and the sum of their milliseconds. The second has the connections to its other ports, and those that failed.
          type: object
          additionalProperties: {type: array, minItems: 2, maxItems: 2, items: {type: [array, "null"], items: {type: integer}}}
        domains:
          description: The figures of at most 1,000 domains that have had requests.
          type: object
          additionalProperties: {$ref: "#/components/schemas/ReportedFigures"}
        requests:
          description: The latest requests to domains since the last heartbeat, the oldest first.
          type: array
          items: {$ref: "#/components/schemas/DomainRequest"}
        lost_protections:
          description: The domains, and the apps with labels, for which the balancer keeps a password or allowed networks that restored masters lack.
          type: array
          items: {type: string}
    ReportedFigures:
      description: What a balancer has counted for a domain.
      type: object
      required: [all, latest]
      properties:
        all:
          description: The requests of the last five minutes.
          type: object
          required: [durations, errors]
          properties:
            durations:
              description: How many have taken at most 1, 2, 5, 10, 20, 50, 100, 200 and 500 ms, 1, 2, 5, 10 and 30 s, or longer.
              type: array
              minItems: 15
              maxItems: 15
              items: {type: integer, minimum: 0, maximum: 4294967295}
            errors: {type: integer, minimum: 0, maximum: 4294967295}
        latest:
          description: How many requests the last minute had, and how many errors.
          type: array
          minItems: 2
          maxItems: 2
          items: {type: integer, minimum: 0}
    ReportedAbilities:
      description: What a balancer can do for domains.
      type: object
      properties:
        reads_certificates: {type: boolean, description: Whether the balancer has the secret that opens the stored certificates.}
        own_authority: {type: [string, "null"], description: The balancer's `--acme_directory`.}
        has_http: {type: boolean}
        has_https: {type: boolean}
        is_https_taken: {type: boolean, description: Whether another program has the port for HTTPS.}
        holds_requests: {type: boolean, description: Whether the balancer holds the requests to an app that sleeps.}
        is_detached:
          {type: boolean, description: "Whether some apps are reached only on the cluster's network, and its machine is not on that."}
    ReportedUpgrade:
      description: The requests to both versions of an app in a canary or blue/green upgrade.
      type: object
      required: [app, version, old, new]
      properties:
        app: {type: string}
        version: {type: string}
        old: {$ref: "#/components/schemas/ReportedTraffic"}
        new: {$ref: "#/components/schemas/ReportedTraffic"}
    ReportedTraffic:
      type: object
      required: [per_minute, requests, errors, total_ms]
      properties:
        per_minute: {type: integer, description: The rate over the last half minute.}
        requests: {type: integer, description: The requests of the last five minutes.}
        errors: {type: integer, description: "How many of those got a status of 5xx, or no answer."}
        total_ms: {type: integer, description: The sum of their response times.}
