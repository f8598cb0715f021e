# The audit trail, and the tasks that have ended.
x-ports: [5050]
tags: [{name: Records, description: "Who has changed what, and the tasks that have ended."}]
paths:
  /ekiden/v1/audit:
    get:
      operationId: listAuditEntries
      x-role: operator
      summary: Lists the requests that have changed something, or tried to.
      description: A Marathon that runs without the masters serves its own trail on its own port.
      parameters:
        - {name: user, in: query, schema: {type: string}, description: Selects the requests of this user.}
        - {name: client_ip, in: query, schema: {type: string}, description: Selects the requests from this address.}
        - {name: q, in: query, schema: {type: string}, description: Selects the entries that contain this text.}
        - {name: outcome, in: query, schema: {$ref: "#/components/schemas/AuditOutcome"},
           description: Selects the requests that ended in this way.}
        - {$ref: "#/components/parameters/recordsSince"}
        - {$ref: "#/components/parameters/recordsUntil"}
        - {$ref: "#/components/parameters/recordsLimit"}
        - {$ref: "#/components/parameters/recordsCursor"}
      responses:
        "200":
          description: One page, the newest entry first.
          content: {application/json: {schema: {$ref: "#/components/schemas/AuditPage"}}}
  /ekiden/v1/history/tasks:
    get:
      operationId: listEndedTasks
      x-role: viewer
      summary: Lists the tasks of all frameworks that have ended.
      parameters:
        - {name: framework_id, in: query, schema: {type: string}, description: Selects the tasks of this framework.}
        - {name: task_id, in: query, schema: {type: string}, description: Selects the task with this id.}
        - {name: agent_id, in: query, schema: {type: string}, description: Selects the tasks that ran on this agent.}
        - {name: state, in: query, schema: {type: string}, description: "Selects a final state, such as `TASK_FAILED`."}
        - {$ref: "#/components/parameters/recordsSince"}
        - {$ref: "#/components/parameters/recordsUntil"}
        - {$ref: "#/components/parameters/recordsLimit"}
        - {$ref: "#/components/parameters/recordsCursor"}
      responses:
        "200":
          description: One page, with the task that ended last at the top.
          content: {application/json: {schema: {$ref: "#/components/schemas/EndedTaskPage"}}}
components:
  parameters:
    recordsSince:
      {name: since_ms, in: query, schema: {type: integer},
       description: "Leaves out what ended before this time, in milliseconds since 1970."}
    recordsUntil:
      {name: until_ms, in: query, schema: {type: integer},
       description: "Leaves out what ended after this time, in milliseconds since 1970."}
    recordsLimit:
      {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 100},
       description: The most rows to return.}
    recordsCursor: {name: cursor, in: query, schema: {type: string}, description: The value of `next` in the previous page.}
  schemas:
    AuditPage:
      type: object
      required: [rows, next, skipped, problem]
      properties:
        rows: {type: array, items: {$ref: "#/components/schemas/AuditEntry"}}
        next: {type: [string, "null"], description: The `cursor` of the next page.}
        skipped: {type: integer, description: How many records this master could not store since it started.}
        problem: {type: [string, "null"], description: Why nothing is being recorded at the moment.}
    AuditEntry:
      type: object
      required: [id, at_ms, user, client_ip, request, action, subjects, changes, omitted, outcome, status]
      properties:
        id: {type: string}
        at_ms: {type: integer, description: "When the request ended, in milliseconds since 1970."}
        user:
          {type: [string, "null"], description: "It is `(cluster)` for the operator token, and null without valid credentials."}
        client_ip: {type: [string, "null"]}
        request: {type: string, description: The method and the path.}
        action: {type: [string, "null"], description: "What was asked for, such as `SCALE_APP`, unless the path says so."}
        subjects: {type: array, items: {type: string}, description: "The apps, agents, frameworks or users concerned."}
        changes: {type: array, items: {type: string}, description: The versions of the changes that the request made to apps.}
        omitted:
          description: How many subjects are left out. For `TOO_MANY_FAILURES`, how many failed requests were not recorded.
          type: integer
        outcome: {$ref: "#/components/schemas/AuditOutcome"}
        status: {type: [integer, "null"], description: The HTTP status. It is null if the client left before the answer.}
    AuditOutcome:
      description: >-
        A `refused` request lacked credentials or permission, and a `failed` one was invalid or in conflict. With `unknown`, the
        request may or may not have taken effect.
      type: string
      enum: [done, refused, failed, unknown]
    EndedTaskPage:
      type: object
      required: [rows, next, skipped, problem]
      properties:
        rows: {type: array, items: {$ref: "#/components/schemas/EndedTask"}}
        next: {type: [string, "null"], description: The `cursor` of the next page.}
        skipped: {type: integer, description: How many records this master could not store since it started.}
        problem: {type: [string, "null"], description: Why nothing is being recorded at the moment.}
    EndedTask:
      type: object
      required:
        [framework_id, framework, task_id, name, role, agent_id, host, executor_id, container, state, reason, message,
         started_ms, ended_ms, resources]
      properties:
        framework_id: {type: string}
        framework: {type: string, description: The framework's name.}
        task_id: {type: string}
        name: {type: string}
        role: {type: string, description: The role whose resources the task used.}
        agent_id: {type: string}
        host: {type: [string, "null"]}
        executor_id: {type: string}
        container: {type: [string, "null"], description: The name of the task's container in the Docker Engine.}
        state: {type: string, description: "The final state, such as `TASK_FINISHED`."}
        reason: {type: [string, "null"], description: "Mesos' reason, such as `REASON_COMMAND_EXECUTOR_FAILED`."}
        message: {type: [string, "null"], description: The message of the last status update.}
        cause: {type: string, description: "Why the task ended, as its agent names it, such as `exited:3`."}
        started_ms: {type: [integer, "null"], description: In milliseconds since 1970.}
        ended_ms: {type: integer, description: In milliseconds since 1970.}
        resources: {type: string, description: "The task's resources, written as for an agent's `--resources`."}
