# The record of who changed what, rollbacks, and the history of definitions and deployments.
x-ports: [8080]
tags: [{name: Changes, description: "Who changed what, and the way back."}]
paths:
  /ekiden/v1/changes:
    get:
      operationId: listChanges
      x-role: viewer
      summary: Lists changes, newest first.
      parameters:
        - {$ref: "#/components/parameters/scope"}
        - name: limit
          in: query
          schema: {type: integer, minimum: 1}
          description: The most changes of a page. Without a limit, all changes are listed.
        - {name: cursor, in: query, schema: {type: string}, description: The member `next` of the previous page.}
        - name: max_apps
          in: query
          schema: {type: integer, minimum: 0}
          description: Lists at most this many apps, and this many groups, of each change.
      responses:
        "200":
          description: The changes, without their differences.
          content: {application/json: {schema: {$ref: "#/components/schemas/ChangeList"}}}
  /ekiden/v1/changes/{version}:
    parameters: [{$ref: "#/components/parameters/changeVersion"}]
    get:
      operationId: getChange
      x-role: viewer
      summary: Shows a change with its differences.
      parameters: [{$ref: "#/components/parameters/scope"}]
      responses:
        "200":
          description: The change.
          content: {application/json: {schema: {$ref: "#/components/schemas/Change"}}}
  /ekiden/v1/changes/{version}/rollback:
    parameters:
      - {$ref: "#/components/parameters/changeVersion"}
      - name: scope
        in: query
        required: true
        schema: {type: string}
        example: /shop
        description: The app or the group to roll back, or `/` for everything.
      - name: to
        in: query
        schema: {type: string, enum: [after, before], default: after}
        description: Which side of the change to return to.
    get:
      operationId: previewRollback
      x-role: viewer
      summary: Shows what a rollback would do.
      responses:
        "200":
          description: What would change.
          content: {application/json: {schema: {$ref: "#/components/schemas/RollbackPreview"}}}
    post:
      operationId: rollBack
      x-role: deployer
      summary: Returns an app or a group to its state after or before a change.
      description: A rollback whose preview has `left_behind` is refused without `data=empty`.
      parameters: [{$ref: "#/components/parameters/force"}, {$ref: "#/components/parameters/data"}]
      responses:
        "200": {$ref: "#/components/responses/Deploying"}
  /ekiden/v1/history/versions:
    get:
      operationId: listPastVersions
      x-role: viewer
      summary: Lists past definitions of apps, also of those that were destroyed.
      parameters:
        - {name: app_id, in: query, schema: {type: string}, description: Lists only the versions of this app.}
        - {$ref: "#/components/parameters/beganSince"}
        - {$ref: "#/components/parameters/beganUntil"}
        - {$ref: "#/components/parameters/recordsLimit"}
        - {$ref: "#/components/parameters/recordsCursor"}
      responses:
        "200":
          description: One page of versions, newest first.
          content: {application/json: {schema: {$ref: "#/components/schemas/PastVersionPage"}}}
  /ekiden/v1/history/deployments:
    get:
      operationId: listPastDeployments
      x-role: viewer
      summary: Lists past deployments.
      parameters:
        - {name: app_id, in: query, schema: {type: string}, description: Lists only the deployments that changed this app.}
        - name: outcome
          in: query
          schema: {$ref: "#/components/schemas/PastOutcome"}
          description: Lists only the deployments with this outcome.
        - {$ref: "#/components/parameters/beganSince"}
        - {$ref: "#/components/parameters/beganUntil"}
        - {$ref: "#/components/parameters/recordsLimit"}
        - {$ref: "#/components/parameters/recordsCursor"}
      responses:
        "200":
          description: One page of deployments, newest first.
          content: {application/json: {schema: {$ref: "#/components/schemas/PastDeploymentPage"}}}
