# The names under which load balancers serve apps.
x-ports: [8080]
tags: [{name: Domains, description: The names under which load balancers serve apps.}]
paths:
  /ekiden/v1/domains:
    get:
      operationId: listDomains
      x-role: viewer
      summary: Lists the domains, each with the checks of its name, balancers, certificate and app.
      description: The list has the domains that were added, and those in definitions and labels.
      parameters:
        - {name: scope, in: query, schema: {type: string}, description: Lists only the domains of this app or group.}
        - {name: q, in: query, schema: {type: string}, description: Lists only the domains with this text in their name or app.}
        - name: state
          in: query
          schema: {type: string, enum: [broken]}
          description: Lists only the domains with a failed check. No name is looked up for this.
        - {name: page, in: query, schema: {type: integer, default: 1}, description: "The number of the page, from 1."}
        - {name: size, in: query, schema: {type: integer, default: 50}, description: "The rows of a page, at most 500."}
        - {name: domain, in: query, schema: {type: string}, description: The name of a domain to return as `chosen`.}
        - {name: fresh, in: query, schema: {type: boolean, default: false}, description: Looks the name of that domain up again.}
        - name: targets
          in: query
          schema: {type: string}
          description: Also lists the ports of this app or group to which a domain can lead.
        - name: requests
          in: query
          schema: {type: integer, minimum: 0}
          description: Also lists the latest requests to the domain in `domain` whose numbers are above this one.
      responses:
        "200":
          description: One page of domains, ordered by their names.
          content: {application/json: {schema: {$ref: "#/components/schemas/Domains"}}}
  /ekiden/v1/domains/{domain}:
    parameters:
      - name: domain
        in: path
        required: true
        schema: {type: string}
        example: www.example.com
        description: A host name, perhaps with `*.` before it and a path after it.
    put:
      operationId: putDomain
      x-role: deployer
      summary: Adds a domain to an app or a pod, or changes a domain that was added.
      description: No instance restarts. The domain is no part of the app's definition, so no deployment or rollback touches it.
      parameters:
        - name: force
          in: query
          schema: {type: boolean, default: false}
          description: Takes the domain from another app to which it was added.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/DomainAddition"}
            example: {app: /shop/web, https: auto}
      responses:
        "204": {description: The domain is stored.}
    delete:
      operationId: removeDomain
      x-role: deployer
      summary: Removes a domain that was added.
      responses:
        "204": {description: The domain has been removed.}
  /ekiden/v1/domain-settings:
    get:
      operationId: getDomainSettings
      x-role: operator
      summary: Shows the authority for certificates, and the public addresses of the balancers.
      responses:
        "200":
          description: The settings.
          content: {application/json: {schema: {$ref: "#/components/schemas/DomainSettings"}}}
    put:
      operationId: setDomainSettings
      x-role: operator
      summary: Replaces the authority for certificates and the public addresses of the balancers.
      description: No balancer restarts.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/DomainSettings"}
            example: {public_addresses: [203.0.113.21]}
      responses:
        "200":
          description: The settings that hold now.
          content: {application/json: {schema: {$ref: "#/components/schemas/DomainSettings"}}}
