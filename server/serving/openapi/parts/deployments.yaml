# Marathon's running deployments, and the instances that wait for an agent.
x-ports: [8080]
tags: [{name: Deployments, description: "A deployment carries out a change of apps, pods or groups step by step."}]
paths:
  /v2/deployments:
    get:
      operationId: listDeployments
      x-role: viewer
      summary: Lists the running deployments.
      description: A deployment has ended when this list no longer has it.
      responses:
        "200":
          description: The deployments.
          content:
            application/json:
              schema: {type: array, items: {$ref: "#/components/schemas/Deployment"}}
              example:
                - {id: 5ed4c0c5-9ff8-4a6f-a0cd-f57f59a34b43, version: "2027-01-04T08:15:04.417Z", currentStep: 1, totalSteps: 1,
                   affectedApps: [/shop/web], affectedPods: [], steps: [{actions: [{action: ScaleApplication, app: /shop/web}]}],
                   currentActions: [{action: ScaleApplication, app: /shop/web, readinessCheckResults: []}]}
  /v2/deployments/{deployment}:
    parameters:
      - {name: deployment, in: path, required: true, schema: {type: string}, example: 5ed4c0c5-9ff8-4a6f-a0cd-f57f59a34b43,
         description: The deployment's id.}
    delete:
      operationId: cancelDeployment
      x-role: deployer
      summary: Stops a deployment, and rolls its change back.
      parameters:
        - {name: force, in: query, schema: {type: boolean, default: false},
           description: "Only stops the deployment, and rolls nothing back."}
      responses:
        "200": {$ref: "#/components/responses/Deploying"}
        "202": {description: "The deployment has been stopped, as `force` asked."}
  /v2/queue:
    get:
      operationId: getLaunchQueue
      x-role: viewer
      summary: Lists the apps and pods whose instances wait for an agent, with the reasons.
      parameters:
        - {name: embed, in: query, schema: {type: string, enum: [lastUnusedOffers]},
           description: Adds the latest offer of each agent that did not fit.}
      responses:
        "200":
          description: The queue.
          content: {application/json: {schema: {$ref: "#/components/schemas/LaunchQueue"}}}
  /v2/queue/{app}/delay:
    parameters: [{$ref: "#/components/parameters/app"}]
    delete:
      operationId: resetLaunchDelay
      x-role: deployer
      summary: Ends the delay that follows the failures of an app or a pod.
      responses:
        "204": {description: The next launch follows at once.}
components:
  responses:
    Deploying:
      description: The change is stored, and its deployment has begun.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Deploying"}
          example: {deploymentId: 5ed4c0c5-9ff8-4a6f-a0cd-f57f59a34b43, version: "2027-01-04T08:15:04.417Z"}
  schemas:
    Deploying:
      type: object
      required: [deploymentId, version]
      properties:
        deploymentId: {type: string, description: The header `Marathon-Deployment-Id` has the same id.}
        version: {type: string, description: "The time of the change, which names the new version."}
    Deployment:
      type: object
      required: [id, version, affectedApps, affectedPods, steps, currentActions, currentStep, totalSteps]
      properties:
        id: {type: string}
        version: {type: string, description: The version that the deployment leads to.}
        affectedApps: {type: array, items: {type: string}}
        affectedPods: {type: array, items: {type: string}}
        steps: {type: array, items: {$ref: "#/components/schemas/DeploymentStep"}}
        currentActions: {type: array, items: {$ref: "#/components/schemas/RunningAction"}}
        currentStep: {type: integer, description: The steps count from 1. The number is 0 until the first step has begun.}
        totalSteps: {type: integer}
    DeploymentStep:
      type: object
      required: [actions]
      properties:
        actions: {type: array, items: {$ref: "#/components/schemas/PlannedAction"}}
    DeploymentVerb:
      type: string
      enum: [StartApplication, ScaleApplication, RestartApplication, StopApplication, StartPod, ScalePod, RestartPod, StopPod]
    PlannedAction:
      description: An action has either `app` or `pod`.
      type: object
      required: [action]
      properties:
        action: {$ref: "#/components/schemas/DeploymentVerb"}
        app: {type: string}
        pod: {type: string}
    RunningAction:
      type: object
      required: [action, readinessCheckResults]
      properties:
        action: {$ref: "#/components/schemas/DeploymentVerb"}
        app: {type: string}
        pod: {type: string}
        readinessCheckResults: {type: array, items: {$ref: "#/components/schemas/ReadinessResult"}}
    ReadinessResult:
      type: object
      required: [name, taskId, ready]
      properties:
        name: {type: string, description: The name of the check.}
        taskId: {type: string}
        ready: {type: boolean}
        lastResponse: {$ref: "#/components/schemas/ReadinessAnswer"}
    ReadinessAnswer:
      description: The task's last answer, if the check has `preserveLastResponse`.
      type: object
      required: [status, contentType, body]
      properties:
        status: {type: integer, description: The status is 504 if the task did not answer.}
        contentType: {type: string}
        body: {type: string}

    LaunchQueue:
      type: object
      required: [queue]
      properties:
        queue: {type: array, items: {$ref: "#/components/schemas/LaunchQueueItem"}}
    LaunchQueueItem:
      description: An item has either `app` or `pod`.
      type: object
      required: [count, delay, since, processedOffersSummary]
      properties:
        app: {$ref: "#/components/schemas/AppState"}
        pod: {$ref: "#/components/schemas/Pod"}
        count: {type: integer, description: How many instances wait.}
        role: {type: string, description: The default role is left out.}
        delay: {$ref: "#/components/schemas/LaunchDelay"}
        since: {type: string, description: When the first of the instances began to wait.}
        processedOffersSummary: {$ref: "#/components/schemas/OffersSummary"}
        lastUnusedOffers: {type: array, items: {$ref: "#/components/schemas/UnusedOffer"}}
    LaunchDelay:
      type: object
      required: [timeLeftSeconds, overdue]
      properties:
        timeLeftSeconds: {type: integer, description: The time until the next launch after a failure.}
        overdue: {type: boolean, description: Whether no delay holds the launch back.}
    OffersSummary:
      type: object
      required: [processedOffersCount, unusedOffersCount, rejectSummaryLastOffers, rejectSummaryLaunchAttempt]
      properties:
        processedOffersCount: {type: integer}
        unusedOffersCount: {type: integer}
        lastUnusedOfferAt: {type: string}
        lastUsedOfferAt: {type: string}
        rejectSummaryLastOffers:
          description: Counts only the latest unused offer of each agent.
          type: array
          items: {$ref: "#/components/schemas/OfferRejections"}
        rejectSummaryLaunchAttempt:
          description: Counts every offer since the instances began to wait.
          type: array
          items: {$ref: "#/components/schemas/OfferRejections"}
    OfferRejections:
      type: object
      required: [reason, declined, processed]
      properties:
        reason: {$ref: "#/components/schemas/OfferRejectReason"}
        declined: {type: integer, description: "How many offers met all earlier requirements, but not this requirement."}
        processed: {type: integer, description: How many offers were checked for this requirement.}
    OfferRejectReason:
      type: string
      enum:
        [UnfulfilledRole, UnfulfilledConstraint, NoCorrespondingReservationFound, AgentMaintenance, InsufficientCpus,
         InsufficientMemory, InsufficientDisk, InsufficientGpus, InsufficientPorts, DeclinedScarceResources, NoDockerEngine,
         NoMesosContainerizer, AgentTooOld, NoClusterNetwork, RemoteRegion]
    UnusedOffer:
      type: object
      required: [offer, reason, timestamp]
      properties:
        offer: {$ref: "#/components/schemas/OfferContents"}
        reason: {type: array, items: {$ref: "#/components/schemas/OfferRejectReason"}}
        timestamp: {type: string}
    OfferContents:
      type: object
      required: [id, hostname, agentId, resources, attributes]
      properties:
        id: {type: string}
        hostname: {type: string}
        agentId: {type: string}
        resources: {type: array, items: {$ref: "#/components/schemas/OfferedValue"}}
        attributes: {type: array, items: {$ref: "#/components/schemas/OfferedValue"}}
    OfferedValue:
      description: A resource or an attribute of an agent.
      type: object
      required: [name, ranges, set]
      properties:
        name: {type: string}
        role: {type: string, description: "The role for which a resource is reserved, or `*`."}
        scalar: {type: number}
        text: {type: string}
        ranges: {type: array, items: {$ref: "#/components/schemas/OfferedRange"}}
        set: {type: array, items: {type: string}}
    OfferedRange:
      type: object
      required: [begin, end]
      properties:
        begin: {type: integer}
        end: {type: integer, description: The range includes this number.}
