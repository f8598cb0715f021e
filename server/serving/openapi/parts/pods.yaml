# Marathon's pods, their versions and their instances.
x-ports: [8080]
tags: [{name: Pods, description: "A pod is like an app, but each instance has several containers on one agent."}]
paths:
  /v2/pods:
    get:
      operationId: listPods
      x-role: viewer
      summary: Lists the definitions of the pods.
      responses:
        "200":
          description: The pods.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Pod"}}}}
    post:
      operationId: createPod
      x-role: deployer
      summary: Creates a pod.
      parameters: [{$ref: "#/components/parameters/force"}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Pod"}
            example: {id: /site, containers: [{name: web, resources: {cpus: 0.1, mem: 32}, image: {id: nginx}}]}
      responses:
        "201":
          description: The pod is stored. The header `Marathon-Deployment-Id` names its deployment.
          content: {application/json: {schema: {$ref: "#/components/schemas/Pod"}}}
  /v2/pods/::status:
    get:
      operationId: listPodStatuses
      x-role: viewer
      summary: Lists the pods with their instances.
      responses:
        "200":
          description: The pods, and those that are still being deleted.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/PodStatus"}}}}
  /v2/pods/{pod}:
    parameters: [{$ref: "#/components/parameters/pod"}]
    get:
      operationId: getPod
      x-role: viewer
      summary: Shows the definition of a pod.
      responses:
        "200":
          description: The definition, with its defaults filled in.
          content: {application/json: {schema: {$ref: "#/components/schemas/Pod"}}}
    put:
      operationId: putPod
      x-role: deployer
      summary: Creates a pod, or replaces its definition.
      parameters:
        - {$ref: "#/components/parameters/force"}
        - {$ref: "#/components/parameters/data"}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Pod"}
            example: {containers: [{name: web, resources: {cpus: 0.1, mem: 32}, image: {id: nginx}}]}
      responses:
        "200":
          description: The pod is stored. The header `Marathon-Deployment-Id` names its deployment.
          content: {application/json: {schema: {$ref: "#/components/schemas/Pod"}}}
    patch:
      operationId: scalePod
      x-role: deployer
      summary: Sets the number of a pod's instances.
      parameters: [{$ref: "#/components/parameters/force"}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/PodScaleRequest"}
            example: {scaling: {instances: 0}}
      responses:
        "200": {$ref: "#/components/responses/Deploying"}
    delete:
      operationId: deletePod
      x-role: deployer
      summary: Stops the instances of a pod, and deletes the pod.
      parameters: [{$ref: "#/components/parameters/force"}]
      responses:
        "202": {description: The header `Marathon-Deployment-Id` names the deployment that has begun.}
  /v2/pods/{pod}::status:
    parameters: [{$ref: "#/components/parameters/pod"}]
    get:
      operationId: getPodStatus
      x-role: viewer
      summary: Shows a pod with its instances.
      responses:
        "200":
          description: The pod.
          content: {application/json: {schema: {$ref: "#/components/schemas/PodStatus"}}}
  /v2/pods/{pod}::restart:
    parameters: [{$ref: "#/components/parameters/pod"}]
    post:
      operationId: restartPod
      x-role: deployer
      summary: Replaces all instances of a pod.
      parameters: [{$ref: "#/components/parameters/force"}]
      responses:
        "200": {$ref: "#/components/responses/Deploying"}
  /v2/pods/{pod}::versions:
    parameters: [{$ref: "#/components/parameters/pod"}]
    get:
      operationId: listPodVersions
      x-role: viewer
      summary: Lists the versions of a pod.
      responses:
        "200": {$ref: "#/components/responses/Versions"}
  /v2/pods/{pod}::versions/{version}:
    parameters: [{$ref: "#/components/parameters/pod"}, {$ref: "#/components/parameters/pastVersion"}]
    get:
      operationId: getPodVersion
      x-role: viewer
      summary: Shows an earlier definition of a pod.
      responses:
        "200":
          description: The definition.
          content: {application/json: {schema: {$ref: "#/components/schemas/Pod"}}}
  /v2/pods/{pod}::instances:
    parameters: [{$ref: "#/components/parameters/pod"}]
    delete:
      operationId: killPodInstances
      x-role: deployer
      summary: Kills the instances with the given ids.
      description: Unknown ids are skipped.
      parameters:
        - {$ref: "#/components/parameters/force"}
        - {$ref: "#/components/parameters/scale"}
        - {$ref: "#/components/parameters/wipe"}
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: array, items: {type: string}}
            example: [shop_site.instance-3f2a91c0-5b1e-4c7a-9d3e-8f6b2a4c1d07]
      responses:
        "200":
          description: The instances as they were before. With `scale`, the answer is the deployment.
          content:
            application/json:
              schema:
                oneOf:
                  - {type: array, items: {$ref: "#/components/schemas/PodInstance"}}
                  - {$ref: "#/components/schemas/Deploying"}
  /v2/pods/{pod}::instances/{instance}:
    parameters: [{$ref: "#/components/parameters/pod"}, {$ref: "#/components/parameters/instance"}]
    delete:
      operationId: killPodInstance
      x-role: deployer
      summary: Kills one instance of a pod.
      parameters:
        - {$ref: "#/components/parameters/force"}
        - {$ref: "#/components/parameters/scale"}
        - {$ref: "#/components/parameters/wipe"}
      responses:
        "200":
          description: The instance as it was before. With `scale`, the answer is the deployment.
          content:
            application/json:
              schema: {oneOf: [{$ref: "#/components/schemas/PodInstance"}, {$ref: "#/components/schemas/Deploying"}]}
components:
  parameters:
    pod:
      {name: pod, in: path, required: true, schema: {type: string}, example: shop/site,
       description: The pod's id. Its slashes may be escaped or not.}
    instance:
      {name: instance, in: path, required: true, schema: {type: string}, description: The instance's id.,
       example: shop_site.instance-3f2a91c0-5b1e-4c7a-9d3e-8f6b2a4c1d07}
  schemas:
    Pod:
      description: >-
        The definition of a pod. `/v2/pods` accepts `onEveryAgent` and the containers' `configFiles`, but only
        `/ekiden/v1/definitions` shows these two.
        Only an operator may define a pod that can reach its agent, such as a command outside Docker, unless the masters
        have `--trust_deployers`.
      type: object
      required: [containers]
      properties:
        id: {type: string, description: A PUT takes a missing id from the request's path.}
        containers: {type: array, items: {$ref: "#/components/schemas/PodContainer"}, minItems: 1, maxItems: 100}
        labels: {$ref: "#/components/schemas/TextMap"}
        user: {type: string, description: The user of the containers that name none.}
        environment: {$ref: "#/components/schemas/Environment"}
        secrets: {$ref: "#/components/schemas/SecretSources"}
        volumes: {type: array, items: {$ref: "#/components/schemas/PodVolume"}}
        networks: {type: array, items: {$ref: "#/components/schemas/AppNetwork"}, description: The default is the host's network.}
        scaling: {$ref: "#/components/schemas/PodScaling"}
        onEveryAgent: {type: boolean, description: Whether every agent that meets the constraints runs one instance.}
        scheduling: {$ref: "#/components/schemas/PodScheduling"}
        dependencies: {type: array, items: {type: string}, description: "The apps, pods and groups that are deployed first."}
        executorResources: {$ref: "#/components/schemas/Amounts"}
        role: {type: string, description: The role in Mesos.}
        linuxInfo: {$ref: "#/components/schemas/LinuxOptions"}
        legacySharedCgroups: {type: boolean, description: Whether each container may use the memory of the whole pod.}
        version: {type: string, description: "The server sets this member, and ignores it in requests."}
    PodContainer:
      description: A container needs `exec`, an `image`, or both. Without an image, the command runs on the agent itself.
      type: object
      required: [name, resources]
      properties:
        name: {type: string}
        resources: {$ref: "#/components/schemas/Amounts"}
        resourceLimits: {$ref: "#/components/schemas/UsageLimits"}
        exec: {$ref: "#/components/schemas/PodCommand"}
        image: {$ref: "#/components/schemas/PodImage"}
        endpoints: {type: array, items: {$ref: "#/components/schemas/PodEndpoint"}}
        environment: {$ref: "#/components/schemas/Environment"}
        user: {type: string}
        healthCheck: {$ref: "#/components/schemas/PodCheck"}
        check: {$ref: "#/components/schemas/PodCheck"}
        volumeMounts: {type: array, items: {$ref: "#/components/schemas/PodMount"}}
        artifacts: {type: array, items: {$ref: "#/components/schemas/FetchedFile"}}
        configFiles: {$ref: "#/components/schemas/ConfigFiles"}
        labels: {$ref: "#/components/schemas/TextMap"}
        lifecycle: {$ref: "#/components/schemas/PodLifecycle"}
        tty: {type: boolean, description: Whether the container has a terminal.}
        linuxInfo: {$ref: "#/components/schemas/LinuxOptions"}
    PodCommand:
      type: object
      required: [command]
      properties:
        command: {$ref: "#/components/schemas/ShellOrArgv"}
        overrideEntrypoint: {type: boolean, description: Whether `argv` replaces the image's entry point instead of following it.}
    PodImage:
      type: object
      required: [id]
      properties:
        kind: {type: string, enum: [DOCKER]}
        id: {type: string, description: The image's name.}
        forcePull: {type: boolean}
        pullConfig: {$ref: "#/components/schemas/SecretReference"}
        labels: {$ref: "#/components/schemas/TextMap"}
    PodEndpoint:
      type: object
      required: [name]
      properties:
        name: {type: string, description: The name must be unique within the pod.}
        containerPort: {type: integer, minimum: 0, maximum: 65535, description: A pod in the host's network has no such port.}
        hostPort: {type: integer, minimum: 0, maximum: 65535, description: 0 stands for any free port of the agent.}
        servicePort: {type: integer, description: "The port at the balancers. With 0, a port is assigned."}
        protocol: {type: array, items: {type: string, enum: [tcp, udp]}}
        labels: {$ref: "#/components/schemas/TextMap"}
        networkNames: {type: array, items: {type: string}}
    PodCheck:
      description: A check has exactly one of `http`, `tcp` and `exec`. Only a `healthCheck` makes Marathon replace an instance.
      type: object
      properties:
        http: {$ref: "#/components/schemas/PodProbe"}
        tcp: {$ref: "#/components/schemas/PodProbe"}
        exec: {$ref: "#/components/schemas/PodCommand"}
        gracePeriodSeconds:
          {type: integer, description: Failures before the first success are ignored so long. The default is 300.}
        intervalSeconds: {type: integer, description: The default is 60.}
        maxConsecutiveFailures: {type: integer, description: The default is 3.}
        timeoutSeconds: {type: integer, description: The default is 20.}
        delaySeconds: {type: integer, description: The wait before the first check. The default is 15.}
    PodProbe:
      type: object
      required: [endpoint]
      properties:
        endpoint: {type: string, description: The name of one of the container's endpoints.}
        path: {type: string}
        scheme: {type: string, enum: [HTTP, HTTPS]}
    PodMount:
      type: object
      required: [name, mountPath]
      properties:
        name: {type: string, description: The name of one of the pod's volumes.}
        mountPath: {type: string}
        readOnly: {type: boolean}
    PodVolume:
      description: A volume that has only a name is an empty folder, which ends with the instance.
      type: object
      additionalProperties: false
      required: [name]
      properties:
        name: {type: string}
        host: {type: string, description: "A path on the agent, or `volume:NAME` for a named volume."}
        persistent: {$ref: "#/components/schemas/PersistentDisk"}
        secret: {type: string, description: A name in `secrets`. The secret is mounted as a file.}
    PodLifecycle:
      type: object
      properties:
        killGracePeriodSeconds: {type: number, description: The time between SIGTERM and SIGKILL.}
    PodScaling:
      type: object
      properties:
        kind: {type: string, enum: [fixed]}
        instances: {type: integer, minimum: 0, maximum: 200000}
    PodScaleRequest:
      type: object
      additionalProperties: false
      required: [scaling]
      properties:
        scaling: {type: object, required: [instances], properties: {instances: {type: integer, minimum: 0, maximum: 200000}}}
    PodScheduling:
      type: object
      properties:
        backoff: {$ref: "#/components/schemas/PodBackoff"}
        upgrade: {$ref: "#/components/schemas/UpgradeCapacity"}
        placement: {$ref: "#/components/schemas/PodPlacement"}
        killSelection: {$ref: "#/components/schemas/KillSelection"}
        unreachableStrategy: {$ref: "#/components/schemas/UnreachableStrategy"}
    PodBackoff:
      type: object
      properties:
        backoff: {type: number, description: "The delay of the launch after a failure, in seconds."}
        backoffFactor: {type: number, description: Each failure multiplies the delay by this.}
        maxLaunchDelay: {type: number, description: "The longest delay, in seconds."}
    PodPlacement:
      type: object
      properties:
        constraints: {type: array, items: {$ref: "#/components/schemas/PodConstraint"}}
        acceptedResourceRoles: {type: array, items: {type: string}}
    PodConstraint:
      type: object
      required: [fieldName, operator]
      properties:
        fieldName: {type: string, description: "`hostname`, `@region`, `@zone`, or an attribute of the agents."}
        operator: {type: string, enum: [UNIQUE, CLUSTER, GROUP_BY, LIKE, UNLIKE, MAX_PER, IS]}
        value: {type: string}

    PodStatus:
      description: In an earlier version of a group, a pod has only its definition and empty lists.
      type: object
      required: [id, spec, instances, terminationHistory]
      properties:
        id: {type: string}
        spec: {$ref: "#/components/schemas/Pod"}
        status: {type: string, enum: [STABLE, DEGRADED, TERMINAL], description: A pod that is being deleted is TERMINAL.}
        statusSince: {type: string}
        instances: {type: array, items: {$ref: "#/components/schemas/PodInstance"}}
        terminationHistory:
          description: The last failure, if there was one.
          type: array
          items: {$ref: "#/components/schemas/PodTermination"}
        lastUpdated: {type: string}
        lastChanged: {type: string}
    PodInstance:
      type: object
      required:
        [id, status, statusSince, conditions, agentHostname, agentId, resources, networks, containers, specReference,
         localVolumes, lastUpdated, lastChanged, role]
      properties:
        id: {type: string}
        status: {type: string, enum: [PENDING, STAGING, STABLE, DEGRADED, TERMINAL]}
        statusSince: {type: string}
        conditions: {type: array, items: {$ref: "#/components/schemas/PodCondition"}, description: The list is always empty.}
        agentHostname: {type: string}
        agentId: {type: string}
        agentRegion: {type: string}
        agentZone: {type: string}
        resources: {$ref: "#/components/schemas/Amounts"}
        networks: {type: array, items: {$ref: "#/components/schemas/PodAddresses"}}
        containers: {type: array, items: {$ref: "#/components/schemas/PodContainerState"}}
        specReference: {type: string, description: The path in this API of the version that the instance runs.}
        localVolumes: {type: array, items: {$ref: "#/components/schemas/InstanceVolume"}}
        lastUpdated: {type: string}
        lastChanged: {type: string}
        role: {type: string}
    PodAddresses:
      type: object
      required: [addresses]
      properties:
        name: {type: string, description: The network's name.}
        addresses: {type: array, items: {type: string}}
    PodContainerState:
      type: object
      required: [name, status, statusSince, conditions, containerId, endpoints, lastUpdated, lastChanged]
      properties:
        name: {type: string}
        status: {$ref: "#/components/schemas/AppTaskState"}
        statusSince: {type: string}
        message: {type: string}
        conditions: {type: array, items: {$ref: "#/components/schemas/PodCondition"}}
        containerId: {type: string, description: The id of the container's task.}
        endpoints: {type: array, items: {$ref: "#/components/schemas/PodEndpointState"}}
        resources: {$ref: "#/components/schemas/Amounts"}
        termination: {$ref: "#/components/schemas/PodContainerEnd"}
        lastUpdated: {type: string}
        lastChanged: {type: string}
    PodCondition:
      description: The result of a container's health check, or of its `check`.
      type: object
      required: [name, value, lastChanged, lastUpdated]
      properties:
        name: {type: string, enum: [healthy, check]}
        value: {type: string, description: "`true`, `false`, a status of HTTP, or the exit code of a command."}
        reason: {type: string}
        lastChanged: {type: string}
        lastUpdated: {type: string}
    PodEndpointState:
      type: object
      required: [name]
      properties:
        name: {type: string}
        allocatedHostPort: {type: integer}
        healthy: {type: boolean, description: Only the endpoint that the health check probes has this member.}
    PodContainerEnd:
      type: object
      properties:
        message: {type: string}
    PodTermination:
      type: object
      required: [instanceID, startedAt, terminatedAt, message, containers]
      properties:
        instanceID: {type: string}
        startedAt: {type: string, description: The version that the instance ran stands in for the time of its start.}
        terminatedAt: {type: string}
        message: {type: string}
        containers: {type: array, items: {$ref: "#/components/schemas/EndedPodContainer"}}
    EndedPodContainer:
      type: object
      required: [containerId, lastKnownState, termination]
      properties:
        containerId: {type: string}
        lastKnownState: {$ref: "#/components/schemas/AppTaskState"}
        termination: {$ref: "#/components/schemas/PodContainerEnd"}
