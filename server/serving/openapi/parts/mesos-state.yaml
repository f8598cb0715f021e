# The cluster's state in the classic formats of Mesos.
x-ports: [5050]
tags:
  - name: Mesos state
    description: >-
      The agents, frameworks and tasks in the classic formats of Mesos, which calls an agent a slave. A master that does not lead
      redirects to the leader with 307. Each path of Mesos may also begin with `/master`.
paths:
  /state:
    get:
      operationId: getState
      x-role: viewer
      summary: Shows the leader, the agents, and the frameworks with their tasks.
      parameters: [{$ref: "#/components/parameters/jsonp"}]
      responses:
        "200": {description: The state., content: {application/json: {schema: {$ref: "#/components/schemas/MesosState"}}}}
  /state-summary:
    get:
      operationId: getStateSummary
      x-role: viewer
      summary: Shows the agents and frameworks, with only the numbers of their tasks.
      parameters: [{$ref: "#/components/parameters/jsonp"}]
      responses:
        "200": {description: The summary., content: {application/json: {schema: {$ref: "#/components/schemas/MesosSummary"}}}}
  /slaves:
    get:
      operationId: listSlaves
      x-role: viewer
      summary: Lists the registered agents with their resources.
      parameters:
        - {name: slave_id, in: query, schema: {type: string}, description: Selects the agent with this id.}
        - {$ref: "#/components/parameters/jsonp"}
      responses:
        "200": {description: The agents., content: {application/json: {schema: {$ref: "#/components/schemas/MesosAgentList"}}}}
  /frameworks:
    get:
      operationId: listFrameworks
      x-role: viewer
      summary: Lists the frameworks with their tasks.
      parameters:
        - {name: framework_id, in: query, schema: {type: string}, description: Selects the framework with this id.}
        - {$ref: "#/components/parameters/jsonp"}
      responses:
        "200": {description: The list., content: {application/json: {schema: {$ref: "#/components/schemas/MesosFrameworkList"}}}}
  /tasks:
    get:
      operationId: listMesosTasks
      x-role: viewer
      summary: Lists the tasks of all frameworks, with those that have ended recently.
      parameters:
        - {name: framework_id, in: query, schema: {type: string}, description: Selects the tasks of this framework.}
        - {name: task_id, in: query, schema: {type: string}, description: Selects the task with this id.}
        - {name: limit, in: query, schema: {type: integer, default: 100}, description: "The most tasks to return, or -1 for all."}
        - {name: offset, in: query, schema: {type: integer, default: 0}, description: How many tasks to skip.}
        - {name: order, in: query, schema: {type: string, enum: [asc, desc], default: desc},
           description: "With `desc`, the newest task comes first."}
        - {$ref: "#/components/parameters/jsonp"}
      responses:
        "200": {description: The tasks., content: {application/json: {schema: {$ref: "#/components/schemas/MesosTaskList"}}}}
  /registrar(1)/registry:
    get:
      operationId: getRegistry
      x-role: operator
      summary: Shows what the masters have stored about agents, maintenance and weights.
      parameters: [{$ref: "#/components/parameters/jsonp"}]
      responses:
        "200": {description: The registry., content: {application/json: {schema: {$ref: "#/components/schemas/MesosRegistry"}}}}