components:
  parameters:
    beganSince:
      name: since_ms
      in: query
      schema: {type: integer}
      description: Leaves out what was asked for before this time, in milliseconds since 1970.
    beganUntil:
      name: until_ms
      in: query
      schema: {type: integer}
      description: Leaves out what was asked for after this time, in milliseconds since 1970.
    scope: {name: scope, in: query, schema: {type: string, default: /}, description: Narrows the answer to this app or group.}
    changeVersion:
      name: version
      in: path
      required: true
      schema: {type: string}
      example: "2027-01-04T08:15:04.417Z"
      description: The version of a change, which is its time.
  schemas:
    ChangeKind:
      description: A change that combines several kinds counts as an update.
      type: string
      enum: [create, update, scale, restart, delete, rollback]
    ChangeList:
      type: object
      required: [changes]
      properties:
        changes: {type: array, items: {$ref: "#/components/schemas/Change"}}
        next: {type: string, description: The `cursor` of the next page. The last page has none.}
    Change:
      type: object
      required: [version, deployment_id, kind, client_ip, uri, outcome, reason, ended_at, duration_ms, apps, groups]
      properties:
        version: {type: string, description: "The time of the change in RFC 3339, which is also its id."}
        deployment_id: {type: string}
        kind: {$ref: "#/components/schemas/ChangeKind"}
        user: {type: string, description: The user or the principal who asked for the change.}
        client_ip: {type: [string, "null"], description: Null for an automatic rollback.}
        uri: {type: [string, "null"], description: "The path of the request, or null for an automatic rollback."}
        outcome:
          description: >-
            A client has `stopped` the deployment or `rolled_back` it, a forced change has `superseded` it, or it has
            `failed` by itself.
          type: string
          enum: [running, succeeded, stopped, superseded, rolled_back, failed, unknown]
        reason: {type: [string, "null"], description: "Why the change has failed, for people."}
        cause: {$ref: "#/components/schemas/ChangeFailure"}
        ended_at: {type: [string, "null"], description: "When the deployment ended, in RFC 3339, or null while it runs."}
        duration_ms: {type: [integer, "null"], description: "How long the deployment took, or null while it runs."}
        apps: {type: array, items: {$ref: "#/components/schemas/ChangedApp"}}
        groups: {type: array, items: {$ref: "#/components/schemas/ChangedGroup"}}
        omitted: {type: integer, description: How many apps and groups `max_apps` has left out.}
    ChangeFailure:
      description: Why a change has failed, for programs.
      type: object
      required: [kind, id]
      properties:
        kind:
          description: >-
            After `job`, the apps that waited for the job are as before. After `job_after_apps`, nothing has been taken
            back.
          type: string
          enum: [instance_ended, unhealthy, not_ready, job, job_after_apps, unknown]
        id: {type: string, description: The app or the job that has failed.}
        host: {type: string, description: The agent of the instance.}
        seconds: {type: integer, description: How long the new instances had to get ready.}
        run: {type: integer, description: The number of the job's run.}
        task_cause: {type: string, description: "Why the task has ended, such as `exited:3`."}
    ChangedApp:
      type: object
      required: [id, before, after]
      properties:
        id: {type: string}
        before: {type: [string, "null"], description: "The app's old version, or null if it was created."}
        after: {type: [string, "null"], description: "The app's new version, or null if it was deleted."}
        diff: {type: array, items: {$ref: "#/components/schemas/Difference"}, description: The list of changes leaves this out.}
    Difference:
      description: A field in which two definitions differ. The values of variables and files are hidden in a preview, and from a viewer.
      type: object
      required: [path, before, after]
      properties:
        path: {type: string, description: Such as `container.portMappings.0.hostPort`.}
        before: {x-free-form: true, description: "The old value, or null if the field was added."}
        after: {x-free-form: true, description: "The new value, or null if the field was removed."}
    ChangedGroup:
      type: object
      required: [id, before, after]
      properties:
        id: {type: string}
        before:
          description: Null if the change creates the group.
          oneOf: [{$ref: "#/components/schemas/RecordedGroup"}, {type: "null"}]
        after:
          description: Null if the change deletes the group.
          oneOf: [{$ref: "#/components/schemas/RecordedGroup"}, {type: "null"}]
    RecordedGroup:
      description: A group's own settings, without its apps and subgroups.
      type: object
      required: [dependencies]
      properties:
        dependencies: {type: array, items: {type: string}}
        enforceRole: {type: boolean}
    RollbackPreview:
      type: object
      required: [apps, groups, steps, locked_by]
      properties:
        apps:
          description: The apps that would change. All others are left alone.
          type: array
          items: {$ref: "#/components/schemas/AppPreview"}
        groups: {type: array, items: {$ref: "#/components/schemas/ChangedGroup"}}
        jobs: {type: array, items: {$ref: "#/components/schemas/ItemPreview"}}
        secrets: {type: array, items: {$ref: "#/components/schemas/ItemPreview"}}
        steps: {type: array, items: {$ref: "#/components/schemas/DeploymentStep"}}
        locked_by:
          description: The running deployments that stand in the way, unless the rollback has `force=true`.
          type: array
          items: {type: string}
        left_behind:
          description: The data that would not go back with its app.
          type: array
          items: {$ref: "#/components/schemas/LeftBehind"}
    AppPreview:
      description: What a change would do to one app.
      type: object
      required: [id, kind, kept, restarted, started, stopped, diff]
      properties:
        id: {type: string}
        kind: {$ref: "#/components/schemas/ChangeKind"}
        kept: {type: integer, description: How many instances keep running.}
        restarted: {type: integer, description: How many instances are replaced.}
        started: {type: integer, description: How many instances are added.}
        stopped: {type: integer, description: How many instances are stopped without a replacement.}
        diff: {type: array, items: {$ref: "#/components/schemas/Difference"}}
    ItemPreview:
      description: A job or a secret that would change.
      type: object
      required: [id, kind]
      properties:
        id: {type: string}
        kind: {$ref: "#/components/schemas/ChangeKind"}
        diff:
          description: For a job that a deploy stores. The members of its `task` have no prefix.
          type: array
          items: {$ref: "#/components/schemas/Difference"}
        schedules: {type: array, items: {type: string}, description: "Each schedule of such a job in words, with its next runs."}
    PastVersionPage:
      type: object
      required: [rows, next, skipped, problem]
      properties:
        rows: {type: array, items: {$ref: "#/components/schemas/PastVersion"}}
        next: {type: [string, "null"], description: "The `cursor` of the next page, or null on the last page."}
        skipped: {type: integer, description: How many records could not be stored since the process started.}
        problem: {type: [string, "null"], description: Why no history is being recorded now.}
    PastVersion:
      type: object
      required: [app_id, version, version_ms, definition, client_ip, uri]
      properties:
        app_id: {type: string}
        version: {type: string}
        version_ms: {type: integer, description: The version in milliseconds since 1970.}
        definition: {$ref: "#/components/schemas/Definition"}
        client_ip: {type: [string, "null"], description: "The address of the client that asked for the change, if there was one."}
        uri: {type: [string, "null"], description: The path of that request.}
    PastDeploymentPage:
      type: object
      required: [rows, next, skipped, problem]
      properties:
        rows: {type: array, items: {$ref: "#/components/schemas/PastDeployment"}}
        next: {type: [string, "null"], description: "The `cursor` of the next page, or null on the last page."}
        skipped: {type: integer, description: How many records could not be stored since the process started.}
        problem: {type: [string, "null"], description: Why no history is being recorded now.}
    PastDeployment:
      type: object
      required: [id, version, affected_apps, steps, outcome, reason, started_ms, ended_ms, client_ip, uri]
      properties:
        id: {type: string}
        version: {type: string, description: The version of the root group that the deployment produces.}
        affected_apps: {type: array, items: {type: string}}
        steps: {type: array, items: {$ref: "#/components/schemas/DeploymentStep"}}
        outcome: {$ref: "#/components/schemas/PastOutcome"}
        reason: {type: [string, "null"], description: Why the deployment has failed.}
        started_ms: {type: integer, description: In milliseconds since 1970.}
        ended_ms: {type: [integer, "null"], description: In milliseconds since 1970.}
        client_ip:
          {type: [string, "null"], description: "The address of the client that asked for the deployment, if there was one."}
        uri: {type: [string, "null"], description: The path of that request.}
    PastOutcome:
      description: "`unseen` means that no leading Marathon has recorded how the deployment ended."
      type: string
      enum: [running, succeeded, failed, unseen]
