# The masters as members of the replicated log.
x-ports: [5050]
tags: [{name: Masters, description: "The masters, their leader, and changes of their number."}]
paths:
  /ekiden/v1/members:
    get:
      operationId: listMembers
      x-role: balancer
      summary: Lists the masters with their roles and their health.
      responses:
        "200":
          description: The masters, by id.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/MemberList"}
    post:
      operationId: addMember
      x-role: operator
      summary: Invites a further master, which is then started with `--join`.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/NewMember"}, example: {id: 4, address: master-4}}}
      responses:
        "202": {description: The master is invited. It votes once it has copied the data.}
  /ekiden/v1/members/{id}:
    parameters: [{$ref: "#/components/parameters/member"}]
    delete:
      operationId: removeMember
      x-role: operator
      summary: Removes a master from the cluster.
      responses:
        "202": {description: The removal has begun.}
  /ekiden/v1/members/{id}/replace:
    parameters: [{$ref: "#/components/parameters/member"}]
    post:
      operationId: replaceMember
      x-role: operator
      summary: Lets a master that has lost its data join again with an empty folder.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/MemberReplacement"}, example: {}}}
      responses:
        "202": {description: The master is invited again.}
  /ekiden/v1/members/{id}/move:
    parameters: [{$ref: "#/components/parameters/member"}]
    post:
      operationId: moveMember
      x-role: operator
      summary: Gives another address to a master that has kept its data.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/MemberMove"}, example: {address: 10.0.0.4}}}
      responses:
        "202": {description: The other masters will use the new address.}
  /ekiden/v1/leader:
    get:
      operationId: getMesosLeader
      x-role: anyone
      summary: Shows which master leads Mesos, or waits for the next leader.
      parameters:
        - {name: after, in: query, schema: {type: integer, minimum: 0, default: 0},
           description: Waits for a leader whose epoch is higher than this.}
      responses:
        "200": {description: The leader., content: {application/json: {schema: {$ref: "#/components/schemas/MesosLeader"}}}}
        "204": {description: No such leader has been elected within 50 seconds.}
  /redirect:
    get:
      operationId: redirectToLeader
      x-role: anyone
      summary: Redirects to the master that leads Mesos.
      responses:
        "307":
          description: The header `Location` names the leader, as `//HOST:PORT`.
components:
  parameters:
    member: {name: id, in: path, required: true, schema: {type: integer}, example: 4, description: The master's number.}
  schemas:
    MemberList:
      type: object
      required: [members]
      properties:
        members: {type: array, items: {$ref: "#/components/schemas/Member"}}
    Member:
      type: object
      required: [id, address, role, leads_mesos, leads_marathon, status]
      properties:
        id: {type: integer, description: "The master's number, like ZooKeeper's `myid`."}
        address: {type: string, description: "`HOST:PORT` at which the other masters reach this one."}
        role:
          description: >-
            The `leader` orders all writes, and a `follower` votes. An `observer` copies the data but never votes. A `learner` is
            still catching up, and an `invited` master has not been started yet.
          type: string
          enum: [leader, follower, observer, learner, invited]
        leads_mesos: {type: boolean}
        leads_marathon: {type: boolean}
        status:
          description: It is null unless the master and the leader of the log reach each other.
          oneOf: [{$ref: "#/components/schemas/MemberStatus"}, {type: "null"}]
    MemberStatus:
      type: object
      required: [lag, version, disk_full, lacks_session]
      properties:
        lag: {type: integer, description: How many entries of the log the master is behind.}
        version: {type: string, description: The master's version of Ekiden.}
        disk_full: {type: boolean, description: Whether the master cannot append to its log.}
        lacks_session: {type: boolean, description: "Whether the master has no session, without which it cannot lead or write."}
    NewMember:
      type: object
      additionalProperties: false
      required: [id, address]
      properties:
        id: {type: integer, minimum: 1}
        address: {type: string, description: "Where the other masters reach the new one, as `HOST` or `HOST:PORT`."}
    MemberReplacement:
      type: object
      additionalProperties: false
      properties:
        address: {type: string, description: "The address of the replacement, if it differs from the old one."}
    MemberMove:
      type: object
      additionalProperties: false
      required: [address]
      properties:
        address: {type: string, description: "`HOST` or `HOST:PORT`."}
    MesosLeader:
      type: object
      required: [generation, epoch, address, is_here]
      properties:
        generation: {type: integer, description: Rises whenever the cluster is recovered or restored. It outranks the epoch.}
        epoch: {type: integer, description: Rises with every new leader.}
        address: {type: string, description: "`HOST:PORT` of the leader's API."}
        is_here: {type: boolean, description: Whether the master that answers is the leader.}
