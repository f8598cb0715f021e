# What is wrong now, why, and what would mend it.
x-ports: [8080, 5050]
tags: [{name: Attention, description: "What is wrong now, why, and what would mend it."}]
paths:
  /ekiden/v1/attention:
    get:
      operationId: listConcerns
      x-role: viewer
      summary: Lists what needs attention, each with its cause and its fixes.
      parameters:
        - {name: app, in: query, schema: {type: string}, description: "Selects this app, or the apps of this group."}
        - {name: agent, in: query, schema: {type: string}, description: Selects the agent with this id.}
      responses:
        "200":
          description: The concerns, the most urgent first.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Attention"}
              example:
                concerns:
                  - severity: critical
                    subject: {type: app, id: /shop/web, running: 0, wanted: 2}
                    cause: {kind: out_of_memory, limit: 64}
                    since_ms: 1798135200000
                    fixes: [{action: raise, resource: mem, to: 128}]
                    task: null
                    raw: null
                total: 1
                unanswered: null
components:
  schemas:
    Attention:
      type: object
      required: [concerns, total, unanswered]
      properties:
        concerns: {type: array, items: {$ref: "#/components/schemas/Concern"}}
        total: {type: integer, description: How many concerns there are.}
        unanswered:
          description: The leader that does not answer, so that its concerns are missing.
          type: [string, "null"]
          enum: [mesos, marathon, null]
    Concern:
      description: Something that is wrong. There is one concern for each cause, however many tasks the cause affects.
      type: object
      required: [severity, subject, cause, since_ms, fixes, task, raw]
      properties:
        severity: {$ref: "#/components/schemas/Severity"}
        subject: {$ref: "#/components/schemas/ConcernSubject"}
        cause: {$ref: "#/components/schemas/ConcernCause"}
        since_ms: {type: [integer, "null"], description: "When the concern began, or when a task last failed."}
        fixes:
          description: What would mend the concern, the smallest step first.
          type: array
          items: {$ref: "#/components/schemas/ConcernFix"}
        task: {oneOf: [{$ref: "#/components/schemas/ConcernTask"}, {type: "null"}]}
        raw: {type: [string, "null"], description: The message from which the cause was read.}
    Severity:
      description: >-
        `critical` means that something is down or keeps failing. `warning` means that something will be down unless somebody
        acts, or has just recovered. `notice` means that nothing is wrong yet.
      type: string
      enum: [critical, warning, notice]
    ConcernSubject:
      description: What a concern is about. The type decides which other members are present.
      type: object
      required: [type]
      properties:
        type: {type: string, enum: [master, agent, app, job, balancer, certificate, role, receiver, token]}
        id: {type: [string, integer], description: "The id of an agent, an app or a job, or the number of a master."}
        host: {type: string, description: The host name of a master or an agent.}
        name: {type: string, description: "The name of an agent's machine, a balancer, a certificate, a role or a receiver, or `USER/LABEL` of a token."}
        running: {type: integer, description: How many instances of an app run.}
        wanted: {type: integer, description: How many instances of an app should run.}
    ConcernTask:
      description: The task that shows a concern.
      type: object
      required: [id, host, attempt, next_attempt_ms, output]
      properties:
        id: {type: string}
        host: {type: string}
        attempt: {type: integer, description: "Which run of its instance the task is, from 1."}
        next_attempt_ms: {type: [integer, "null"], description: "When the instance is started again, if that is delayed."}
        output: {type: [string, "null"], description: The last lines that the task wrote.}
    ConcernCause:
      description: Why something needs attention. Each member's description begins with the kinds that have it.
      type: object
      required: [kind]
      properties:
        kind:
          type: string
          enum:
            [out_of_memory, exit_status, signal, ended_with_zero, image_not_found, pull_limited,
             pull_failed, fetch_failed, launch_failed,
             failed, check_failing, check_in_grace, no_place, at_maximum, load_unknown, kept_free, unreachable, agent_lost,
             drain_stuck, rolled_back, timed_out, missed, rescheduled, output_deleted, balancer_silent, balancer_failing,
             receiver_failing, certificate_expiring, token_expiring, network_failing, disk_nearly_full, volume_nearly_full, volume_lost,
             copy_failed, volume_doubted, volume_left_over, snapshot_overdue, moving, may_leave_data, rehearsal, backup_failed,
             master_down, domain_broken, requests_failing, protections_lost]
        limit: {type: [number, "null"], description: "`out_of_memory`: the limit in MiB, if it is still known."}
        status: {type: integer, description: "`exit_status`: the status with which the task ended."}
        signal: {type: string, description: "`signal`: its name, such as `Segmentation fault`."}
        image: {type: string, description: "`image_not_found`, `pull_limited`, `pull_failed`: the image."}
        uri: {type: string, description: "`fetch_failed`: the file that could not be fetched."}
        check: {type: [string, "null"], description: "`check_failing`, `check_in_grace`: what the health check does."}
        names: {type: array, items: {type: string}, description: "`protections_lost`: the first few of the domains and apps."}
        finding: {type: [string, "null"], description: "`check_failing`, `check_in_grace`: what the health check found."}
        until_ms: {type: integer, description: "`check_in_grace`: when failures begin to count."}
        instances: {type: integer, description: "`check_failing`, `no_place`, `unreachable`: how many instances are affected."}
        why:
          description: "`no_place`, `drain_stuck`: why no agent takes an instance."
          oneOf: [{$ref: "#/components/schemas/Shortage"}, {type: "null"}]
        needed:
          {type: integer, description: "`at_maximum`: the instances that the load needs. `master_down`: the masters needed."}
        balancer: {type: [string, "null"], description: "`load_unknown`: the balancer that reports no figures, if that is why."}
        resource: {$ref: "#/components/schemas/ConcernResource"}
        amount: {type: number, description: "`kept_free`: how much of `resource` the role is guaranteed but does not consume."}
        spare: {type: number, description: "`kept_free`: how much of `resource` all guarantees leave in the cluster."}
        apps: {type: array, items: {type: string}, description: "`kept_free`, `agent_lost`, `drain_stuck`: the apps that wait."}
        tasks: {type: integer, description: "`agent_lost`: how many tasks the agent had."}
        deadline_ms: {type: integer, description: "`drain_stuck`: when the remaining tasks are killed."}
        because:
          description: "`rolled_back`: what happened to the new instance. It is null if the instance was not ready in time."
          oneOf: [{$ref: "#/components/schemas/ConcernCause"}, {type: "null"}]
        task: {type: string, description: "`output_deleted`: the task that had the most output."}
        expires_ms: {type: integer, description: "`certificate_expiring`, `token_expiring`: when it expires."}
        reason: {type: string, description: "`network_failing`: what the agent cannot set up, and the cure."}
        domain: {type: string, description: "`domain_broken`, `requests_failing`: the first such domain of the app."}
        leg: {type: string, enum: [name, balancers, certificate, app], description: "`domain_broken`: the check that fails."}
        percent: {type: integer, description: "`requests_failing`: the share of the last minute's requests."}
        used_percent: {type: integer, description: "`disk_nearly_full`, `volume_nearly_full`: how much is in use."}
        volume: {type: [string, "null"], description: "`volume_nearly_full`: the volume's name. `volume_left_over`: its id."}
        size: {type: number, description: "`volume_nearly_full`: the volume's size in MiB."}
        is_paused: {type: boolean, description: "`volume_nearly_full`: whether the agent has paused the instance for lack of room."}
        host: {type: string, description: "`volume_…`, `copy_failed`, `moving`: the host name of the volume's agent."}
        snapshot_ms:
          description: "`volume_lost`, `volume_left_over`, `snapshot_overdue`: when the snapshot in question was taken."
          type: [integer, "null"]
        is_restoring: {type: boolean, description: "`volume_lost`: whether a restore is under way."}
        has_new_agent: {type: boolean, description: "`volume_lost`: whether another agent answers under that host name."}
        of:
          description: "`copy_failed`: what has failed."
          type: string
          enum: [snapshot, thinning, move, restore, lease, check, listing]
        doubt:
          description: "`volume_doubted`: why no instance may start on the volume."
          type: string
          enum: [unheard, missing, outdated, superseded]
        to: {type: [string, "null"], description: "`moving`: the host name of the new agent, once one has been found."}
        path: {type: string, description: "`may_leave_data`: the folder of the agent to which the app writes."}
        in_service: {type: integer, description: "`master_down`: how many masters are in service."}
    Shortage:
      description: Why no agent takes an instance. Each member's description begins with the kinds that have it.
      type: object
      required: [kind]
      properties:
        kind:
          type: string
          enum:
            [too_little, kept_volumes, no_disk, with_data, missing_on, port_outside, port_taken, ports, on_every_host,
             constraints, role, quota_limit, role_refused, gpus, spares_gpus, no_docker_engine, no_mesos_containerizer,
             agent_too_old, no_lender, no_network_of, no_cluster_network, remote_region, maintenance, no_offer]
        resource: {type: string, description: "`too_little`, `quota_limit`: the resource that is short, such as `cpus`."}
        needed: {type: number, description: "`too_little`, `quota_limit`: what one instance needs."}
        most: {type: number, description: "`too_little`: the most that a suitable agent has free."}
        host: {type: string, description: "`too_little`, `kept_volumes`, `with_data`, `missing_on`: the agent in question."}
        also:
          description: "`too_little`: the other resources of which that agent has too little."
          type: array
          items: {$ref: "#/components/schemas/ConcernResource"}
        size: {type: number, description: "`kept_volumes`: the MiB that deleting the kept volumes would free."}
        why:
          description: "`with_data`, `missing_on`: what the agent lacks. It is null if the agent offers nothing suitable."
          oneOf: [{$ref: "#/components/schemas/Shortage"}, {type: "null"}]
        port: {type: integer, description: "`port_outside`, `port_taken`: the port that the app insists on."}
        offered:
          {type: array, minItems: 2, maxItems: 2, items: {type: integer},
           description: "`port_outside`: the lowest and the highest port on offer."}
        constraints: {type: array, items: {type: string}, description: "`constraints`: those of the app, such as `rack:LIKE:b`."}
        role: {type: string, description: "`quota_limit`, `role_refused`: the role."}
        limit: {type: number, description: "`quota_limit`: the most that the role gets."}
        app:
          description: "`no_lender`: the missing volume, or the app that should have it. `no_network_of`: the other app."
          type: string
    ConcernResource: {type: string, enum: [cpus, mem, disk], description: An amount in the definition of an app.}
    ConcernFix:
      description: A step that would mend a concern. Each member's description begins with the actions that have it.
      type: object
      required: [action]
      properties:
        action:
          type: string
          enum:
            [raise, lower, grow, pin, see_kept_volumes, see_volumes, see_quota, restore, move, any_port, scale, allow,
             roll_back, edit, see_change, add_agent, mark_gone, cancel_drain, run]
        resource: {$ref: "#/components/schemas/ConcernResource"}
        to:
          description: >-
            `raise`, `lower`: the new amount of `resource`. `grow`: the new size in MiB. `scale`: the number of instances.
            `allow`: the new `autoscale.max`.
          type: number
        volume: {type: string, description: "`grow`: the volume's name. `restore`: its id."}
        host: {type: string, description: "`pin`, `see_kept_volumes`, `see_volumes`, `move`: the host name of the agent."}
        role: {type: string, description: "`see_quota`: the role."}
        deployment: {type: string, description: "`roll_back`: the id of the deployment."}
        version: {type: string, description: "`see_change`: the version of the change that failed."}
        command: {type: string, description: "`run`: the command line."}
