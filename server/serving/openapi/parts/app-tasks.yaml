# The tasks of Marathon's apps.
x-ports: [8080]
tags: [{name: Tasks of apps, description: A task is one launch of an app's instance on an agent.}]
paths:
  /v2/tasks:
    get:
      operationId: listAllAppTasks
      x-role: viewer
      summary: Lists the tasks of all apps.
      parameters:
        - name: status
          in: query
          description: Lists only the tasks in these states. The parameter may also be called `status[]`.
          schema: {type: array, items: {type: string, enum: [running, staging]}}
      responses:
        "200": {$ref: "#/components/responses/AppTasks"}
  /v2/tasks/delete:
    post:
      operationId: killTasks
      x-role: deployer
      summary: Kills the tasks with the given ids.
      parameters:
        - {$ref: "#/components/parameters/force"}
        - {$ref: "#/components/parameters/scale"}
        - {$ref: "#/components/parameters/wipe"}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/TaskIds"}
            example: {ids: [shop_web.instance-3f2a91c0-5b1e-4c7a-9d3e-8f6b2a4c1d07._app.1]}
      responses:
        "200": {$ref: "#/components/responses/KilledTasks"}
  /v2/apps/{app}/tasks:
    parameters: [{$ref: "#/components/parameters/app"}]
    get:
      operationId: listAppTasks
      x-role: viewer
      summary: Lists the tasks of an app.
      responses:
        "200": {$ref: "#/components/responses/AppTasks"}
    delete:
      operationId: killAppTasks
      x-role: deployer
      summary: Kills the tasks of an app.
      parameters:
        - {$ref: "#/components/parameters/force"}
        - {$ref: "#/components/parameters/scale"}
        - {$ref: "#/components/parameters/wipe"}
        - {name: host, in: query, schema: {type: string}, description: Kills only the tasks on this host.}
      responses:
        "200": {$ref: "#/components/responses/KilledTasks"}
  /v2/apps/{group}/*/tasks:
    parameters: [{$ref: "#/components/parameters/groupId"}]
    get:
      operationId: listTasksBelow
      x-role: viewer
      summary: Lists the tasks of the apps in a group and in all groups below it.
      responses:
        "200": {$ref: "#/components/responses/AppTasks"}
  /v2/apps/{app}/tasks/{task}:
    parameters: [{$ref: "#/components/parameters/app"}, {$ref: "#/components/parameters/appTask"}]
    delete:
      operationId: killAppTask
      x-role: deployer
      summary: Kills one task of an app.
      parameters:
        - {$ref: "#/components/parameters/force"}
        - {$ref: "#/components/parameters/scale"}
        - {$ref: "#/components/parameters/wipe"}
      responses:
        "200":
          description: The task as it was before. With `scale`, the answer is the deployment.
          content:
            application/json:
              schema: {oneOf: [{$ref: "#/components/schemas/KilledTask"}, {$ref: "#/components/schemas/Deploying"}]}
components:
  parameters:
    appTask:
      {name: task, in: path, required: true, schema: {type: string}, description: The task's id.,
       example: shop_web.instance-3f2a91c0-5b1e-4c7a-9d3e-8f6b2a4c1d07._app.1}
    scale:
      {name: scale, in: query, schema: {type: boolean, default: false},
       description: "Lowers the number of instances, so that nothing replaces the killed tasks."}
    wipe:
      {name: wipe, in: query, schema: {type: boolean, default: false},
       description: "Forgets the instances, and gives up their persistent volumes. A request cannot both scale and wipe."}
  responses:
    AppTasks:
      description: >-
        The tasks. With `Accept: text/plain`, the answer has a line for each service port, in which tabs separate the app, the
        port and the addresses of the running tasks.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/AppTaskList"}
          example:
            tasks:
              - {id: shop_web.instance-3f2a91c0-5b1e-4c7a-9d3e-8f6b2a4c1d07._app.1, appId: /shop/web, state: TASK_RUNNING,
                 host: node1, ports: [31204], servicePorts: [], ipAddresses: [{ipAddress: 192.0.2.11, protocol: IPv4}],
                 healthCheckResults: [], localVolumes: [], role: "*", startedAt: "2027-01-04T08:15:05.102Z"}
        text/plain: {schema: {type: string}}
    KilledTasks:
      description: The tasks as they were before. With `scale`, the answer is the deployment.
      content:
        application/json:
          schema: {oneOf: [{$ref: "#/components/schemas/AppTaskList"}, {$ref: "#/components/schemas/Deploying"}]}
  schemas:
    TaskIds:
      type: object
      required: [ids]
      properties:
        ids: {type: array, items: {type: string}}
    AppTaskList:
      type: object
      required: [tasks]
      properties:
        tasks: {type: array, items: {$ref: "#/components/schemas/AppTask"}}
    KilledTask:
      type: object
      required: [task]
      properties:
        task: {$ref: "#/components/schemas/AppTask"}
    AppTaskState:
      type: string
      enum:
        [TASK_STAGING, TASK_STARTING, TASK_RUNNING, TASK_KILLING, TASK_FINISHED, TASK_FAILED, TASK_KILLED, TASK_ERROR, TASK_LOST,
         TASK_DROPPED, TASK_UNREACHABLE, TASK_GONE, TASK_GONE_BY_OPERATOR, TASK_UNKNOWN]
    AppTask:
      description: A task that has ended is listed until its successor is launched, but without its times, version and ports.
      type: object
      required: [id, appId, state, host, ports, servicePorts, ipAddresses, healthCheckResults, localVolumes, role]
      properties:
        id: {type: string}
        appId: {type: string}
        state: {$ref: "#/components/schemas/AppTaskState"}
        host: {type: string, description: The agent's host name.}
        slaveId: {type: string, description: The agent's id.}
        region: {type: string}
        zone: {type: string}
        ports: {type: array, items: {type: integer}, description: "The ports on the host, in the order of the definition."}
        servicePorts: {type: array, items: {type: integer}, description: Only `/v2/tasks` fills this list.}
        ipAddresses: {type: array, items: {$ref: "#/components/schemas/TaskAddress"}}
        stagedAt: {type: string, description: When the task was launched.}
        startedAt: {type: string, description: When the task began to run.}
        version: {type: string, description: The version of the app that the task runs.}
        healthCheckResults: {type: array, items: {$ref: "#/components/schemas/HealthResult"}}
        checkResult: {$ref: "#/components/schemas/ProbeResult"}
        localVolumes: {type: array, items: {$ref: "#/components/schemas/InstanceVolume"}}
        role: {type: string}
    TaskAddress:
      type: object
      required: [ipAddress, protocol]
      properties:
        ipAddress: {type: string}
        protocol: {type: string, enum: [IPv4, IPv6]}
    InstanceVolume:
      description: A persistent volume of an instance.
      type: object
      required: [runSpecId, containerPath, uuid, persistenceId]
      properties:
        runSpecId: {type: string, description: The id of the app or the pod.}
        containerPath: {type: string}
        uuid: {type: string}
        persistenceId: {type: string, description: The volume's id in Mesos.}
    HealthResult:
      type: object
      required: [alive, consecutiveFailures, instanceId]
      properties:
        alive: {type: boolean, description: Whether the latest check has succeeded.}
        consecutiveFailures: {type: integer}
        firstSuccess: {type: string, description: The time of the first success.}
        lastSuccess: {type: string}
        lastFailure: {type: string}
        lastFailureCause: {type: string}
        instanceId: {type: string}
    ProbeResult:
      description: The latest result of the app's `check`. The object is empty if the probe got no answer.
      type: object
      properties:
        http: {type: object, required: [statusCode], properties: {statusCode: {type: integer}}}
        tcp: {type: object, required: [succeeded], properties: {succeeded: {type: boolean}}}
        command: {type: object, required: [exitCode], properties: {exitCode: {type: integer}}}
