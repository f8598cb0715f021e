# Marathon's apps and their versions.
x-ports: [8080]
tags: [{name: Apps, description: "An app is a command or a container, of which Marathon keeps a number of instances running."}]
paths:
  /v2/apps:
    get:
      operationId: listApps
      x-role: viewer
      summary: Lists the apps.
      parameters:
        - {$ref: "#/components/parameters/appEmbed"}
        - {name: id, in: query, schema: {type: string}, description: Lists only the apps whose id contains this text.}
        - {name: cmd, in: query, schema: {type: string}, description: Lists only the apps whose command contains this text.}
        - {name: label, in: query, schema: {type: string},
           description: "Lists only the apps whose labels match a selector, such as `team==shop,tier in (web, db)`."}
      responses:
        "200":
          description: The apps, with the counts of their tasks and their deployments.
          content: {application/json: {schema: {$ref: "#/components/schemas/AppList"}}}
    post:
      operationId: createApp
      x-role: deployer
      summary: Creates an app.
      parameters:
        - {$ref: "#/components/parameters/force"}
        - name: imageVolumes
          in: query
          description: >-
            Gives each instance a volume for each `VOLUME` of the image at which nothing is mounted. The answer then waits
            until an agent has the image.
          schema: {type: boolean, default: false}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/AppDefinition"}
            example: {id: /sleeper, cmd: sleep 1000, cpus: 0.1, mem: 32}
      responses:
        "201":
          description: The app is stored, and its deployment has begun.
          content: {application/json: {schema: {$ref: "#/components/schemas/AppState"}}}
    put:
      operationId: putApps
      x-role: deployer
      summary: Creates or changes several apps in one deployment.
      parameters: [{$ref: "#/components/parameters/force"}, {$ref: "#/components/parameters/partialUpdate"}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: array, items: {$ref: "#/components/schemas/AppDefinition"}}
            example: [{id: /sleeper, cmd: sleep 1000, cpus: 0.1}]
      responses:
        "200": {$ref: "#/components/responses/Deploying"}
    patch:
      operationId: patchApps
      x-role: deployer
      summary: Changes several existing apps in one deployment.
      parameters: [{$ref: "#/components/parameters/force"}, {$ref: "#/components/parameters/partialUpdate"}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: array, items: {$ref: "#/components/schemas/AppDefinition"}}
            example: [{id: /shop/web, instances: 2}]
      responses:
        "200": {$ref: "#/components/responses/Deploying"}
  /v2/apps/{app}:
    parameters: [{$ref: "#/components/parameters/app"}]
    get:
      operationId: getApp
      x-role: viewer
      summary: Shows an app with its tasks.
      parameters: [{$ref: "#/components/parameters/appEmbed"}]
      responses:
        "200":
          description: The app, with its tasks, its deployments and its last failure.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/AppAnswer"}
              example:
                app:
                  {id: /shop/web, cmd: ./serve, instances: 0, cpus: 0.1, mem: 32, disk: 0, gpus: 0, labels: {}, role: "*",
                   networks: [{mode: host}], portDefinitions: [{port: 10000, protocol: tcp}], requirePorts: false, executor: "",
                   backoffSeconds: 1, backoffFactor: 1.15, maxLaunchDelaySeconds: 300, killSelection: YOUNGEST_FIRST,
                   upgradeStrategy: {minimumHealthCapacity: 1, maximumOverCapacity: 1}, unreachableStrategy: disabled,
                   version: "2027-01-04T08:15:04.417Z", tasksRunning: 0, tasks: [], deployments: []}
    put:
      operationId: putApp
      x-role: deployer
      summary: Creates or changes an app, or restores a version.
      description: To scale an app, send only `instances`. To restore an earlier definition, send only `version`.
      parameters:
        - {$ref: "#/components/parameters/force"}
        - {$ref: "#/components/parameters/partialUpdate"}
        - {$ref: "#/components/parameters/data"}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/AppDefinition"}
            example: {instances: 2}
      responses:
        "200": {$ref: "#/components/responses/Deploying"}
        "201":
          description: The app is new, and its deployment has begun.
          content: {application/json: {schema: {$ref: "#/components/schemas/Deploying"}}}
    patch:
      operationId: patchApp
      x-role: deployer
      summary: Changes an existing app.
      description: The app keeps the members that the body does not name.
      parameters:
        - {$ref: "#/components/parameters/force"}
        - {$ref: "#/components/parameters/partialUpdate"}
        - {$ref: "#/components/parameters/data"}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/AppDefinition"}
            example: {mem: 64}
      responses:
        "200": {$ref: "#/components/responses/Deploying"}
    delete:
      operationId: deleteApp
      x-role: deployer
      summary: Stops the tasks of an app, and deletes the app.
      parameters:
        - {name: force, in: query, schema: {type: boolean, default: true},
           description: Replaces a running deployment that has locked the app.}
      responses:
        "200": {$ref: "#/components/responses/Deploying"}
  /v2/apps/{group}/*:
    parameters: [{$ref: "#/components/parameters/groupId"}]
    get:
      operationId: listAppsBelow
      x-role: viewer
      summary: Lists the apps of a group and of all groups below it, with their tasks.
      parameters: [{$ref: "#/components/parameters/appEmbed"}]
      responses:
        "200":
          description: The apps.
          content: {application/json: {schema: {$ref: "#/components/schemas/AppsBelow"}}}
  /v2/apps/{app}/restart:
    parameters: [{$ref: "#/components/parameters/app"}]
    x-also-an-id: true
    post:
      operationId: restartApp
      x-role: deployer
      summary: Replaces all instances of an app.
      parameters: [{$ref: "#/components/parameters/force"}]
      responses:
        "200": {$ref: "#/components/responses/Deploying"}
  /v2/apps/{app}/versions:
    parameters: [{$ref: "#/components/parameters/app"}]
    get:
      operationId: listAppVersions
      x-role: viewer
      summary: Lists the versions of an app.
      responses:
        "200":
          description: The versions.
          content: {application/json: {schema: {$ref: "#/components/schemas/AppVersionList"}}}
  /v2/apps/{app}/versions/{version}:
    parameters: [{$ref: "#/components/parameters/app"}, {$ref: "#/components/parameters/pastVersion"}]
    get:
      operationId: getAppVersion
      x-role: viewer
      summary: Shows an earlier definition of an app.
      responses:
        "200":
          description: The definition, without tasks and deployments.
          content: {application/json: {schema: {$ref: "#/components/schemas/AppState"}}}
components:
  parameters:
    pastVersion:
      {name: version, in: path, required: true, schema: {type: string}, example: "2027-01-04T08:15:04.417Z",
       description: "A version, which is the time of a change."}
    partialUpdate:
      {name: partialUpdate, in: query, schema: {type: boolean, default: true},
       description: "Keeps the members that the body does not name. With `false`, the body replaces the definition."}
    appEmbed:
      name: embed
      in: query
      description: Adds members to each app. `apps.failures` stands for the tasks, the deployments and the last failure.
      schema: {type: array, items: {$ref: "#/components/schemas/AppEmbed"}}
  schemas:
    AppEmbed:
      type: string
      enum: [apps.tasks, apps.counts, apps.deployments, apps.readiness, apps.lastTaskFailure, apps.failures, apps.taskStats]
    AppList:
      type: object
      required: [apps]
      properties:
        apps: {type: array, items: {$ref: "#/components/schemas/AppState"}}
    AppsBelow:
      type: object
      required: ["*"]
      properties:
        "*": {type: array, items: {$ref: "#/components/schemas/AppState"}}
    AppAnswer:
      type: object
      required: [app]
      properties:
        app: {$ref: "#/components/schemas/AppState"}
    AppVersionList:
      type: object
      required: [versions]
      properties:
        versions: {type: array, items: {type: string}, description: The newest version comes first.}
    AppState:
      description: >-
        An app's definition with its defaults filled in, and what the app is doing. `AppDefinition` explains the members of the
        definition. With `--deprecated_features`, the server can add the members of Marathon 1.4, which are not described here.
      type: object
      required:
        [id, instances, cpus, mem, disk, gpus, labels, role, networks, requirePorts, upgradeStrategy, backoffSeconds,
         backoffFactor, maxLaunchDelaySeconds, killSelection, unreachableStrategy, executor, version]
      properties:
        id: {type: string}
        cmd: {type: string}
        args: {type: array, items: {type: string}}
        user: {type: string}
        env: {$ref: "#/components/schemas/Environment"}
        labels: {$ref: "#/components/schemas/TextMap"}
        instances: {type: integer}
        cpus: {type: number}
        mem: {type: number, description: The memory of each instance in MiB.}
        disk: {type: number, description: The disk of each instance in MiB.}
        gpus: {type: integer}
        resourceLimits: {$ref: "#/components/schemas/UsageLimits"}
        constraints: {$ref: "#/components/schemas/Constraints"}
        role: {type: string}
        acceptedResourceRoles: {type: array, items: {type: string}}
        container: {$ref: "#/components/schemas/AppContainer"}
        networks: {type: array, items: {$ref: "#/components/schemas/AppNetwork"}}
        portDefinitions: {type: array, items: {$ref: "#/components/schemas/PortDefinition"}}
        requirePorts: {type: boolean}
        fetch: {type: array, items: {$ref: "#/components/schemas/FetchedFile"}}
        secrets: {$ref: "#/components/schemas/SecretSources"}
        healthChecks: {type: array, items: {$ref: "#/components/schemas/AppHealthCheck"}}
        readinessChecks: {type: array, items: {$ref: "#/components/schemas/ReadinessCheck"}}
        check: {$ref: "#/components/schemas/AppCheck"}
        dependencies: {type: array, items: {type: string}}
        upgradeStrategy: {$ref: "#/components/schemas/UpgradeCapacity"}
        backoffSeconds: {type: integer}
        backoffFactor: {type: number}
        maxLaunchDelaySeconds: {type: integer}
        taskKillGracePeriodSeconds: {type: integer}
        killSelection: {$ref: "#/components/schemas/KillSelection"}
        unreachableStrategy: {$ref: "#/components/schemas/UnreachableStrategy"}
        executor: {type: string}
        executorResources: {$ref: "#/components/schemas/Amounts"}
        tty: {type: boolean}
        residency: {$ref: "#/components/schemas/Residency"}
        version: {type: string, description: The time of the change that made this definition.}
        versionInfo: {$ref: "#/components/schemas/AppVersionInfo"}
        tasksStaged: {type: integer, description: "How many tasks have been launched, but do not run yet."}
        tasksRunning: {type: integer}
        tasksHealthy:
          {type: integer, description: "How many tasks pass all health checks. Without health checks, the number is 0."}
        tasksUnhealthy: {type: integer, description: How many tasks fail a health check.}
        deployments:
          description: The running deployments that change the app. An empty list means that the last change is complete.
          type: array
          items: {$ref: "#/components/schemas/DeploymentReference"}
        readinessCheckResults: {type: array, items: {$ref: "#/components/schemas/ReadinessResult"}}
        tasks: {type: array, items: {$ref: "#/components/schemas/AppTask"}}
        taskStats: {$ref: "#/components/schemas/TaskStatsByVersion"}
        lastTaskFailure: {$ref: "#/components/schemas/LastTaskFailure"}
    DeploymentReference:
      type: object
      required: [id]
      properties:
        id: {type: string}
    LastTaskFailure:
      type: object
      required: [appId, taskId, host, state, message, timestamp, version]
      properties:
        appId: {type: string}
        taskId: {type: string}
        host: {type: string}
        slaveId: {type: string, description: The agent's id.}
        state: {$ref: "#/components/schemas/AppTaskState"}
        message: {type: string}
        timestamp: {type: string, description: When the task failed.}
        version: {type: string, description: The version of the app that the task ran.}
    TaskStatsByVersion:
      description: Figures about several sets of tasks. A set without any task is left out.
      type: object
      properties:
        startedAfterLastScaling: {$ref: "#/components/schemas/TaskSet"}
        withLatestConfig: {$ref: "#/components/schemas/TaskSet"}
        withOutdatedConfig: {$ref: "#/components/schemas/TaskSet"}
        totalSummary: {$ref: "#/components/schemas/TaskSet"}
    TaskSet:
      type: object
      required: [stats]
      properties:
        stats: {$ref: "#/components/schemas/TaskSetFigures"}
    TaskSetFigures:
      type: object
      required: [counts]
      properties:
        counts: {$ref: "#/components/schemas/TaskSetCounts"}
        lifeTime: {$ref: "#/components/schemas/TaskSetLifeTime"}
    TaskSetCounts:
      type: object
      required: [staged, running, healthy, unhealthy]
      properties:
        staged: {type: integer}
        running: {type: integer}
        healthy: {type: integer}
        unhealthy: {type: integer}
    TaskSetLifeTime:
      description: For how long the tasks have been running.
      type: object
      required: [averageSeconds, medianSeconds]
      properties:
        averageSeconds: {type: number}
        medianSeconds: {type: number}
