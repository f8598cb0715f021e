# How resources are shared among the roles of frameworks: weights, quota and reservations.
x-ports: [5050]
tags: [{name: Roles and quota, description: How the agents' resources are shared among the roles of frameworks.}]
paths:
  /roles:
    get:
      operationId: listRoles
      x-role: viewer
      summary: Lists the roles of frameworks, with their weights, quotas and resources.
      parameters: [{$ref: "#/components/parameters/jsonp"}]
      responses:
        "200": {description: The roles., content: {application/json: {schema: {$ref: "#/components/schemas/MesosRoleList"}}}}
  /weights:
    get:
      operationId: listWeights
      x-role: viewer
      summary: Lists the weights that have been set. All other roles have the weight 1.
      parameters: [{$ref: "#/components/parameters/jsonp"}]
      responses:
        "200": {description: The weights., content: {application/json: {schema: {$ref: "#/components/schemas/RoleWeights"}}}}
    put:
      operationId: setWeights
      x-role: operator
      summary: Sets the weights of some roles, and keeps the others.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/RoleWeights"}, example: [{role: spark, weight: 2}]}}
      responses:
        "200": {description: The weights have been stored.}
  /quota:
    get:
      operationId: listQuotas
      x-role: viewer
      summary: Lists the quotas of roles.
      parameters: [{$ref: "#/components/parameters/jsonp"}]
      responses:
        "200": {description: The quotas., content: {application/json: {schema: {$ref: "#/components/schemas/QuotaStatus"}}}}
    post:
      operationId: setQuota
      x-role: operator
      summary: Gives a quota to a role that has none.
      description: The amounts are both guarantee and limit. The call `UPDATE_QUOTA` of `/api/v1` sets the two separately.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/QuotaRequest"}
            example: {role: spark, guarantee: [{name: mem, type: SCALAR, scalar: {value: 64}}]}
      responses:
        "200": {description: The quota has been stored.}
  /quota/{role}:
    delete:
      operationId: deleteQuota
      x-role: operator
      summary: Removes the quota of a role.
      parameters: [{name: role, in: path, required: true, schema: {type: string}, example: spark, description: The role's name.}]
      responses:
        "200": {description: The role has no quota any more.}
  /reserve:
    post:
      operationId: reserveResources
      x-role: operator
      summary: Reserves resources of an agent for a role.
      requestBody:
        required: true
        content:
          application/x-www-form-urlencoded:
            schema: {$ref: "#/components/schemas/ReservationForm"}
            example:
              slaveId: AGENT_ID
              resources: >-
                [{"name": "disk", "type": "SCALAR", "scalar": {"value": 64},
                "reservations": [{"type": "DYNAMIC", "role": "spark", "principal": "ann"}]}]
      responses:
        "202": {description: The change has been sent to the agent.}
  /unreserve:
    post:
      operationId: unreserveResources
      x-role: operator
      summary: Ends a reservation.
      requestBody:
        required: true
        content:
          application/x-www-form-urlencoded:
            schema: {$ref: "#/components/schemas/ReservationForm"}
            example:
              slaveId: AGENT_ID
              resources: >-
                [{"name": "disk", "type": "SCALAR", "scalar": {"value": 64},
                "reservations": [{"type": "DYNAMIC", "role": "spark", "principal": "ann"}]}]
      responses:
        "202": {description: The change has been sent to the agent.}
  /create-volumes:
    post:
      operationId: createMesosVolumes
      x-role: operator
      summary: Makes persistent volumes for frameworks from reserved disk space.
      description: Apps do not need this, because Marathon makes their volumes.
      requestBody:
        required: true
        content:
          application/x-www-form-urlencoded:
            schema: {$ref: "#/components/schemas/MesosVolumesForm"}
            example:
              slaveId: AGENT_ID
              volumes: >-
                [{"name": "disk", "type": "SCALAR", "scalar": {"value": 64},
                "reservations": [{"type": "DYNAMIC", "role": "spark", "principal": "ann"}],
                "disk": {"persistence": {"id": "one", "principal": "ann"}, "volume": {"container_path": "data", "mode": "RW"}}}]
      responses:
        "202": {description: The change has been sent to the agent.}
  /destroy-volumes:
    post:
      operationId: destroyMesosVolumes
      x-role: operator
      summary: Deletes persistent volumes with their data. The disk space stays reserved.
      requestBody:
        required: true
        content:
          application/x-www-form-urlencoded:
            schema: {$ref: "#/components/schemas/MesosVolumesForm"}
            example:
              slaveId: AGENT_ID
              volumes: >-
                [{"name": "disk", "type": "SCALAR", "scalar": {"value": 64},
                "reservations": [{"type": "DYNAMIC", "role": "spark", "principal": "ann"}],
                "disk": {"persistence": {"id": "one", "principal": "ann"}, "volume": {"container_path": "data", "mode": "RW"}}}]
      responses:
        "202": {description: The change has been sent to the agent.}
components:
  schemas:
    MesosRoleList:
      type: object
      required: [roles]
      properties:
        roles: {type: array, items: {$ref: "#/components/schemas/MesosRole"}}
    MesosRole:
      description: A role. Its `resources` are those that are allocated or offered to it and to the roles below it.
      type: object
      required: [name, weight, quota, resources, allocated, offered, reserved, frameworks]
      properties:
        name: {type: string}
        weight: {type: number}
        quota: {$ref: "#/components/schemas/MesosRoleQuota"}
        resources: {$ref: "#/components/schemas/MesosResources"}
        allocated: {$ref: "#/components/schemas/MesosAmounts"}
        offered: {$ref: "#/components/schemas/MesosAmounts"}
        reserved: {$ref: "#/components/schemas/MesosAmounts"}
        frameworks: {type: array, items: {type: string}, description: The ids of the frameworks that have this role.}
    MesosRoleQuota:
      type: object
      required: [role, guarantee, limit, consumed]
      properties:
        role: {type: string}
        guarantee: {$ref: "#/components/schemas/MesosAmounts"}
        limit: {$ref: "#/components/schemas/MesosAmounts"}
        consumed: {$ref: "#/components/schemas/MesosAmounts"}
    MesosAmounts:
      description: Amounts by the name of the resource. Memory and disk are in MiB.
      type: object
      additionalProperties: {type: number}
    RoleWeights: {type: array, items: {$ref: "#/components/schemas/RoleWeight"}}
    RoleWeight:
      type: object
      required: [role, weight]
      properties:
        role: {type: string}
        weight: {type: number, exclusiveMinimum: 0, description: A role with twice the weight gets twice the share.}
    QuotaStatus:
      description: Each quota is in both lists, in the older and in the newer format of Mesos. Empty lists are left out.
      type: object
      properties:
        infos: {type: array, items: {$ref: "#/components/schemas/QuotaInfo"}}
        configs: {type: array, items: {$ref: "#/components/schemas/QuotaConfig"}}
    QuotaInfo:
      type: object
      required: [role]
      properties:
        role: {type: string}
        guarantee: {type: array, items: {$ref: "#/components/schemas/QuotaResource"}}
    QuotaConfig:
      type: object
      required: [role]
      properties:
        role: {type: string}
        guarantees: {type: object, additionalProperties: {$ref: "#/components/schemas/MesosScalar"}}
        limits: {type: object, additionalProperties: {$ref: "#/components/schemas/MesosScalar"}}
    QuotaRequest:
      type: object
      required: [role, guarantee]
      properties:
        role: {type: string}
        guarantee: {type: array, items: {$ref: "#/components/schemas/QuotaResource"}}
        force: {type: boolean, default: false, description: Allows guarantees that exceed the cluster's resources.}
    QuotaResource:
      type: object
      required: [name, type, scalar]
      properties:
        name: {type: string, description: "Such as `cpus`, `mem` or `disk`."}
        type: {type: string, enum: [SCALAR]}
        scalar: {$ref: "#/components/schemas/MesosScalar"}
    MesosScalar:
      type: object
      required: [value]
      properties:
        value: {type: number}
    ReservationForm:
      type: object
      required: [slaveId, resources]
      properties:
        slaveId: {type: string, description: The agent's id.}
        resources: {type: string, description: A JSON list of Mesos' `Resource`. A new reservation's principal is the caller.}
        source: {type: string, description: "For `/reserve`, such a list of reserved resources that get the new reservation."}
    MesosVolumesForm:
      type: object
      required: [slaveId, volumes]
      properties:
        slaveId: {type: string, description: The agent's id.}
        volumes: {type: string, description: "A JSON list of Mesos' `Resource`, each with `disk.persistence` and `disk.volume`."}
