# How apps are upgraded and scale themselves, and the stages of running deployments.
x-ports: [8080]
tags: [{name: Rollouts, description: "Canary and blue/green upgrades, pauses of deployments, and apps that scale themselves."}]
paths:
  /ekiden/v1/strategies/{app}:
    parameters: [{$ref: "#/components/parameters/app"}]
    get:
      operationId: getStrategy
      x-role: viewer
      summary: Shows how an app is upgraded, spread and drained.
      responses:
        "200": {$ref: "#/components/responses/Strategy"}
    put:
      operationId: setStrategy
      x-role: deployer
      summary: Replaces the strategy of an app.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Strategy"}
            example: {upgrade: {type: canary, steps: [{share: 0.1, wait_seconds: 300}, {share: 0.5}]}, rebalance: true}
      responses:
        "200": {$ref: "#/components/responses/Strategy"}
    delete:
      operationId: resetStrategy
      x-role: deployer
      summary: Gives an app the default strategy again.
      responses:
        "200": {$ref: "#/components/responses/Strategy"}
  /ekiden/v1/deployments:
    get:
      operationId: listRollouts
      x-role: viewer
      summary: Lists the running deployments with their pauses and stages.
      responses:
        "200":
          description: The deployments, newest first.
          content: {application/json: {schema: {$ref: "#/components/schemas/RolloutList"}}}
  /ekiden/v1/deployments/{deployment}:
    parameters: [{$ref: "#/components/parameters/runningDeployment"}]
    get:
      operationId: getRollout
      x-role: viewer
      summary: Shows a running deployment with its stages.
      responses:
        "200":
          description: The deployment. Once it has ended, the answer is 404.
          content: {application/json: {schema: {$ref: "#/components/schemas/Rollout"}}}
  /ekiden/v1/deployments/{deployment}/pause:
    parameters: [{$ref: "#/components/parameters/runningDeployment"}]
    post:
      operationId: pauseDeployment
      x-role: deployer
      summary: Pauses a deployment.
      responses:
        "200": {$ref: "#/components/responses/ControlledRollout"}
  /ekiden/v1/deployments/{deployment}/resume:
    parameters: [{$ref: "#/components/parameters/runningDeployment"}]
    post:
      operationId: resumeDeployment
      x-role: deployer
      summary: Resumes a paused deployment.
      responses:
        "200": {$ref: "#/components/responses/ControlledRollout"}
  /ekiden/v1/deployments/{deployment}/promote:
    parameters: [{$ref: "#/components/parameters/runningDeployment"}]
    post:
      operationId: promoteDeployment
      x-role: deployer
      summary: Ends the wait of a canary or blue/green stage.
      responses:
        "200": {$ref: "#/components/responses/ControlledRollout"}
  /ekiden/v1/deployments/{deployment}/rollback:
    parameters: [{$ref: "#/components/parameters/runningDeployment"}]
    get:
      operationId: previewDeploymentRollback
      x-role: viewer
      summary: Shows what rolling a running deployment back would do.
      description: "`DELETE /v2/deployments/{deployment}` carries the rollback out."
      responses:
        "200":
          description: The apps that would change.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/DeploymentRollback"}
              example: {restored: [/shop/web], deleted: []}
  /ekiden/v1/scaling:
    get:
      operationId: listAutoscaling
      x-role: viewer
      summary: Lists the apps that scale themselves, each with its latest steps and what hinders it.
      parameters: [{$ref: "#/components/parameters/scope"}]
      responses:
        "200":
          description: The apps that scale themselves or have done so, ordered by their ids.
          content: {application/json: {schema: {$ref: "#/components/schemas/AutoscalingList"}}}