components:
  schemas:
    DomainHttps:
      description: >-
        The certificate is ordered by ACME unless an uploaded one covers the host (`auto`), comes only from an upload or a
        balancer's file (`own`), or is not needed (`none`).
      type: string
      enum: [auto, own, none]
    DomainAddition:
      type: object
      required: [app]
      additionalProperties: false
      properties:
        app: {type: string, description: The id of an app or a pod.}
        port:
          description: A port on which the container listens. The default is the first that the app declares.
          type: integer
          minimum: 0
          maximum: 65535
        port_index:
          {type: integer, minimum: 0, description: "In place of `port`, which of the app's ports is meant, counted from 0."}
        https: {$ref: "#/components/schemas/DomainHttps"}
        redirect: {type: boolean, default: true, description: Whether HTTP is redirected to HTTPS once there is a certificate.}
        proxied:
          description: Whether the name leads to a proxy in front of the balancers, so that its addresses are not checked.
          type: boolean
          default: false
        settings: {$ref: "#/components/schemas/RouteSettings"}
    RouteSettings:
      description: What balancers do with the requests to one domain.
      type: object
      additionalProperties: false
      properties:
        aliases:
          {type: array, items: {type: string}, maxItems: 10, description: Other hosts whose requests are redirected to the domain.}
        password:
          description: "`USER:HASH`, with a hash from `openssl passwd -6`. A viewer gets a mask in its place."
          type: string
        allow:
          {type: array, items: {type: string}, maxItems: 100, description: The only addresses and networks that are served.}
        strip_prefix: {type: boolean, description: Whether the app gets each path without the domain's own.}
        rate_limit:
          {type: integer, minimum: 1, maximum: 4294967295, description: The most requests a minute from one address to one balancer.}
        maintenance: {type: string, minLength: 1, maxLength: 200, description: The notice that visitors get in place of the app.}
        h2c: {type: boolean, description: "Whether the app is spoken to in HTTP/2 without TLS, as gRPC needs."}
    DomainRequest:
      description: A request to a domain. It has no query, no header and no body.
      type: object
      required: [number, at_ms, domain, app, method, path, status, has_failed, took_ms, client, task]
      properties:
        number: {type: integer, description: Rises with each request that Marathon's leader hears of.}
        at_ms: {type: integer, description: "When it ended, in milliseconds since 1970."}
        domain: {type: string}
        app: {type: string, description: The app that had the domain then.}
        method: {type: string}
        path: {type: string, description: Its first 200 bytes.}
        status: {type: integer, description: 0 if the client has left without an answer.}
        has_failed: {type: boolean, description: "Whether the app has answered with a status from 500 on, or not at all."}
        took_ms: {type: integer, description: The time until the answer began.}
        client: {type: string, description: The visitor's address.}
        task: {type: [string, "null"], description: "The task that has served it, or null if the balancer has answered itself."}
    DomainAnswers:
      description: The requests to a domain in the last five minutes, through all balancers.
      type: object
      required: [requests, errors, median_ms, p95_ms]
      properties:
        requests: {type: integer}
        errors: {type: integer, description: "Those that the app has answered with a status from 500 on, or not at all."}
        median_ms: {type: integer, description: Half of the answers have begun within this time.}
        p95_ms: {type: integer, description: 95 % of the answers have begun within this time.}
    DomainSettings:
      type: object
      additionalProperties: false
      properties:
        authority:
          description: Where the balancers without `--acme_directory` order certificates.
          oneOf: [{$ref: "#/components/schemas/DomainAuthority"}, {type: "null"}]
        public_addresses:
          description: The IP addresses under which clients reach the balancers, if those are not the balancers' own.
          type: array
          items: {type: string}
          maxItems: 100
    DomainAuthority:
      description: An ACME certificate authority.
      type: object
      required: [directory, agrees_to_terms]
      additionalProperties: false
      properties:
        directory: {type: string, description: The URL of the authority's directory.}
        email: {type: [string, "null"], description: Where the authority sends notices.}
        root: {type: [string, "null"], description: "The root certificate of a private authority, as PEM."}
        agrees_to_terms: {type: boolean, description: "Must be true, since the balancers agree in your name."}
    Domains:
      type: object
      required: [page, chosen, balancers, silent, authority, public_addresses, targets, requests, reaches_containers]
      properties:
        page: {$ref: "#/components/schemas/DomainPage"}
        chosen:
          description: The domain that the parameter `domain` names.
          oneOf: [{$ref: "#/components/schemas/Domain"}, {type: "null"}]
        balancers:
          {type: array, items: {$ref: "#/components/schemas/DomainBalancer"}, description: The balancers that are in contact.}
        silent: {type: array, items: {type: string}, description: The names of the balancers that are out of contact.}
        authority:
          description: Only operators get its `email` and `root`.
          oneOf: [{$ref: "#/components/schemas/DomainAuthority"}, {type: "null"}]
        public_addresses: {type: array, items: {type: string}}
        targets:
          description: The first 500 ports that the parameter `targets` asks for.
          type: array
          items: {$ref: "#/components/schemas/DomainTarget"}
        requests:
          description: What the parameter `requests` asks for, the oldest first.
          type: array
          items: {$ref: "#/components/schemas/DomainRequest"}
        reaches_containers:
          description: Whether every balancer reaches the containers on the cluster's network, so that a domain needs no host port.
          type: boolean
    DomainPage:
      type: object
      required: [rows, total, matching, page, size, states]
      properties:
        rows: {type: array, items: {$ref: "#/components/schemas/Domain"}}
        total: {type: integer, description: How many domains there are without the filters.}
        matching: {type: integer, description: How many domains pass the filters.}
        page: {type: integer}
        size: {type: integer}
        states: {type: array, items: {$ref: "#/components/schemas/RowsInState"}}
    Domain:
      type: object
      required: [name, app, source, target, https, redirect, proxied, settings, alias_of, url, checks, broken, records, traffic, answers]
      properties:
        name: {type: string}
        app: {type: string}
        source:
          description: Whether the domain was added, is in the app's `domains`, or is in a label `HAPROXY_n_VHOST`.
          type: string
          enum: [added, definition, label]
        target:
          {oneOf: [{$ref: "#/components/schemas/DomainTarget"}, {type: "null"}], description: Null if the app lacks the port.}
        https: {$ref: "#/components/schemas/DomainHttps"}
        redirect: {type: boolean}
        proxied: {type: boolean}
        settings: {$ref: "#/components/schemas/RouteSettings"}
        alias_of: {type: [string, "null"], description: The domain to which this name redirects.}
        url: {type: [string, "null"], description: "Where a browser reaches the domain, or null for a wildcard."}
        checks: {$ref: "#/components/schemas/DomainChecks"}
        broken:
          description: The first of the checks at which requests end.
          type: [string, "null"]
          enum: [name, balancers, certificate, app, null]
        records:
          {type: array, items: {$ref: "#/components/schemas/DomainRecord"}, description: The addresses that the name should have.}
        traffic:
          {oneOf: [{$ref: "#/components/schemas/DomainTraffic"}, {type: "null"}], description: The requests to the whole app.}
        answers:
          {oneOf: [{$ref: "#/components/schemas/DomainAnswers"}, {type: "null"}], description: Null after five minutes without a request.}
    DomainTarget:
      type: object
      required: [app, port_index, port]
      properties:
        app: {type: string}
        port_index: {type: integer}
        port: {type: [integer, "null"], description: "The container's port, if it has one of its own."}
        is_any: {type: boolean, description: Whether it stands for any port of an app that declares none.}
    DomainRecord:
      type: object
      required: [address, balancer]
      properties:
        address: {type: string}
        balancer: {type: [string, "null"], description: "The balancer that has the address, or null for a public address."}
    DomainBalancer:
      type: object
      required: [name, own_authority]
      properties:
        name: {type: string}
        own_authority:
          description: The balancer's `--acme_directory`, which it uses in place of the stored authority.
          type: [string, "null"]
    DomainTraffic:
      type: object
      required: [requests, error_percent]
      properties:
        requests: {$ref: "#/components/schemas/RequestRate"}
        error_percent:
          {type: [number, "null"], description: "The share of requests that get a status from 500 on, or null without requests."}
    RequestRate:
      type: object
      required: [now, percents]
      properties:
        now: {type: [number, "null"], description: Requests per second.}
        percents:
          description: The peaks of the last hour in up to 20 steps, in percent of the highest peak.
          type: array
          items: {type: [integer, "null"]}
    DomainChecks:
      description: The four legs of a request's way. Each check has the members that its `state` calls for.
      type: object
      required: [name, balancers, certificate, app]
      properties:
        name: {$ref: "#/components/schemas/DomainNameCheck"}
        balancers: {$ref: "#/components/schemas/DomainBalancerCheck"}
        certificate: {$ref: "#/components/schemas/DomainCertificateCheck"}
        app: {$ref: "#/components/schemas/DomainAppCheck"}
    DomainNameCheck:
      description: Where the name leads, as the resolver of Marathon's leader sees it.
      type: object
      required: [state]
      properties:
        state:
          description: >-
            A wildcard or a proxied name is `skipped`, and a name without an address is `unknown`. The addresses are only
            `found` if there is no balancer to compare them with.
          type: string
          enum: [asking, skipped, unknown, found, right, elsewhere]
        addresses:
          {type: array, items: {type: string}, description: "All addresses, or for `elsewhere` those that are no balancer's."}
        is_partly: {type: boolean, description: "For `elsewhere`, whether other addresses are right."}
    DomainBalancerCheck:
      type: object
      required: [state]
      properties:
        state:
          description: >-
            No balancer runs (`missing`), none is in contact (`silent`), none serves the app's group (`other_group`), one of
            that group does not serve the domain (`failing`), or all do.
          type: string
          enum: [missing, silent, other_group, failing, serving]
        balancer: {type: string, description: The balancer that is silent or failing.}
        group: {type: string, description: "For `other_group`, the value of `HAPROXY_GROUP`."}
        reason: {type: string, description: "For `failing`, why."}
        serving: {type: integer, description: "For `failing`, how many other balancers serve the domain."}
        count: {type: integer, description: "For `serving`, how many balancers do."}
        http_port: {type: integer}
        https_port: {type: [integer, "null"], description: Null while the port is closed.}
    DomainCertificateCheck:
      type: object
      required: [state]
      properties:
        state: {type: string, enum: ["off", not_uploaded, no_authority, no_secret, waiting, ordering, failed, present]}
        balancer: {type: string, description: "For `no_secret`, the balancer that cannot open the stored certificates."}
        error: {type: [string, "null"], description: Why the last order or renewal has failed.}
        next_ms: {type: integer, description: "For `failed`, the earliest time of the next order, in milliseconds since 1970."}
        name: {type: string, description: "For `present`, the name in the list of certificates."}
        source: {$ref: "#/components/schemas/CertificateSource"}
        days_left: {type: integer, description: Whole days until the certificate expires; negative once it has.}
        is_due: {type: boolean, description: Whether the certificate should have been replaced by now.}
    DomainAppCheck:
      type: object
      required: [state]
      properties:
        state:
          description: >-
            The app does not exist, lacks the port, has failed all its latest requests, or has the port and `instances`.
          type: string
          enum: [missing, no_port, failing, asleep, instances]
        ready: {type: integer, description: How many instances get requests.}
        wanted: {type: integer, description: How many instances the app should have.}
