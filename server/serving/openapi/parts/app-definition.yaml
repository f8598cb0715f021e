# The definition of an app, and its pieces, which pods and jobs have too.
#
# The schemas at /v2/schemas have all that the parser tolerates, and the defaults. The schemas here have neither: a generated
# client sends every `default` of its schema, and so a change of one member would reset all others.
components:
  schemas:
    AppDefinition:
      description: >-
        An app, or a change of an app. A new app needs `id`, and `cmd`, `args` or an image. The server ignores unknown members,
        and takes `null` for a missing member. `/v2/apps` accepts `configFiles`, `filePermissions`, `onEveryAgent`, `autoscale`,
        `domains` and `service`, but only `/ekiden/v1/definitions` shows these six.
        Only an operator may define an app that can reach its agent, such as a command outside Docker, unless the masters
        have `--trust_deployers`.
      type: object
      properties:
        id: {type: string, description: "A path of lower-case letters, digits, dots and hyphens, such as `/shop/web`."}
        cmd: {type: string, description: A command line for a shell. An app cannot have both `cmd` and `args`.}
        args: {type: array, items: {type: string}, description: "A program with its arguments, or the arguments of the image."}
        user: {type: string, description: The user of the operating system who runs the tasks.}
        env: {$ref: "#/components/schemas/Environment"}
        labels: {$ref: "#/components/schemas/TextMap"}
        instances: {type: integer, minimum: 0, maximum: 200000, description: A new app has 1 instance by default.}
        cpus: {type: number, minimum: 0.001, description: The CPUs of each instance. The default is 1.}
        mem: {type: number, minimum: 0, description: The memory of each instance in MiB. The default is 128.}
        disk: {type: number, minimum: 0, description: The disk of each instance in MiB. The default is 0.}
        gpus: {type: integer, minimum: 0, description: A container of the type DOCKER cannot have GPUs.}
        resourceLimits: {$ref: "#/components/schemas/UsageLimits"}
        constraints: {$ref: "#/components/schemas/Constraints"}
        role: {type: string, description: "The role in Mesos: that of `--mesos_role`, or the name of the top-level group."}
        acceptedResourceRoles: {type: array, items: {type: string}, description: Only `*` and the app's role are kept.}
        container: {$ref: "#/components/schemas/AppContainer"}
        networks: {type: array, items: {$ref: "#/components/schemas/AppNetwork"}, description: The default is the host's network.}
        portDefinitions:
          description: The ports in the host's network. An app has one port by default.
          type: array
          items: {$ref: "#/components/schemas/PortDefinition"}
        requirePorts: {type: boolean, description: Whether the tasks must get exactly the ports of `portDefinitions`.}
        fetch: {type: array, items: {$ref: "#/components/schemas/FetchedFile"}}
        secrets: {$ref: "#/components/schemas/SecretSources"}
        healthChecks: {type: array, items: {$ref: "#/components/schemas/AppHealthCheck"}}
        readinessChecks: {type: array, maxItems: 1, items: {$ref: "#/components/schemas/ReadinessCheck"}}
        check: {$ref: "#/components/schemas/AppCheck"}
        dependencies: {type: array, items: {type: string}, description: The apps and groups that are deployed first.}
        upgradeStrategy: {$ref: "#/components/schemas/UpgradeCapacity"}
        backoffSeconds: {type: integer, minimum: 0, description: The delay of the launch after a failure. The default is 1.}
        backoffFactor: {type: number, minimum: 1, description: Each failure multiplies the delay by this. The default is 1.15.}
        maxLaunchDelaySeconds: {type: integer, minimum: 0, description: The longest delay. The default is 300.}
        taskKillGracePeriodSeconds: {type: integer, minimum: 0, description: The time between SIGTERM and SIGKILL.}
        killSelection: {$ref: "#/components/schemas/KillSelection"}
        unreachableStrategy: {$ref: "#/components/schemas/UnreachableStrategy"}
        executor: {type: string, description: The path of a custom executor.}
        executorResources: {$ref: "#/components/schemas/Amounts"}
        tty: {type: boolean, description: Whether the tasks have a terminal.}
        configFiles: {$ref: "#/components/schemas/ConfigFiles"}
        filePermissions: {$ref: "#/components/schemas/FilePermissions"}
        onEveryAgent: {type: boolean, description: Whether every agent that meets the constraints runs one instance.}
        autoscale: {$ref: "#/components/schemas/AppAutoscale"}
        domains:
          description: The names under which load balancers serve the app. Changing the names restarts nothing.
          type: array
          maxItems: 100
          items: {oneOf: [{$ref: "#/components/schemas/AppDomain"}, {type: string}]}
        service: {$ref: "#/components/schemas/ServiceOptions"}
        version: {type: string, description: A change that has no other member but `id` restores this version.}
        versionInfo: {$ref: "#/components/schemas/AppVersionInfo"}
        residency: {$ref: "#/components/schemas/Residency"}
        ipAddress: {$ref: "#/components/schemas/OldIpAddress"}
        ports: {type: array, items: {type: integer}, deprecated: true, description: The older form of `portDefinitions`.}
        uris: {type: array, items: {type: string}, deprecated: true, description: The older form of `fetch`.}
        storeUrls: {type: array, items: {type: string}, deprecated: true, description: The server ignores this member.}
    TextMap: {type: object, additionalProperties: {type: string}}
    Environment:
      description: Environment variables by their names.
      type: object
      additionalProperties: {oneOf: [{$ref: "#/components/schemas/SecretReference"}, {type: string}]}
    SecretReference:
      type: object
      required: [secret]
      properties:
        secret: {type: string, description: A name in the definition's `secrets`.}
    SecretSources:
      description: Stored secrets, by the names that variables and volumes use for them.
      type: object
      additionalProperties: {$ref: "#/components/schemas/SecretSource"}
    SecretSource:
      type: object
      required: [source]
      properties:
        source: {type: string, description: The path of a stored secret.}
    ConfigFiles:
      description: The text of each config file, by its path in the container.
      type: object
      additionalProperties: {type: string}
    FilePermissions:
      description: The permissions of config files and secret files, by their paths in the container.
      type: object
      additionalProperties: {$ref: "#/components/schemas/FilePermission"}
    FilePermission:
      type: object
      properties:
        mode: {type: string, pattern: "^0*[0-7]{1,3}$", description: "An octal number, such as `640`."}
        uid: {type: integer, minimum: 0}
        gid: {type: integer, minimum: 0}
    Amounts:
      description: Amounts of resources. Those of an executor are added to those of its tasks.
      type: object
      properties:
        cpus: {type: number}
        mem: {type: number, description: The memory in MiB.}
        disk: {type: number, description: The disk in MiB.}
        gpus: {type: integer, description: An executor has no GPUs.}
    UsageLimits:
      description: How much a task may use. Each limit is at least the requested amount, or the word `unlimited`.
      type: object
      properties:
        cpus: {type: [number, string]}
        mem: {type: [number, string], description: The memory in MiB.}
    Constraints:
      description: >-
        Rules for the placement. Each rule has a field such as `hostname`, an operator (UNIQUE, CLUSTER, GROUP_BY, LIKE, UNLIKE,
        MAX_PER or IS) and perhaps a value.
      type: array
      items: {type: array, items: {type: string}, minItems: 2, maxItems: 3}
    KillSelection: {type: string, enum: [YOUNGEST_FIRST, OLDEST_FIRST], description: Which instances a scaling down stops.}
    UnreachableStrategy:
      description: What becomes of the instances on an unreachable agent. With `disabled`, Marathon waits for ever.
      oneOf: [{$ref: "#/components/schemas/UnreachableTimes"}, {type: string, enum: [disabled]}]
    UnreachableTimes:
      type: object
      properties:
        inactiveAfterSeconds: {type: integer, minimum: 0, description: The time until a replacement starts.}
        expungeAfterSeconds: {type: integer, minimum: 0, description: The time until the instance is forgotten.}
    UpgradeCapacity:
      description: How many instances run during an upgrade, as shares of `instances`. Both shares are 1 by default.
      type: object
      properties:
        minimumHealthCapacity: {type: number, minimum: 0, maximum: 1, description: The share that must stay healthy.}
        maximumOverCapacity: {type: number, minimum: 0, maximum: 1, description: The share that may run in addition.}
    AppVersionInfo:
      description: The server sets this member, and ignores it in requests.
      type: object
      required: [lastScalingAt, lastConfigChangeAt]
      properties:
        lastScalingAt: {type: string, description: The time of the last change of any kind.}
        lastConfigChangeAt: {type: string, description: The time of the last change that replaced the instances.}
    Residency:
      description: An app with persistent volumes shows this member, which has no effect.
      type: object
      properties:
        relaunchEscalationTimeoutSeconds: {type: integer}
        taskLostBehavior: {type: string}
    FetchedFile:
      description: A file that the agent puts into the sandbox before the task starts.
      type: object
      required: [uri]
      properties:
        uri: {type: string}
        extract: {type: boolean, description: Whether an archive is unpacked. The default is true.}
        executable: {type: boolean}
        cache: {type: boolean, description: Whether the agent's cache is used.}
        destPath: {type: string, description: The file's path within the sandbox.}
        outputFile: {type: string, deprecated: true, description: The older name of `destPath`.}
    AppAutoscale:
      description: Makes the app scale itself. The object needs `max` and exactly one target; `{}` turns the scaling off.
      type: object
      additionalProperties: false
      properties:
        min: {type: integer, minimum: 1, maximum: 200000}
        max: {type: integer, minimum: 1, maximum: 200000}
        cpuPercent: {type: integer, minimum: 1, description: "The CPU that each instance should use, in percent of `cpus`."}
        requestsInFlight: {type: integer, minimum: 1, description: The unanswered requests that each instance should have.}
        scaleDownAfterSeconds:
          {type: integer, minimum: 1, maximum: 3600, description: For how long the load must be lower. The default is 300.}
    AppDomain:
      type: object
      additionalProperties: false
      required: [name]
      properties:
        name: {type: string, description: "A host, perhaps with `*.` before the host and a path after it."}
        port: {type: integer, description: The container's port. The default is the first port that balancers reach.}
        portIndex: {type: integer, minimum: 0, description: "In place of `port`: which of the app's ports is meant."}
        https: {type: string, enum: [auto, own, none], description: Where the certificate comes from.}
        redirect: {type: boolean, description: Whether HTTP is redirected to HTTPS. The default is true.}
        proxied: {type: boolean, description: Whether the name leads to a proxy in front of the balancers.}
        settings: {$ref: "#/components/schemas/RouteSettings"}

    AppContainer:
      type: object
      properties:
        type: {type: string, enum: [DOCKER, MESOS], description: "The default is DOCKER. MESOS runs a command, or an image."}
        docker: {$ref: "#/components/schemas/DockerOptions"}
        portMappings: {type: array, items: {$ref: "#/components/schemas/AppPortMapping"}}
        volumes: {type: array, items: {$ref: "#/components/schemas/AppVolume"}}
        linuxInfo: {$ref: "#/components/schemas/LinuxOptions"}
    DockerOptions:
      type: object
      properties:
        image: {type: string}
        forcePullImage: {type: boolean, description: Whether the agent pulls an image that it already has.}
        privileged: {type: boolean}
        parameters: {type: array, items: {$ref: "#/components/schemas/DockerParameter"}}
        pullConfig: {$ref: "#/components/schemas/SecretReference"}
        network: {type: string, enum: [BRIDGE, HOST, USER], deprecated: true, description: The older form of `networks`.}
        portMappings:
          description: The older form of `container.portMappings`.
          deprecated: true
          type: array
          items: {$ref: "#/components/schemas/AppPortMapping"}
    DockerParameter:
      description: An option of `docker run`.
      type: object
      required: [key, value]
      properties:
        key: {type: string, description: The long name of the option without its dashes.}
        value: {type: string}
    LinuxOptions:
      description: Only a container of the type MESOS has these options.
      type: object
      properties:
        seccomp: {$ref: "#/components/schemas/SeccompOptions"}
        ipcInfo: {$ref: "#/components/schemas/IpcOptions"}
    SeccompOptions:
      type: object
      properties:
        profileName: {type: string, description: The name of a profile on the agent.}
        unconfined: {type: boolean, description: Whether the container may make all system calls.}
    IpcOptions:
      type: object
      required: [mode]
      properties:
        mode: {type: string, enum: [PRIVATE, SHARE_PARENT]}
        shmSize: {type: integer, minimum: 1, description: The size of `/dev/shm` in MiB.}
    AppVolume:
      description: A volume has `hostPath` and `mode`, or `persistent`, or `external`, or `secret`.
      type: object
      required: [containerPath]
      properties:
        containerPath: {type: string}
        hostPath: {type: string, description: "A path on the agent, or `volume:NAME` for a named volume."}
        mode: {type: string, enum: [RO, RW]}
        persistent: {$ref: "#/components/schemas/PersistentDisk"}
        external: {$ref: "#/components/schemas/ExternalDisk"}
        secret: {type: string, description: A name in `secrets`. The secret is mounted as a file.}
    PersistentDisk:
      description: Space on an agent's disk that outlasts the tasks. The instance stays on that agent.
      type: object
      required: [size]
      properties:
        type: {type: string, enum: [root, path, mount], description: The kind of disk. The default is `root`.}
        size: {type: integer, minimum: 1, description: The size in MiB.}
        maxSize: {type: integer, minimum: 1, description: "The largest `mount` disk that may be taken, in MiB."}
        constraints: {$ref: "#/components/schemas/Constraints"}
    ExternalDisk:
      description: A volume of one of Docker's volume drivers.
      type: object
      required: [name, provider, options]
      properties:
        name: {type: string}
        provider: {type: string, enum: [dvdi]}
        size: {type: integer, minimum: 1, description: The size in GiB. Only a container of the type MESOS may have a size.}
        options: {type: object, additionalProperties: {type: string}, description: "`dvdi/driver`, and the driver's options."}
        shared: {type: boolean, description: Whether several instances and apps may use the volume.}

    AppNetwork:
      type: object
      properties:
        mode: {type: string, enum: [host, container/bridge, container], description: The default is `container`.}
        name: {type: string, description: Only a network of the mode `container` has a name.}
        labels: {$ref: "#/components/schemas/TextMap"}
    PortProtocols: {type: string, enum: [tcp, udp, "udp,tcp", "tcp,udp"], description: The default is `tcp`.}
    PortDefinition:
      type: object
      properties:
        port: {type: integer, minimum: 0, maximum: 65535, description: "The port at the balancers. With 0, a port is assigned."}
        name: {type: string}
        protocol: {$ref: "#/components/schemas/PortProtocols"}
        labels: {$ref: "#/components/schemas/TextMap"}
    AppPortMapping:
      type: object
      properties:
        containerPort: {type: integer, minimum: 0, maximum: 65535, description: 0 stands for the same port as on the host.}
        hostPort: {type: integer, minimum: 0, maximum: 65535, description: 0 stands for any free port of the agent.}
        servicePort:
          {type: integer, minimum: 0, maximum: 65535, description: "The port at the balancers. With 0, a port is assigned."}
        name: {type: string}
        protocol: {$ref: "#/components/schemas/PortProtocols"}
        labels: {$ref: "#/components/schemas/TextMap"}
        networkNames: {type: array, items: {type: string}, description: The mapping applies to all networks by default.}
    OldIpAddress:
      description: The older form of `networks`.
      deprecated: true
      type: object
      properties:
        networkName: {type: string}
        labels: {$ref: "#/components/schemas/TextMap"}
        groups: {type: array, items: {type: string}, maxItems: 0}
        discovery: {$ref: "#/components/schemas/OldDiscovery"}
    OldDiscovery:
      type: object
      properties:
        ports: {type: array, items: {$ref: "#/components/schemas/OldDiscoveryPort"}}
    OldDiscoveryPort:
      type: object
      required: [number]
      properties:
        number: {type: integer}
        name: {type: string}
        protocol: {$ref: "#/components/schemas/PortProtocols"}
        labels: {$ref: "#/components/schemas/TextMap"}

    AppHealthCheck:
      description: A check whose failures make Marathon replace the task.
      type: object
      properties:
        protocol:
          description: Marathon itself makes the checks HTTP, which is the default, HTTPS and TCP. The agent makes the others.
          type: string
          enum: [HTTP, HTTPS, TCP, COMMAND, MESOS_HTTP, MESOS_HTTPS, MESOS_TCP]
        path: {type: string}
        port: {type: integer, minimum: 1, maximum: 65535}
        portIndex: {type: integer, minimum: 0, description: "In place of `port`: which of the app's ports is meant."}
        command: {$ref: "#/components/schemas/HealthCommand"}
        gracePeriodSeconds:
          {type: integer, minimum: 0, description: Failures before the first success are ignored so long. The default is 300.}
        intervalSeconds: {type: integer, minimum: 1, description: The default is 60.}
        timeoutSeconds: {type: integer, minimum: 1, description: The default is 20.}
        maxConsecutiveFailures: {type: integer, minimum: 0, description: "The default is 3. With 0, no task is killed."}
        delaySeconds: {type: integer, minimum: 0, description: The agent's wait before the first check. The default is 15.}
        ignoreHttp1xx: {type: boolean, description: Whether answers with a status from 100 to 199 are ignored.}
        ipProtocol: {type: string, enum: [IPv4, IPv6]}
    HealthCommand:
      type: object
      required: [value]
      properties:
        value: {type: string, description: A command line for a shell.}
    ReadinessCheck:
      description: A check that a new task must pass before its deployment goes on.
      type: object
      properties:
        name: {type: string}
        protocol: {type: string, enum: [HTTP, HTTPS]}
        path: {type: string}
        portName: {type: string, description: The name of one of the app's ports. The default is `http-api`.}
        intervalSeconds: {type: integer, minimum: 1, description: The default is 30.}
        timeoutSeconds: {type: integer, minimum: 1, description: The default is 10.}
        httpStatusCodesForReady: {type: array, items: {type: integer}, minItems: 1, description: The default is only 200.}
        preserveLastResponse: {type: boolean, description: Whether the results show the last answer.}
    AppCheck:
      description: A check whose result is only reported. A check has exactly one of `http`, `tcp` and `exec`.
      type: object
      properties:
        http: {$ref: "#/components/schemas/HttpProbe"}
        tcp: {$ref: "#/components/schemas/TcpProbe"}
        exec: {$ref: "#/components/schemas/CommandProbe"}
        intervalSeconds: {type: integer, minimum: 1, description: The default is 60.}
        timeoutSeconds: {type: integer, minimum: 0, description: The default is 20.}
        delaySeconds: {type: integer, minimum: 0, description: The wait before the first check. The default is 15.}
    HttpProbe:
      type: object
      properties:
        port: {type: integer, minimum: 1, maximum: 65535}
        portIndex: {type: integer, minimum: 0}
        path: {type: string}
        scheme: {type: string, enum: [HTTP]}
    TcpProbe:
      type: object
      properties:
        port: {type: integer, minimum: 1, maximum: 65535}
        portIndex: {type: integer, minimum: 0}
    CommandProbe:
      type: object
      required: [command]
      properties:
        command: {$ref: "#/components/schemas/ShellOrArgv"}
    ShellOrArgv:
      description: A command has exactly one of the two members.
      type: object
      properties:
        shell: {type: string, description: A command line for a shell.}
        argv: {type: array, items: {type: string}, minItems: 1, description: A program with its arguments.}