components:
  parameters:
    jsonp:
      {name: jsonp, in: query, schema: {type: string},
       description: "Wraps the answer in a call of the function with this name, and sends it as `text/javascript`."}
  schemas:
    MesosState:
      type: object
      required:
        [version, build_date, build_time, build_user, start_time, id, pid, hostname, capabilities, activated_slaves,
         deactivated_slaves, unreachable_slaves, flags, slaves, recovered_slaves, frameworks, completed_frameworks, orphan_tasks,
         unregistered_frameworks]
      properties:
        version: {type: string, description: The version of Mesos that Ekiden reports to clients.}
        git_sha: {type: string}
        git_branch: {type: string}
        git_tag: {type: string}
        build_date: {type: string}
        build_time: {type: number, description: "In seconds since 1970, like all times here."}
        build_user: {type: string}
        start_time: {type: number}
        elected_time: {type: number}
        id: {type: string}
        pid: {type: string, description: "The master's address, as `master@IP:PORT`."}
        hostname: {type: string}
        capabilities: {type: array, items: {type: string}}
        activated_slaves: {type: integer}
        deactivated_slaves: {type: integer}
        unreachable_slaves: {type: integer}
        domain: {$ref: "#/components/schemas/MesosDomain"}
        leader: {type: string, description: The `pid` of the leading master.}
        leader_info: {$ref: "#/components/schemas/MesosLeaderInfo"}
        cluster: {type: string, description: The cluster's name.}
        log_dir: {type: string}
        external_log_file: {type: string}
        flags: {type: object, additionalProperties: {type: string}}
        slaves: {type: array, items: {$ref: "#/components/schemas/MesosAgent"}}
        recovered_slaves: {type: array, items: {$ref: "#/components/schemas/MesosRecoveredAgent"}}
        frameworks: {type: array, items: {$ref: "#/components/schemas/MesosFramework"}}
        completed_frameworks: {type: array, items: {$ref: "#/components/schemas/MesosFramework"}}
        orphan_tasks: {type: array, items: {$ref: "#/components/schemas/MesosTask"}, description: It is always empty.}
        unregistered_frameworks: {type: array, items: {type: string}, description: It is always empty.}
    MesosLeaderInfo:
      type: object
      required: [id, pid, port, hostname]
      properties:
        id: {type: string}
        pid: {type: string}
        port: {type: integer}
        hostname: {type: string}
        domain: {$ref: "#/components/schemas/MesosDomain"}
    MesosDomain:
      description: Where a machine stands.
      type: object
      properties:
        fault_domain: {$ref: "#/components/schemas/MesosFaultDomain"}
    MesosFaultDomain:
      type: object
      required: [region, zone]
      properties:
        region: {$ref: "#/components/schemas/MesosName"}
        zone: {$ref: "#/components/schemas/MesosName"}
    MesosName: {type: object, required: [name], properties: {name: {type: string}}}
    MesosId: {type: object, required: [value], properties: {value: {type: string}}}
    MesosLabel: {type: object, required: [key], properties: {key: {type: string}, value: {type: string}}}
    MesosAttributes: {type: object, additionalProperties: {type: [string, number]}}
    MesosResources:
      description: Sums of resources. Further members are the resources that an operator has defined.
      type: object
      required: [cpus, mem, disk, gpus]
      properties:
        cpus: {type: number}
        mem: {type: number, description: In MiB.}
        disk: {type: number, description: In MiB.}
        gpus: {type: number}
        ports: {type: string, description: "Ranges such as `[31000-31099, 31101-32000]`."}
      additionalProperties: {type: [number, string]}
    MesosResourceList: {type: array, items: {$ref: "#/components/schemas/MesosMessage"}, description: Mesos' `Resource`.}
    MesosAgentList:
      type: object
      required: [slaves, recovered_slaves]
      properties:
        slaves: {type: array, items: {$ref: "#/components/schemas/MesosAgent"}}
        recovered_slaves: {type: array, items: {$ref: "#/components/schemas/MesosRecoveredAgent"}}
    MesosRecoveredAgent:
      description: An agent that was admitted earlier, and has not registered with this leader yet.
      type: object
      required: [id, hostname, port, attributes]
      properties:
        id: {type: string}
        hostname: {type: string}
        port: {type: integer}
        attributes: {$ref: "#/components/schemas/MesosAttributes"}
        domain: {$ref: "#/components/schemas/MesosDomain"}
    MesosAgent:
      description: A registered agent. Only `/slaves` has the members that end in `_full`.
      type: object
      required:
        [id, hostname, port, attributes, pid, registered_time, resources, used_resources, offered_resources,
         unreserved_resources, reserved_resources, active, deactivated, version, capabilities]
      properties:
        id: {type: string}
        hostname: {type: string}
        port: {type: integer}
        attributes: {$ref: "#/components/schemas/MesosAttributes"}
        domain: {$ref: "#/components/schemas/MesosDomain"}
        pid: {type: string, description: "The agent's address, as `slave(1)@IP:PORT`."}
        registered_time: {type: number, description: In seconds since 1970.}
        reregistered_time: {type: number}
        resources: {$ref: "#/components/schemas/MesosResources"}
        used_resources: {$ref: "#/components/schemas/MesosResources"}
        offered_resources: {$ref: "#/components/schemas/MesosResources"}
        unreserved_resources: {$ref: "#/components/schemas/MesosResources"}
        reserved_resources:
          {type: object, additionalProperties: {$ref: "#/components/schemas/MesosResources"}, description: By role.}
        active: {type: boolean, description: Whether the agent's resources are offered to frameworks.}
        deactivated: {type: boolean, description: Whether an operator has deactivated the agent.}
        version: {type: string}
        capabilities: {type: array, items: {type: string}}
        drain_info: {$ref: "#/components/schemas/MesosMessage", description: Mesos' `DrainInfo`.}
        estimated_drain_start_time_seconds: {type: number}
        used_resources_full: {$ref: "#/components/schemas/MesosResourceList"}
        offered_resources_full: {$ref: "#/components/schemas/MesosResourceList"}
        unreserved_resources_full: {$ref: "#/components/schemas/MesosResourceList"}
        reserved_resources_full: {type: object, additionalProperties: {$ref: "#/components/schemas/MesosResourceList"}}
    MesosFrameworkList:
      type: object
      required: [frameworks, completed_frameworks, unregistered_frameworks]
      properties:
        frameworks: {type: array, items: {$ref: "#/components/schemas/MesosFramework"}}
        completed_frameworks: {type: array, items: {$ref: "#/components/schemas/MesosFramework"}}
        unregistered_frameworks: {type: array, items: {type: string}, description: It is always empty.}
    MesosFramework:
      type: object
      required:
        [id, name, used_resources, offered_resources, capabilities, hostname, webui_url, active, connected, recovered, user,
         failover_timeout, checkpoint, registered_time, unregistered_time, resources, tasks, unreachable_tasks, completed_tasks,
         offers, executors, offer_constraints]
      properties:
        id: {type: string}
        name: {type: string}
        pid: {type: string, description: The address of a scheduler that uses Mesos' native driver.}
        used_resources: {$ref: "#/components/schemas/MesosResources"}
        offered_resources: {$ref: "#/components/schemas/MesosResources"}
        capabilities: {type: array, items: {type: string}}
        hostname: {type: string}
        webui_url: {type: string}
        active: {type: boolean, description: Whether the framework gets offers.}
        connected: {type: boolean}
        recovered: {type: boolean, description: Whether this master knows the framework only from its agents' reports.}
        user: {type: string, description: The user that runs the framework's tasks.}
        failover_timeout: {type: number, description: For how many seconds the tasks outlast a disconnected scheduler.}
        checkpoint: {type: boolean, description: Whether the tasks survive a restart of their agent.}
        registered_time: {type: number, description: In seconds since 1970.}
        reregistered_time: {type: number}
        unregistered_time: {type: number, description: It is 0 unless the framework has been removed.}
        principal: {type: string}
        resources: {$ref: "#/components/schemas/MesosResources"}
        role: {type: string, description: The role of a framework without the capability `MULTI_ROLE`.}
        roles: {type: array, items: {type: string}, description: The roles of a framework with that capability.}
        tasks: {type: array, items: {$ref: "#/components/schemas/MesosTask"}}
        unreachable_tasks: {type: array, items: {$ref: "#/components/schemas/MesosTask"}}
        completed_tasks: {type: array, items: {$ref: "#/components/schemas/MesosTask"}}
        offers: {type: array, items: {$ref: "#/components/schemas/MesosOffer"}}
        executors: {type: array, items: {$ref: "#/components/schemas/MesosExecutor"}}
        labels: {type: array, items: {$ref: "#/components/schemas/MesosLabel"}}
        offer_constraints: {$ref: "#/components/schemas/MesosMessage", description: Mesos' `OfferConstraints`.}
    MesosOffer:
      description: An offer that has not been answered yet.
      type: object
      required: [id, framework_id, allocation_info, slave_id, resources]
      properties:
        id: {type: string}
        framework_id: {type: string}
        allocation_info: {$ref: "#/components/schemas/MesosAllocation"}
        slave_id: {type: string}
        resources: {$ref: "#/components/schemas/MesosResources"}
    MesosAllocation: {type: object, required: [role], properties: {role: {type: string}}}
    MesosExecutor:
      description: An executor that a framework has asked for. The executors of plain commands are not listed.
      type: object
      required: [executor_id, name, framework_id, resources, slave_id]
      properties:
        executor_id: {type: string}
        name: {type: string}
        framework_id: {type: string}
        command: {$ref: "#/components/schemas/MesosMessage", description: "Mesos' `CommandInfo`, with the arguments in `argv`."}
        resources: {$ref: "#/components/schemas/MesosResources"}
        role: {type: string}
        labels: {type: array, items: {$ref: "#/components/schemas/MesosLabel"}}
        type: {type: string, enum: [DEFAULT, CUSTOM, UNKNOWN]}
        slave_id: {type: string}
    MesosTaskList:
      type: object
      required: [tasks]
      properties:
        tasks: {type: array, items: {$ref: "#/components/schemas/MesosTask"}}
    MesosTask:
      type: object
      required: [id, name, framework_id, executor_id, slave_id, state, resources, statuses]
      properties:
        id: {type: string}
        name: {type: string}
        framework_id: {type: string}
        executor_id: {type: string, description: It is empty for a plain command or container.}
        slave_id: {type: string}
        state: {$ref: "#/components/schemas/MesosTaskState"}
        resources: {$ref: "#/components/schemas/MesosResources"}
        limits:
          description: The most that the task may use of each resource. The text `Infinity` means no limit.
          type: object
          additionalProperties: {type: [number, string]}
        role: {type: string}
        statuses: {type: array, items: {$ref: "#/components/schemas/MesosTaskStatus"}, description: The oldest comes first.}
        user: {type: string}
        labels: {type: array, items: {$ref: "#/components/schemas/MesosLabel"}}
        discovery: {$ref: "#/components/schemas/MesosMessage", description: Mesos' `DiscoveryInfo`.}
        container: {$ref: "#/components/schemas/MesosMessage", description: Mesos' `ContainerInfo`.}
        health_check: {$ref: "#/components/schemas/MesosMessage", description: Mesos' `HealthCheck`.}
    MesosTaskState:
      type: string
      enum:
        [TASK_STAGING, TASK_STARTING, TASK_RUNNING, TASK_KILLING, TASK_FINISHED, TASK_FAILED, TASK_KILLED, TASK_ERROR, TASK_LOST,
         TASK_DROPPED, TASK_UNREACHABLE, TASK_GONE, TASK_GONE_BY_OPERATOR, TASK_UNKNOWN]
    MesosTaskStatus:
      type: object
      required: [state, timestamp]
      properties:
        state: {$ref: "#/components/schemas/MesosTaskState"}
        timestamp: {type: number, description: In seconds since 1970.}
        labels: {type: array, items: {$ref: "#/components/schemas/MesosLabel"}}
        container_status: {$ref: "#/components/schemas/MesosContainerStatus"}
        healthy: {type: boolean}
    MesosContainerStatus:
      type: object
      properties:
        container_id: {$ref: "#/components/schemas/MesosContainerId"}
        network_infos: {type: array, items: {$ref: "#/components/schemas/MesosNetwork"}}
        cgroup_info: {$ref: "#/components/schemas/MesosMessage", description: Mesos' `CgroupInfo`.}
    MesosContainerId:
      type: object
      required: [value]
      properties:
        value: {type: string}
        parent: {$ref: "#/components/schemas/MesosContainerId"}
    MesosNetwork:
      type: object
      properties:
        ip_addresses: {type: array, items: {$ref: "#/components/schemas/MesosIpAddress"}}
        name: {type: string}
        groups: {type: array, items: {type: string}}
        labels: {$ref: "#/components/schemas/MesosMessage", description: Mesos' `Labels`.}
        port_mappings: {type: array, items: {$ref: "#/components/schemas/MesosMessage"}, description: Each is a `PortMapping`.}
    MesosIpAddress:
      type: object
      properties:
        protocol: {type: string, enum: [IPv4, IPv6]}
        ip_address: {type: string}
    MesosSummary:
      type: object
      required: [hostname, slaves, frameworks]
      properties:
        hostname: {type: string}
        cluster: {type: string, description: The cluster's name.}
        slaves: {type: array, items: {$ref: "#/components/schemas/MesosAgentSummary"}}
        frameworks: {type: array, items: {$ref: "#/components/schemas/MesosFrameworkSummary"}}
    MesosAgentSummary:
      description: A registered agent, with the number of its tasks in each state.
      type: object
      required:
        [id, hostname, port, attributes, pid, registered_time, resources, used_resources, offered_resources,
         unreserved_resources, reserved_resources, active, deactivated, version, capabilities, framework_ids,
         TASK_STAGING, TASK_STARTING, TASK_RUNNING, TASK_KILLING, TASK_FINISHED, TASK_KILLED, TASK_FAILED,
         TASK_LOST, TASK_ERROR, TASK_UNREACHABLE]
      properties:
        id: {type: string}
        hostname: {type: string}
        port: {type: integer}
        attributes: {$ref: "#/components/schemas/MesosAttributes"}
        domain: {$ref: "#/components/schemas/MesosDomain"}
        pid: {type: string, description: "The agent's address, as `slave(1)@IP:PORT`."}
        registered_time: {type: number, description: In seconds since 1970.}
        reregistered_time: {type: number}
        resources: {$ref: "#/components/schemas/MesosResources"}
        used_resources: {$ref: "#/components/schemas/MesosResources"}
        offered_resources: {$ref: "#/components/schemas/MesosResources"}
        unreserved_resources: {$ref: "#/components/schemas/MesosResources"}
        reserved_resources:
          {type: object, additionalProperties: {$ref: "#/components/schemas/MesosResources"}, description: By role.}
        active: {type: boolean, description: Whether the agent's resources are offered to frameworks.}
        deactivated: {type: boolean, description: Whether an operator has deactivated the agent.}
        version: {type: string}
        capabilities: {type: array, items: {type: string}}
        drain_info: {$ref: "#/components/schemas/MesosMessage", description: Mesos' `DrainInfo`.}
        estimated_drain_start_time_seconds: {type: number}
        framework_ids: {type: array, items: {type: string}, description: The frameworks that have or had tasks on the agent.}
        TASK_STAGING: {type: integer}
        TASK_STARTING: {type: integer}
        TASK_RUNNING: {type: integer}
        TASK_KILLING: {type: integer}
        TASK_FINISHED: {type: integer}
        TASK_KILLED: {type: integer}
        TASK_FAILED: {type: integer}
        TASK_LOST: {type: integer}
        TASK_ERROR: {type: integer}
        TASK_UNREACHABLE: {type: integer}
    MesosFrameworkSummary:
      description: A framework, with the number of its tasks in each state.
      type: object
      required:
        [id, name, used_resources, offered_resources, capabilities, hostname, webui_url, active, connected, recovered,
         TASK_STAGING, TASK_STARTING, TASK_RUNNING, TASK_KILLING, TASK_FINISHED, TASK_KILLED, TASK_FAILED,
         TASK_LOST, TASK_ERROR, TASK_UNREACHABLE, slave_ids]
      properties:
        id: {type: string}
        name: {type: string}
        pid: {type: string, description: The address of a scheduler that uses Mesos' native driver.}
        used_resources: {$ref: "#/components/schemas/MesosResources"}
        offered_resources: {$ref: "#/components/schemas/MesosResources"}
        capabilities: {type: array, items: {type: string}}
        hostname: {type: string}
        webui_url: {type: string}
        active: {type: boolean, description: Whether the framework gets offers.}
        connected: {type: boolean}
        recovered: {type: boolean, description: Whether this master knows the framework only from its agents' reports.}
        slave_ids: {type: array, items: {type: string}, description: The agents that run or ran the framework's tasks.}
        TASK_STAGING: {type: integer}
        TASK_STARTING: {type: integer}
        TASK_RUNNING: {type: integer}
        TASK_KILLING: {type: integer}
        TASK_FINISHED: {type: integer}
        TASK_KILLED: {type: integer}
        TASK_FAILED: {type: integer}
        TASK_LOST: {type: integer}
        TASK_ERROR: {type: integer}
        TASK_UNREACHABLE: {type: integer}
    MesosRegistry:
      description: The message `Registry` in Mesos' `src/master/registry.proto`.
      type: object
      required: [master, slaves, unreachable, gone, machines, schedules, weights]
      properties:
        master: {$ref: "#/components/schemas/MesosMessage", description: The leader.}
        slaves: {$ref: "#/components/schemas/MesosMessage", description: The admitted agents.}
        unreachable: {$ref: "#/components/schemas/MesosMessage", description: The agents that are unreachable.}
        gone: {$ref: "#/components/schemas/MesosMessage", description: The agents that have been marked gone.}
        machines: {$ref: "#/components/schemas/MesosMessage", description: The machines that have a maintenance window.}
        schedules: {type: array, items: {$ref: "#/components/schemas/MaintenanceSchedule"}}
        weights: {type: array, items: {$ref: "#/components/schemas/MesosMessage"}}
