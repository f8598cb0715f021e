# What the command line reads to follow apps and to try out changes.
x-ports: [8080]
tags:
  - name: App status
    description: The status and the whole definitions of apps, trials of changes, and the files of tasks.
paths:
  /ekiden/v1/status/apps:
    get:
      operationId: listAppStatus
      x-role: viewer
      summary: Lists apps and pods with their status.
      parameters:
        - {name: q, in: query, schema: {type: string}, description: Lists only the apps with this text.}
        - name: group
          in: query
          schema: {type: string}
          description: >-
            Lists only what is directly in the group with this absolute id. With another filter, the subgroups are searched
            too.
        - name: status
          in: query
          schema: {type: array, items: {$ref: "#/components/schemas/AppPhase"}}
          description: Lists only the apps with one of these statuses.
        - name: health
          in: query
          schema: {type: array, items: {type: string, enum: [healthy, unhealthy, unknown]}}
          description: Lists only the apps with such an instance.
        - name: label
          in: query
          schema: {type: array, items: {type: string}}
          description: Lists only the apps with one of these labels, each as `KEY:VALUE`, or as `KEY` for an empty value.
        - name: sort
          in: query
          schema: {type: string, default: name}
          description: >-
            `name`, `cpu`, `memory`, `status`, `instances`, `health`, `cpus_used` or `mem_used`. A leading `-` reverses the
            order.
        - {name: page, in: query, schema: {type: integer, default: 1}, description: "The number of the page, from 1."}
        - {name: size, in: query, schema: {type: integer, default: 50}, description: "The rows of a page, at most 500."}
      responses:
        "200":
          description: One page of apps.
          content: {application/json: {schema: {$ref: "#/components/schemas/AppStatusList"}}}
  /ekiden/v1/status/app:
    get:
      operationId: getAppStatus
      x-role: viewer
      summary: Shows an app or a pod with its instances and versions.
      parameters:
        - name: id
          in: query
          required: true
          schema: {type: string}
          example: /shop/web
          description: The id of the app or the pod.
        - name: show
          in: query
          schema: {type: string}
          description: >-
            `configuration` leaves out the instances, and `instances` leaves out the older versions. Other values are for
            the console.
        - {name: q, in: query, schema: {type: string}, description: Lists only the instances with this text.}
        - name: page
          in: query
          schema: {type: integer}
          description: >-
            The number of a page of instances, from 1. Without `show`, `q`, `page` and `size`, all instances are listed.
        - name: size
          in: query
          schema: {type: integer}
          description: "The instances of a page: 50 by default, and at most 500."
      responses:
        "200":
          description: The app.
          content: {application/json: {schema: {$ref: "#/components/schemas/AppDetail"}}}
  /ekiden/v1/definitions:
    get:
      operationId: getAllDefinitions
      x-role: viewer
      summary: Shows the root group with the members that `/v2` leaves out.
      responses:
        "200":
          description: The root group with all its apps, pods and groups.
          content: {application/json: {schema: {$ref: "#/components/schemas/DefinedGroup"}}}
  /ekiden/v1/definitions/{app}:
    parameters: [{$ref: "#/components/parameters/app"}]
    get:
      operationId: getDefinition
      x-role: viewer
      summary: Shows an app, a pod or a group with the members that `/v2` leaves out.
      description: >-
        `/v2` takes members such as `autoscale`, `configFiles` and `domains`, but never shows them, because strict clients
        of Marathon fail on members that they do not know.
      responses:
        "200":
          description: The whole definition.
          content:
            application/json:
              schema:
                anyOf:
                  - {$ref: "#/components/schemas/AppDefinition"}
                  - {$ref: "#/components/schemas/Pod"}
                  - {$ref: "#/components/schemas/DefinedGroup"}
  /ekiden/v1/review:
    post:
      operationId: reviewChange
      x-role: viewer
      summary: Shows what a change of an app or a pod would store, and changes nothing.
      description: >-
        The body is a new definition, or with `id` an update as for `PUT /v2/apps/{app}`. An invalid body gets the same
        error as it would get there.
      parameters:
        - {name: id, in: query, schema: {type: string}, description: The app that is updated. Leave it out for a new app.}
        - {$ref: "#/components/parameters/whole"}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Definition"}
            example: {id: /shop/worker, cmd: sleep 600, cpus: 0.1, mem: 32}
      responses:
        "200":
          description: The definition before and after the change.
          content: {application/json: {schema: {$ref: "#/components/schemas/Review"}}}
  /ekiden/v1/fit:
    post:
      operationId: fitChange
      x-role: viewer
      summary: Shows where the instances of a change would go, and changes nothing.
      description: >-
        The body is a new definition, with `id` an update as for `PUT /v2/apps/{app}`, or with `group` a factor such as
        `{"scaleBy": 2}`.
      parameters:
        - name: id
          in: query
          schema: {type: array, items: {type: string}}
          description: The apps that are updated. Leave it out for a new app.
        - {name: group, in: query, schema: {type: string}, description: "In place of `id`, the group that is scaled."}
        - {$ref: "#/components/parameters/whole"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              anyOf:
                - {$ref: "#/components/schemas/AppDefinition"}
                - {$ref: "#/components/schemas/Pod"}
                - {$ref: "#/components/schemas/GroupDefinition"}
            example: {id: /shop/worker, cmd: sleep 600, cpus: 0.1, mem: 32, instances: 3}
      responses:
        "200":
          description: The forecast.
          content: {application/json: {schema: {$ref: "#/components/schemas/Fit"}}}
  /ekiden/v1/tasks/{task}/download/{file}:
    parameters:
      - name: task
        in: path
        required: true
        schema: {type: string}
        example: shop_web.instance-5ed4c0c5-9ff8-4a6f-a0cd-f57f59a34b43._app.1
        description: The id of a task, which may have ended.
      - name: file
        in: path
        required: true
        schema: {type: string}
        example: stdout
        description: The path within the sandbox, with its slashes written as `%2F`.
    get:
      operationId: locateTaskFile
      x-role: viewer
      summary: Redirects to a file in a task's sandbox.
      responses:
        "303":
          description: The file can be downloaded from the address in `Location`.
          headers: {Location: {schema: {type: string}}}
  /ekiden/v1/agents/{agent}/files/download:
    parameters:
      - name: agent
        in: path
        required: true
        schema: {type: string}
        example: 5c1e7a52-8d0b-4f6e-9a37-2b4d6f8e0c19-S0
        description: The id of the agent.
    get:
      operationId: downloadSandboxFile
      x-role: viewer
      summary: Downloads a file of a sandbox, or a part of it.
      parameters:
        - name: path
          in: query
          required: true
          schema: {type: string}
          example: /var/lib/ekiden/slaves/A/frameworks/F/executors/E/runs/latest/stdout
          description: The path of the file on the agent, as the redirect for a task's file gives it.
        - name: stream
          in: query
          schema: {type: boolean, default: false}
          description: Counts the offsets of `stdout` or `stderr` from their first byte, also if that byte has been deleted.
        - name: wait
          in: query
          schema: {type: integer, minimum: 0, default: 0}
          description: Waits up to this many seconds, at most 5, for a file to grow into a range that starts at its end.
        - {name: Range, in: header, schema: {type: string}, description: "The part to download, such as `bytes=-4096`."}
      responses:
        "200":
          description: The file.
          content: {application/octet-stream: {schema: {type: string, format: binary}}}
        "206":
          description: The part that `Range` names.
          content: {application/octet-stream: {schema: {type: string, format: binary}}}
components:
  parameters:
    whole:
      name: whole
      in: query
      schema: {type: boolean, default: false}
      description: Whether the body replaces the whole definition, and not only the members that it has.
  schemas:
    Definition:
      description: The definition of an app or a pod. Only a pod has `containers`.
      anyOf: [{$ref: "#/components/schemas/AppDefinition"}, {$ref: "#/components/schemas/Pod"}]
    AppPhase:
      description: >-
        An app is `suspended` with 0 instances, `asleep` until its next request, `delayed` by its back-off after failures, and `waiting` for an agent with
        room. A service has `ended` if its instances have exited and are not started again.
      type: string
      enum: [running, deploying, suspended, asleep, ended, delayed, waiting, unscheduled]
    DefinedGroup:
      type: object
      required: [id, dependencies, version, apps, pods, groups]
      properties:
        id: {type: string}
        dependencies: {type: array, items: {type: string}, description: The apps and groups that are deployed first.}
        version: {type: string, description: The time of the last change.}
        enforceRole: {type: boolean, description: The member is left out if it is false.}
        apps: {type: array, items: {$ref: "#/components/schemas/AppDefinition"}}
        pods:
          description: Each pod has only its id, its definition in `spec`, and empty lists.
          type: array
          items: {$ref: "#/components/schemas/PodStatus"}
        groups: {type: array, items: {$ref: "#/components/schemas/DefinedGroup"}}
    AppStatusList:
      description: Further members are for the console, and may change.
      type: object
      required: [page, groups, folder, is_connected]
      additionalProperties: true
      properties:
        page: {$ref: "#/components/schemas/AppStatusPage"}
        groups:
          description: The subgroups of the group that `group` names.
          type: array
          items: {$ref: "#/components/schemas/GroupStatus"}
        folder:
          description: The sums of the group that `group` names, if it exists.
          oneOf: [{$ref: "#/components/schemas/GroupStatus"}, {type: "null"}]
        is_connected: {type: boolean, description: Whether Marathon is subscribed to the Mesos master.}
        masters:
          {type: array, items: {$ref: "#/components/schemas/Member"}, description: "The cluster's masters, if there are several."}
    AppStatusPage:
      type: object
      required: [rows, total, matching, page, size, states]
      properties:
        rows: {type: array, items: {$ref: "#/components/schemas/AppStatus"}}
        total: {type: integer, description: How many rows there are without the filters.}
        matching: {type: integer, description: How many rows pass the filters.}
        page: {type: integer}
        size: {type: integer}
        states: {type: array, items: {$ref: "#/components/schemas/RowsInState"}}
    RowsInState:
      description: How many rows of a list are in one state, counted without the filter by state.
      type: object
      required: [state, count]
      properties:
        state: {type: string}
        count: {type: integer}
    AppStatus:
      description: Further members are for the console, and may change.
      type: object
      required: [id, is_pod, image, cmd, labels, cpus, mem, status, delay_seconds, tally, version]
      additionalProperties: true
      properties:
        id: {type: string}
        is_pod: {type: boolean}
        image: {type: [string, "null"], description: "The Docker image. For a pod, this is what each container runs."}
        cmd: {type: [string, "null"]}
        labels: {type: array, items: {type: string}, description: "Each as `KEY:VALUE`, or as `KEY` for an empty value."}
        cpus: {type: number, description: For all wanted instances together.}
        mem: {type: number, description: "For all wanted instances together, in MiB."}
        status: {$ref: "#/components/schemas/AppPhase"}
        delay_seconds: {type: [integer, "null"], description: What is left of the app's back-off.}
        tally: {$ref: "#/components/schemas/InstanceTally"}
        version: {type: string}
        concern: {$ref: "#/components/schemas/Concern"}
    GroupStatus:
      description: The sums over all apps in a group and its subgroups. Further members are for the console, and may change.
      type: object
      required: [id, apps, cpus, mem, tally]
      additionalProperties: true
      properties:
        id: {type: string}
        apps: {type: integer}
        cpus: {type: number}
        mem: {type: number, description: In MiB.}
        tally: {$ref: "#/components/schemas/InstanceTally"}
    InstanceTally:
      description: Numbers of instances.
      type: object
      required: [wanted, running, staged, healthy, unhealthy, ended]
      properties:
        wanted: {type: integer}
        running: {type: integer}
        staged: {type: integer, description: "These instances have an agent, but do not run yet."}
        healthy: {type: integer, description: These instances pass all health checks.}
        unhealthy: {type: integer, description: These instances fail a health check.}
        ended: {type: integer, description: "These instances of a service have exited, and are not started again."}
    AppDetail:
      description: Further members are for the console, and may change.
      type: object
      required: [row, instances, instance_count, versions, strategy]
      additionalProperties: true
      properties:
        row: {$ref: "#/components/schemas/AppStatus"}
        instances:
          description: The instances that have a task. A pod has a row for each container.
          type: array
          items: {$ref: "#/components/schemas/InstanceStatus"}
        instance_count: {type: integer, description: "How many instances have a task, on all pages."}
        versions:
          description: At most 20 versions, beginning with the present one.
          type: array
          items: {$ref: "#/components/schemas/AppVersionRow"}
        strategy: {$ref: "#/components/schemas/Strategy"}
    InstanceStatus:
      description: Further members are for the console, and may change.
      type: object
      required: [task, host, agent, ports, state, healthy, version, started_ms]
      additionalProperties: true
      properties:
        task: {type: string, description: The id of the task.}
        host: {type: string}
        agent: {type: string, description: The id of the agent.}
        ports: {type: array, items: {type: integer}, description: "The host ports, in the order of the definition."}
        state: {type: string, description: "The state in Mesos, such as `TASK_RUNNING`."}
        healthy: {type: [boolean, "null"], description: Null while no health check has a result.}
        version: {type: string, description: The version of the definition that the instance runs.}
        started_ms: {type: [integer, "null"], description: "When the task began to run, in milliseconds since 1970."}
    AppVersionRow:
      description: A version of a definition. Passwords are hidden from callers who may not deploy the app.
      type: object
      required: [version, version_ms, definition]
      properties:
        version: {type: string}
        version_ms: {type: integer, description: The version in milliseconds since 1970.}
        definition: {$ref: "#/components/schemas/Definition"}
        shared_labels:
          description: >-
            The names of long labels that `definition` leaves out, because the next newer version has the same values. This
            happens only with `show`.
          type: array
          items: {type: string}
    Review:
      description: Further members are for the console, and may change.
      type: object
      required: [before, after, running, strategy]
      additionalProperties: true
      properties:
        before:
          description: The present definition, or null for a new app.
          oneOf: [{$ref: "#/components/schemas/Definition"}, {type: "null"}]
        after:
          description: The definition that would be stored. Service ports that Marathon has yet to assign are 0.
          $ref: "#/components/schemas/Definition"
        agents: {type: integer, description: On how many agents an app with `onEveryAgent` would run.}
        running: {type: array, items: {$ref: "#/components/schemas/ReviewedTask"}, description: The app's running tasks.}
        strategy: {$ref: "#/components/schemas/Strategy"}
    ReviewedTask:
      type: object
      required: [task, host]
      properties:
        task: {type: string}
        host: {type: string}
    Fit:
      description: Further members are for the console, and may change.
      type: object
      required: [agents, needed, placed, short, apps, refusal, beyond, unforeseen]
      additionalProperties: true
      properties:
        agents: {type: integer, description: How many agents take instances now.}
        needed: {type: integer, description: How many instances need a place.}
        placed: {type: integer, description: How many of these instances would get one.}
        short: {type: integer, description: How many apps would lack a place for some instances.}
        apps:
          description: The first apps, beginning with those that do not fit.
          type: array
          items: {$ref: "#/components/schemas/AppFit"}
        refusal:
          description: The error with which Marathon would refuse the change. The forecast is then empty.
          oneOf: [{$ref: "#/components/schemas/Error"}, {type: "null"}]
        beyond:
          description: Why the caller, a deployer, may not make the change. The forecast is then empty.
          oneOf: [{$ref: "#/components/schemas/BeyondRole"}, {type: "null"}]
        unforeseen:
          {type: [string, "null"], enum: [no_answer, unsupported, too_large, null], description: Why there is no forecast.}
    BeyondRole:
      type: object
      required: [kind]
      properties:
        kind:
          description: The app is `outside` the deployer's groups, is a `command` without an image, or asks for `host_access`.
          type: string
          enum: [outside, command, host_access]
        app: {type: string, description: The app that is outside.}
        setting: {type: string, description: The setting through which a container could reach its agent.}
    AppFit:
      description: Further members are for the console, and may change.
      type: object
      required: [outlook, is_upgrade]
      additionalProperties: true
      properties:
        outlook: {$ref: "#/components/schemas/AppOutlook"}
        is_upgrade: {type: boolean, description: Whether the new instances replace others.}
    AppOutlook:
      description: Further members are for the console, and may change.
      type: object
      required: [app, needed, placed, landings, why]
      additionalProperties: true
      properties:
        app: {type: string}
        needed: {type: integer, description: How many instances need a place.}
        placed: {type: integer, description: How many of these instances would get one.}
        landings:
          description: The first of the agents to which they would go.
          type: array
          items: {$ref: "#/components/schemas/Landing"}
        why: {oneOf: [{$ref: "#/components/schemas/Shortage"}, {type: "null"}], description: What the other instances lack.}
    Landing:
      type: object
      required: [agent, host, instances]
      properties:
        agent: {type: string, description: The id of the agent.}
        host: {type: string}
        instances: {type: integer}
