# Machines that have joined with a token, and those tokens.
x-ports: [5050]
tags: [{name: Machines, description: "The machines that have joined with a token, and the tokens that let more join."}]
paths:
  /ekiden/v1/machines:
    get:
      operationId: listMachines
      x-role: operator
      summary: Lists the machines that have joined with a token, and the one on which `ekiden init` ran.
      responses:
        "200":
          description: The machines, by address.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/JoinedMachineList"}
              example: {machines: [{address: 10.0.0.11, name: agent-1, services: [agent], joined_at: "2026-12-24T18:00:00.000Z"}]}
  /ekiden/v1/machines/{address}:
    delete:
      operationId: removeMachine
      x-role: operator
      summary: Drains a machine, and then removes it from the cluster.
      parameters:
        - {name: address, in: path, required: true, schema: {type: string}, example: 10.0.0.11,
           description: The machine's IP address.}
        - {name: force, in: query, schema: {type: boolean, default: false},
           description: "Kills the machine's tasks at once, and gives up its persistent volumes."}
      responses:
        "204": {description: The machine has been removed.}
        "202":
          description: The removal has taken more than 10 seconds. Repeat the request.
          content: {application/json: {schema: {$ref: "#/components/schemas/MachinePending"}}}
  /ekiden/v1/join-tokens:
    get:
      operationId: listJoinTokens
      x-role: operator
      summary: Lists the valid tokens for joining, without their secrets.
      responses:
        "200":
          description: The tokens, by expiry.
          content: {application/json: {schema: {$ref: "#/components/schemas/JoinTokenList"}}}
    post:
      operationId: createJoinToken
      x-role: operator
      summary: Makes a token with which machines can join.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/NewJoinToken"}
            example: {scope: agent, valid_for_seconds: 3600}
      responses:
        "201":
          description: The token, with the command for the new machine.
          content: {application/json: {schema: {$ref: "#/components/schemas/CreatedJoinToken"}}}
  /ekiden/v1/join-tokens/{id}:
    delete:
      operationId: deleteJoinToken
      x-role: operator
      summary: Revokes a token. The machines that have joined with it stay.
      parameters: [{name: id, in: path, required: true, schema: {type: string}, example: 3fa9c01b, description: The token's id.}]
      responses:
        "204": {description: The token is no longer valid.}
components:
  schemas:
    JoinedMachineList:
      type: object
      required: [machines]
      properties:
        machines: {type: array, items: {$ref: "#/components/schemas/JoinedMachine"}}
    JoinedMachine:
      type: object
      required: [address, name, services, joined_at]
      properties:
        address: {type: string, description: The IP address at which the cluster reaches the machine.}
        name: {type: string, description: What the machine calls itself.}
        services: {type: array, items: {type: string, enum: [master, agent, lb, dns]}}
        joined_at: {type: string, description: In RFC 3339.}
    MachinePending:
      type: object
      required: [message]
      properties:
        message: {type: string, description: What the request is waiting for.}
    JoinScope:
      {type: string, enum: [agent, master], description: A token for `agent` admits every service but the master.}
    JoinTokenList:
      type: object
      required: [tokens]
      properties:
        tokens: {type: array, items: {$ref: "#/components/schemas/JoinToken"}}
    JoinToken:
      type: object
      required: [id, scope, expires_at, created_by]
      properties:
        id: {type: string, description: The first part of the token's text.}
        scope: {$ref: "#/components/schemas/JoinScope"}
        expires_at: {type: string, description: In RFC 3339.}
        created_by: {type: [string, "null"]}
    NewJoinToken:
      type: object
      additionalProperties: false
      properties:
        scope: {$ref: "#/components/schemas/JoinScope"}
        valid_for_seconds: {type: integer, minimum: 1, maximum: 31536000, default: 86400}
    CreatedJoinToken:
      type: object
      required: [id, scope, expires_at, created_by, command]
      properties:
        id: {type: string}
        scope: {$ref: "#/components/schemas/JoinScope"}
        expires_at: {type: string, description: In RFC 3339.}
        created_by: {type: [string, "null"]}
        command: {type: string, description: The line to run on the new machine. No other answer has the token's secret.}
