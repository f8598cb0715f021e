# The agents' states, drains and maintenance windows.
x-ports: [5050]
tags: [{name: Maintenance, description: Taking agents out of service and back into it.}]
paths:
  /ekiden/v1/agents:
    get:
      operationId: listAgents
      x-role: viewer
      summary: Lists all agents that the leader knows, with the states that operators have set.
      description: >-
        The calls `DRAIN_AGENT`, `DEACTIVATE_AGENT`, `REACTIVATE_AGENT` and `MARK_AGENT_GONE` of `/api/v1` change these states.
      parameters: [{$ref: "#/components/parameters/jsonp"}]
      responses:
        "200":
          description: The agents.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/ListedAgents"}
              example:
                agents: [{id: 6f1c2a-S0, machine: {hostname: agent-1, ip: 10.0.0.11}, state: active, connected: true, tasks: 3}]
  /ekiden/v1/drain/cancel:
    post:
      operationId: cancelDrain
      x-role: operator
      summary: Ends the drain of an agent, which then gets new tasks again.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/DrainCancellation"}, example: {agent_id: {value: AGENT_ID}}}
      responses:
        "200": {description: The drain has ended. Tasks that have left do not come back.}
  /maintenance/schedule:
    get:
      operationId: getMaintenanceSchedule
      x-role: viewer
      summary: Shows the planned maintenance windows.
      parameters: [{$ref: "#/components/parameters/jsonp"}]
      responses:
        "200":
          description: The schedule.
          content: {application/json: {schema: {$ref: "#/components/schemas/MaintenanceSchedule"}}}
    post:
      operationId: setMaintenanceSchedule
      x-role: operator
      summary: Replaces all maintenance windows.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/MaintenanceSchedule"}
            example:
              windows:
                - machine_ids: [{hostname: agent-1, ip: 10.0.0.11}]
                  unavailability: {start: {nanoseconds: 1900000000000000000}, duration: {nanoseconds: 3600000000000}}
      responses:
        "200": {description: The schedule has been stored.}
  /ekiden/v1/maintenance/add:
    post:
      operationId: addMaintenanceWindow
      x-role: operator
      summary: Adds one maintenance window, and keeps the others.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/MaintenanceWindow"}
            example:
              machine_ids: [{hostname: agent-2, ip: 10.0.0.12}]
              unavailability: {start: {nanoseconds: 1900000000000000000}, duration: {nanoseconds: 3600000000000}}
      responses:
        "200": {description: The window has been stored.}
  /ekiden/v1/maintenance/cancel:
    post:
      operationId: cancelMaintenance
      x-role: operator
      summary: Takes machines out of their maintenance windows.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/MachineIds"}, example: [{hostname: agent-2, ip: 10.0.0.12}]}
      responses:
        "200": {description: The machines have no window any more.}
  /maintenance/status:
    get:
      operationId: getMaintenanceStatus
      x-role: viewer
      summary: Lists the machines that are due for maintenance, and those that are down.
      parameters: [{$ref: "#/components/parameters/jsonp"}]
      responses:
        "200":
          description: The machines.
          content: {application/json: {schema: {$ref: "#/components/schemas/MaintenanceStatus"}}}
  /machine/down:
    post:
      operationId: startMaintenance
      x-role: operator
      summary: Starts the maintenance of machines that have a window, which ends their agents and tasks.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/MachineIds"}, example: [{hostname: agent-1, ip: 10.0.0.11}]}
      responses:
        "200": {description: The machines are down. Their agents cannot register.}
  /machine/up:
    post:
      operationId: stopMaintenance
      x-role: operator
      summary: Ends the maintenance of machines that are down, and removes their windows.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/MachineIds"}, example: [{hostname: agent-1, ip: 10.0.0.11}]}
      responses:
        "200": {description: The agents of the machines may register again.}
components:
  schemas:
    ListedAgents:
      type: object
      required: [agents]
      properties:
        agents: {type: array, items: {$ref: "#/components/schemas/ListedAgent"}}
    ListedAgent:
      type: object
      required: [id, machine, state, connected, tasks]
      properties:
        id: {type: string}
        machine: {$ref: "#/components/schemas/MachineId"}
        name: {type: string, description: "What the agent's machine calls itself, if that has joined."}
        state: {type: string, enum: [active, deactivated, draining, drained, gone]}
        connected: {type: boolean}
        lost: {type: boolean, description: "It is present, and true, if the agent has been away so long that it seems lost."}
        tasks: {type: [integer, "null"], description: The number of tasks. It is null unless the agent is registered.}
    DrainCancellation:
      type: object
      required: [agent_id]
      properties:
        agent_id: {$ref: "#/components/schemas/MesosId"}
    MachineId:
      description: A machine, named as its agent names it. Both members are missing for an agent that is gone.
      type: object
      properties:
        hostname: {type: string}
        ip: {type: string}
    MachineIds: {type: array, items: {$ref: "#/components/schemas/MachineId"}}
    MaintenanceSchedule:
      type: object
      properties:
        windows: {type: array, items: {$ref: "#/components/schemas/MaintenanceWindow"}}
    MaintenanceWindow:
      type: object
      required: [machine_ids, unavailability]
      properties:
        machine_ids: {$ref: "#/components/schemas/MachineIds"}
        unavailability: {$ref: "#/components/schemas/Unavailability"}
    Unavailability:
      description: The start counts from 1970. Without a duration, the machines are away for good.
      type: object
      required: [start]
      properties:
        start: {$ref: "#/components/schemas/MesosNanoseconds"}
        duration: {$ref: "#/components/schemas/MesosNanoseconds"}
    MesosNanoseconds:
      type: object
      required: [nanoseconds]
      properties:
        nanoseconds: {type: integer, format: int64}
    MaintenanceStatus:
      description: An empty list is left out.
      type: object
      properties:
        draining_machines: {type: array, items: {$ref: "#/components/schemas/DrainingMachine"}}
        down_machines: {$ref: "#/components/schemas/MachineIds"}
    DrainingMachine:
      description: A machine that has a window, and is not down.
      type: object
      required: [id]
      properties:
        id: {$ref: "#/components/schemas/MachineId"}
        statuses:
          description: What the frameworks have answered when asked to leave, each as Mesos' `InverseOfferStatus`.
          type: array
          items: {$ref: "#/components/schemas/MesosMessage"}
