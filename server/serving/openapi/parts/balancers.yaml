# What load balancers ask Marathon, and what they report.
x-ports: [8080]
tags: [{name: Load balancers, description: "The routing table that load balancers follow, and their reports."}]
paths:
  /ekiden/v1/routes:
    get:
      operationId: getRoutes
      x-role: balancer
      summary: Shows which instances get traffic.
      parameters:
        - name: after
          in: query
          schema: {type: integer, minimum: 0}
          description: Waits up to 4 seconds for a revision other than this one.
      responses:
        "200":
          description: The routes of all apps.
          content: {application/json: {schema: {$ref: "#/components/schemas/RoutingTable"}}}
        "204": {description: The revision is still the one in `after`.}
  /ekiden/v1/balancers/{name}:
    parameters:
      - name: name
        in: path
        required: true
        schema: {type: string, pattern: "^[A-Za-z0-9_.:-]{1,128}$"}
        example: edge
        description: The balancer's name.
    put:
      operationId: reportBalancer
      x-role: balancer
      summary: Reports that a load balancer is alive, and which tasks it has drained.
      description: >-
        Only balancers and operators may call this. Marathon waits for each balancer that reports before it kills a task.
      parameters:
        - name: address
          in: query
          schema: {type: string}
          description: The IP address from which the balancer reaches the masters.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/BalancerReport"}, example: {drained: []}}}
      responses:
        "204": {description: The report has been noted.}
    delete:
      operationId: signOffBalancer
      x-role: balancer
      summary: Signs a load balancer off.
      description: Only balancers and operators may call this.
      responses:
        "204": {description: Marathon no longer waits for the balancer.}
components:
  schemas:
    BalancerReport:
      type: object
      additionalProperties: false
      properties:
        drained:
          description: The ids of the draining tasks to which the balancer has no connection left.
          type: array
          items: {type: string}
        waiting:
          description: The ids of the apps that sleep, and for which the balancer holds a request. Marathon wakes them.
          type: array
          items: {type: string}
    RoutingTable:
      type: object
      required: [revision, apps, draining]
      properties:
        revision: {type: integer, description: Changes with every update. Revisions can only be compared for equality.}
        generation: {type: integer, description: Changes when the masters are restored or recovered.}
        apps:
          description: The apps that have ports, ordered by their ids.
          type: array
          items: {$ref: "#/components/schemas/RoutedApp"}
        draining:
          description: The ids of the tasks that are killed once the balancers have drained them.
          type: array
          items: {type: string}
        protected:
          type: array
          items: {type: string}
          description: The added domains with a password or with allowed networks, also those whose app is missing. No other domain may get their requests.
        encrypting:
          description: >-
            While the cluster's network is encrypted, the IP addresses of the machines on which a balancer must use a
            target's `inside` or `alias`.
          type: array
          items: {type: string}
        attached:
          description: Otherwise, while some port is `undeclared`, the IP addresses of the machines that are on that network.
          type: array
          items: {type: string}
    RoutedApp:
      type: object
      required: [id, labels, ports]
      properties:
        id: {type: string}
        labels: {type: object, additionalProperties: {type: string}, description: The app's labels that start with `HAPROXY_`.}
        ports: {type: array, items: {$ref: "#/components/schemas/RoutedPort"}, description: "In the order of the definition, and then the undeclared ones."}
        upgrade: {$ref: "#/components/schemas/RoutedUpgrade"}
        is_counted:
          {type: boolean, description: "Whether the app sleeps or scales by its requests in flight, so that balancers count them."}
        sleeps:
          {type: boolean, description: "Whether the app sleeps when it is idle, so that balancers hold its requests while it has no target."}
        domains:
          description: The app's domains, apart from those in its labels.
          type: array
          items: {$ref: "#/components/schemas/RoutedDomain"}
        restricted_domains:
          description: Those with a password or with allowed networks, which a balancer must not serve without obeying these.
          type: array
          items: {$ref: "#/components/schemas/RoutedDomain"}
    RoutedDomain:
      type: object
      required: [name, port_index, https, redirect]
      properties:
        name: {type: string}
        port_index: {type: integer, description: "Which of the app's ports the domain leads to, counted from 0."}
        https: {$ref: "#/components/schemas/DomainHttps"}
        redirect: {type: boolean, description: Whether HTTP is redirected once there is a certificate.}
        settings: {$ref: "#/components/schemas/RouteSettings"}
    RoutedUpgrade:
      description: A canary or blue/green upgrade, during which balancers count the requests to old and new tasks apart.
      type: object
      required: [version, new_tasks]
      properties:
        version: {type: string, description: When the new definition was made.}
        new_tasks: {type: array, items: {type: string}, description: The ids of the tasks that run the new definition.}
    RoutedPort:
      type: object
      required: [service_port, is_tcp, health_check, targets]
      properties:
        service_port: {type: integer, description: The port on which balancers expose this port of the app.}
        is_tcp: {type: boolean, description: False for a port that has only UDP.}
        health_check:
          {type: [string, "null"], description: "The protocol of the port's first health check, such as `MESOS_HTTP`."}
        is_of_service:
          description: Whether the app has the member `service`, so that its slow answers and quiet connections are awaited.
          type: boolean
        claim: {$ref: "#/components/schemas/PublishedPort"}
        undeclared:
          description: The container's port, if only domains lead to it. Its targets are addresses on the cluster's network.
          type: integer
        targets: {type: array, items: {$ref: "#/components/schemas/RouteTarget"}, description: The tasks that get traffic now.}
    PublishedPort:
      description: A further number under which a port is published.
      type: object
      required: [port, address, is_on_machine, is_taken]
      properties:
        port: {type: integer, description: "The number, or 0 if any will do."}
        address: {type: [string, "null"], description: The only address of the machine on which the port is open.}
        is_on_machine: {type: boolean, description: "Whether the machine of each task opens the port, and not the balancers."}
        is_taken: {type: boolean, description: "Whether another app has the number, so that this app has only its service port."}
    RouteTarget:
      type: object
      required: [task, host, port, weight]
      properties:
        task: {type: string}
        host: {type: string, description: A host name or an IP address.}
        port: {type: integer}
        weight: {type: integer, description: "The target's share of the traffic relative to the other targets, from 1 to 256."}
        inside:
          description: The same port as `ADDRESS:PORT` on the cluster's network, while that is encrypted and the task is on it.
          type: string
        alias:
          description: While that network is encrypted and the task is not on it, what other machines use in place of `host`.
          type: object
          required: [machine, address]
          properties:
            machine: {type: string, description: The IP address of the task's machine.}
            address: {type: string, description: The address that stands for it on the network.}