components:
  parameters:
    runningDeployment:
      name: deployment
      in: path
      required: true
      schema: {type: string}
      example: 5ed4c0c5-9ff8-4a6f-a0cd-f57f59a34b43
      description: The id of a running deployment.
  responses:
    Strategy:
      description: The strategy that holds now.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Strategy"}
          example: {upgrade: {type: rolling}, rebalance: false, drain_seconds: 30}
    ControlledRollout:
      description: The deployment after the request.
      content: {application/json: {schema: {$ref: "#/components/schemas/ControlledRollout"}}}
  schemas:
    Strategy:
      description: A member that is left out gets its default.
      type: object
      additionalProperties: false
      properties:
        upgrade:
          description: How a new definition replaces the old one. The default is a rolling upgrade.
          oneOf:
            - {$ref: "#/components/schemas/RollingUpgrade"}
            - {$ref: "#/components/schemas/CanaryUpgrade"}
            - {$ref: "#/components/schemas/BlueGreenUpgrade"}
        rebalance:
          {type: boolean, default: false, description: Whether instances are spread again when a machine joins or returns.}
        drain_seconds:
          description: How long the load balancers may take to finish an instance's requests before it is killed.
          type: integer
          minimum: 0
          maximum: 604800
          default: 30
    RollingUpgrade:
      description: Instances are replaced as the app's `upgradeStrategy` says.
      type: object
      required: [type]
      additionalProperties: false
      properties:
        type: {type: string, enum: [rolling]}
    CanaryUpgrade:
      description: A growing share of the instances runs the new definition.
      type: object
      required: [type, steps]
      additionalProperties: false
      properties:
        type: {type: string, enum: [canary]}
        steps: {type: array, items: {$ref: "#/components/schemas/CanaryStep"}, minItems: 1, maxItems: 20}
        timeout_seconds:
          description: How long the instances of a step may take to become ready.
          type: integer
          minimum: 1
          maximum: 604800
          default: 600
    CanaryStep:
      type: object
      required: [share]
      additionalProperties: false
      properties:
        share:
          description: The new definition's share of the instances and the traffic.
          type: number
          exclusiveMinimum: 0
          maximum: 1
        wait_seconds:
          description: >-
            How long the new instances must stay healthy before the next step. Without a time, the step waits for a
            promotion.
          type: [integer, "null"]
          minimum: 0
          maximum: 604800
    BlueGreenUpgrade:
      description: All new instances start beside the old ones, and then all traffic switches over at once.
      type: object
      required: [type]
      additionalProperties: false
      properties:
        type: {type: string, enum: [blue_green]}
        wait_seconds:
          description: >-
            How long the new instances must stay healthy before the switch. Without a time, the switch waits for a
            promotion.
          type: [integer, "null"]
          minimum: 0
          maximum: 604800
        keep_seconds:
          description: How long the old instances keep running after the switch.
          type: integer
          minimum: 0
          maximum: 604800
          default: 0
        timeout_seconds:
          description: How long the new instances may take to become ready.
          type: integer
          minimum: 1
          maximum: 604800
          default: 600
    RolloutList:
      type: object
      required: [deployments]
      properties:
        deployments: {type: array, items: {$ref: "#/components/schemas/Rollout"}}
    ControlledRollout:
      type: object
      required: [deployment]
      properties:
        deployment:
          {oneOf: [{$ref: "#/components/schemas/Rollout"}, {type: "null"}], description: Null if the deployment has ended.}
    Rollout:
      description: A running deployment.
      type: object
      required: [id, version, paused, current_step, steps, stages]
      properties:
        id: {type: string}
        version: {type: string, description: The version of the change that is being deployed.}
        paused: {type: boolean}
        awaited_jobs:
          {type: array, items: {type: string}, description: The jobs that must succeed before the current step begins.}
        current_step: {type: integer, description: "The number of the current step, from 1."}
        steps: {type: array, items: {$ref: "#/components/schemas/DeploymentStep"}}
        stages:
          description: The current stage of each unfinished canary or blue/green upgrade.
          type: array
          items: {$ref: "#/components/schemas/RolloutStage"}
    RolloutStage:
      type: object
      required: [app, type, number, total, share, phase, until]
      properties:
        app: {type: string}
        type: {type: string, enum: [canary, blue_green]}
        number: {type: integer, description: "The number of the current stage, from 1."}
        total: {type: integer, description: How many stages the upgrade has.}
        share: {type: number, description: "The share of the traffic that this stage gives to the new definition, from 0 to 1."}
        phase:
          description: >-
            A stage is `pending` while the deployment is paused or has not reached the app. If `starting` instances are not
            ready by `until`, the upgrade is rolled back. A `holding` stage ends at `until`, or with a promotion.
          type: string
          enum: [pending, starting, holding]
        until: {type: [string, "null"], description: "When the phase ends by itself, in RFC 3339."}
    DeploymentRollback:
      type: object
      required: [restored, deleted]
      properties:
        restored: {type: array, items: {type: string}, description: The apps that would return to their previous definition.}
        deleted:
          description: The apps that would be deleted, because the deployment has created them.
          type: array
          items: {type: string}
    AutoscalingList:
      type: object
      required: [apps]
      properties:
        apps: {type: array, items: {$ref: "#/components/schemas/Autoscaling"}}
    Autoscaling:
      type: object
      required: [id, instances, autoscale, course]
      properties:
        id: {type: string}
        instances: {type: integer, description: How many instances the app should have now.}
        autoscale:
          description: Null if the app no longer scales itself.
          oneOf: [{$ref: "#/components/schemas/AppAutoscale"}, {type: "null"}]
        course: {$ref: "#/components/schemas/AutoscalingCourse"}
    AutoscalingCourse:
      type: object
      required: [steps, hindrance, hinderedSinceMs]
      properties:
        steps:
          {type: array, items: {$ref: "#/components/schemas/AutoscalingStep"}, description: "The latest steps, newest first."}
        hindrance:
          description: >-
            What keeps the app from following its load. The CPU of some instances may be `unmeasured`, or the app may be
            `unserved` by any balancer.
          oneOf:
            [{type: string, enum: [unmeasured, unserved]}, {$ref: "#/components/schemas/AutoscalingHindrance"}, {type: "null"}]
        hinderedSinceMs: {type: [integer, "null"], description: In milliseconds since 1970.}
    AutoscalingHindrance:
      description: One of the two members is present.
      type: object
      properties:
        needs: {type: integer, description: "The load needs this many instances, which is more than `max`."}
        silent: {type: string, description: This balancer does not say how many requests it has.}
    AutoscalingStep:
      type: object
      required: [atMs, version, from, to, reason]
      properties:
        atMs: {type: integer, description: In milliseconds since 1970.}
        version: {type: string, description: The app's version after the step.}
        from: {type: integer, description: The number of instances before the step.}
        to: {type: integer, description: The number of instances after the step.}
        reason:
          description: Null if a change of the app has set the number.
          oneOf: [{$ref: "#/components/schemas/AutoscalingReason"}, {type: "null"}]
    AutoscalingReason:
      type: object
      required: [metric, load, target]
      properties:
        metric: {type: string, enum: [cpuPercent, requestsInFlight], description: The unit of `load` and `target`.}
        load:
          description: The load of each instance before the step. For a step down, this is the highest load of the time waited.
          type: number
        target: {type: integer, description: The load that each instance should have.}
