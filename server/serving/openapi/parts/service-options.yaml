# The member `service` of an app or a job, into which most options of a compose file are translated.
components:
  schemas:
    ServiceOptions:
      description: How an app behaves as a service of a compose project. `{}` removes the options.
      type: object
      additionalProperties: false
      properties:
        database:
          description: Declares the app a database, which can then have only one instance on its volumes. Setting it restarts nothing.
          type: string
          enum: [postgres, mysql, mariadb, redis]
        dockerDefaults: {type: boolean, description: Whether the container gets Docker's defaults in place of those of Mesos.}
        entrypointWords:
          {type: integer, minimum: 0, description: How many words of the parameter `entrypoint` and `args` are the entry point.}
        hooks: {$ref: "#/components/schemas/ServiceHooks"}
        identity: {$ref: "#/components/schemas/ServiceIdentity"}
        lifetime: {$ref: "#/components/schemas/ServiceLifetime"}
        machine: {$ref: "#/components/schemas/ServiceMachine"}
        mounts:
          description: The options of the volumes, by their paths in the container.
          type: object
          additionalProperties: {$ref: "#/components/schemas/ServiceMount"}
        network: {$ref: "#/components/schemas/ServiceNetwork"}
        ports: {$ref: "#/components/schemas/ServicePorts"}
        restartsWith:
          description: A fingerprint of each dependency whose change or restart restarts this app.
          type: object
          additionalProperties: {type: string}
    ServiceHooks:
      type: object
      additionalProperties: false
      properties:
        postStart:
          description: The task counts as running once these commands have succeeded.
          type: array
          items: {$ref: "#/components/schemas/ServiceHook"}
        preStop:
          description: These commands run before the stop signal, for at most the task's grace period.
          type: array
          items: {$ref: "#/components/schemas/ServiceHook"}
    ServiceHook:
      type: object
      additionalProperties: false
      required: [command]
      properties:
        command: {type: array, items: {type: string}, description: A program with its arguments.}
        user: {type: string}
        workingDir: {type: string}
        env: {$ref: "#/components/schemas/TextMap"}
    ServiceIdentity:
      description: What the instances are called.
      type: object
      additionalProperties: false
      properties:
        name: {type: string, description: "With `shop-web`, the instances are `shop-web-1`, `shop-web-2` and so on."}
        hostname: {type: string, description: "The host name of every instance, in place of the instance's own name."}
        containerName: {type: string, description: The name of the first instance's container in its Docker Engine.}
        project: {type: string, description: The project that Compose's label names.}
        service: {type: string, description: The service that Compose's label names.}
    ServiceLifetime:
      type: object
      additionalProperties: false
      properties:
        restart: {type: string, description: "What follows an exit: `no`, `always`, `on-failure` or `on-failure:COUNT`."}
        patientCheck: {$ref: "#/components/schemas/PatientCheck"}
        dependsOn:
          description: How far other apps of the group must have come before this app starts, by their names.
          type: object
          additionalProperties: {type: string, enum: [started, checked, healthy]}
    PatientCheck:
      description: Makes a health check count as under Docker. Until the check has passed once, it kills nothing.
      type: object
      additionalProperties: false
      required: [retries, startIntervalSeconds]
      properties:
        retries: {type: integer, minimum: 1, description: How many failures in a row make a healthy instance unhealthy.}
        startIntervalSeconds: {type: integer, minimum: 1, description: The longest pause between probes in the grace period.}
    ServiceMachine:
      description: What keeps the app on a machine.
      type: object
      additionalProperties: false
      properties:
        stays: {type: boolean, description: Whether the app stays on the machine to whose paths it has written.}
        networkOf: {type: string, description: The name of the app of the same group whose network this app uses.}
        pidOf: {type: string, description: The name of the app whose processes this app sees.}
        ipcOf: {type: string, description: The name of the app whose shared memory this app uses.}
    ServiceMount:
      type: object
      additionalProperties: false
      properties:
        subpath: {type: string, description: Only this part of the volume is mounted.}
        createSubpath: {type: boolean, description: Whether a missing `subpath` is created as a folder.}
        noCopy: {type: boolean, description: "Whether an empty volume stays empty, although the image has files at its place."}
        mustExist: {type: boolean, description: "Whether a missing path of the machine fails the launch, and is not created."}
        propagation: {type: string, enum: [private, rprivate, shared, rshared, slave, rslave]}
        relabel: {type: string, enum: [shared, private], description: The label for SELinux that the files get.}
    ServiceNetwork:
      description: Whom the app reaches, and by which names others reach the app.
      type: object
      additionalProperties: false
      properties:
        zones:
          description: What Docker calls networks, by their names.
          type: object
          additionalProperties: {$ref: "#/components/schemas/ServiceZone"}
        names: {type: array, items: {type: string}, description: Further names of the app in all its zones.}
        links:
          description: Names that only this app uses, and the names for which they stand.
          type: object
          additionalProperties: {type: string}
    ServiceZone:
      type: object
      additionalProperties: false
      properties:
        aliases: {type: array, items: {type: string}, description: The names that the app has only in this zone.}
        internal: {type: boolean, description: Whether the zone has no way out.}
    ServicePorts:
      type: object
      additionalProperties: false
      properties:
        published: {type: array, items: {$ref: "#/components/schemas/ServicePortClaim"}}
    ServicePortClaim:
      description: A port that the app wants for one of its port mappings.
      type: object
      additionalProperties: false
      required: [mapping, port]
      properties:
        mapping: {type: integer, minimum: 0, description: The index of the mapping.}
        port: {type: integer, minimum: 0, maximum: 65535, description: "With 0, only the mapping's service port is opened."}
        address: {type: string, description: The only address of the machine on which the port is opened.}
        "on": {type: string, enum: [balancers, machine], description: Where the port is opened. Marathon fills this in.}
        isTaken: {type: boolean, description: Marathon sets this if another app had the port first.}
