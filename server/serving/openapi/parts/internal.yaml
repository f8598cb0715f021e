# The routes that Ekiden's own processes and Mesos' drivers use.
x-ports: [5050]
tags:
  - name: Between processes
    description: What agents, joining machines, name servers and Mesos' drivers ask of a master. Scripts should not rely on it.
paths:
  /ekiden/v1/agent-link:
    get:
      operationId: openAgentLink
      x-role: machine
      summary: Upgrades the connection to the link between an agent and the leading master.
      description: An agent on another machine must then prove that it knows the cluster's secret, or the secret of its node.
      parameters:
        - {name: Upgrade, in: header, required: true, schema: {type: string}, example: ekiden-agent-link/1,
           description: The protocol of the link.}
        - {name: ekiden-nonce, in: header, schema: {type: string}, description: The agent's challenge to the master.}
        - {name: ekiden-node, in: header, schema: {type: string}, description: The name of an agent that joined with a token.}
        - {name: ekiden-account-notices, in: header, schema: {type: string}, description: Asks to be told whether accounts exist.}
      responses:
        "101": {description: Both sides send frames of protobuf from now on.}
  /ekiden/v1/check-caller:
    post:
      operationId: checkCaller
      x-role: machine
      summary: Tells an agent whose credentials a caller has shown to it.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/AgentQuestion"}
            example: [PASS, {presented: {Token: TOKEN}, client: 10.0.0.7, request: GET /state}]
      responses:
        "200":
          description: The master's verdict.
          content: {application/json: {schema: {type: [object, string], x-free-form: true}}}
  /ekiden/v1/revocations:
    post:
      operationId: adoptRevocations
      x-role: machine
      summary: Brings restored masters the revocations that an agent has kept.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/AgentQuestion"}
            example: [PASS, {entries: [], signature: SIGNATURE}]
      responses:
        "204": {description: What the list names is revoked again.}
  /ekiden/v1/admit-session:
    post:
      operationId: admitSession
      x-role: machine
      summary: Consents to a session in a task, and records the session in the audit trail.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/AgentQuestion"}
            example:
              - PASS
              - {identity: Cluster, client: 10.0.0.7, agent: agent-1, call: LAUNCH_NESTED_CONTAINER_SESSION, target: {task: TASK}}
      responses:
        "200": {description: The agent may open the session.}
  /ekiden/v1/join/terms:
    post:
      operationId: getJoinTerms
      x-role: machine
      summary: Tells `ekiden join` what a new machine must have in common with the cluster.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/JoinEnvelope"}, example: {token: 3fa9c01b, sealed: ""}}}
      responses:
        "200": {description: The terms., content: {application/json: {schema: {$ref: "#/components/schemas/JoinEnvelope"}}}}
  /ekiden/v1/join:
    post:
      operationId: joinCluster
      x-role: machine
      summary: Admits a new machine.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/JoinEnvelope"}, example: {token: 3fa9c01b, sealed: ""}}}
      responses:
        "200":
          description: The secrets and certificates of the machine's nodes.
          content: {application/json: {schema: {$ref: "#/components/schemas/JoinEnvelope"}}}
  /ekiden/v1/node:
    description: A node is one service of a machine that has joined. It sends its own token as the bearer token.
    get:
      operationId: getNode
      x-role: machine
      summary: Tells a node whether the cluster uses it.
      responses:
        "204": {description: The node is in service.}
        "202":
          description: The node is not in service yet.
          content: {application/json: {schema: {$ref: "#/components/schemas/MachinePending"}}}
    post:
      operationId: renewNode
      x-role: machine
      summary: Gives a node a new certificate.
      responses:
        "200": {description: "The certificate, as PEM.", content: {text/plain: {schema: {type: string}}}}
    delete:
      operationId: removeNode
      x-role: machine
      summary: Removes the node that asks, for `ekiden leave`.
      parameters:
        - {name: force, in: query, schema: {type: boolean, default: false},
           description: "Kills the node's tasks at once, and gives up its persistent volumes."}
      responses:
        "204": {description: The node has been removed.}
        "202":
          description: The removal has taken more than 10 seconds. Repeat the request.
          content: {application/json: {schema: {$ref: "#/components/schemas/MachinePending"}}}
  /ekiden/v1/directory:
    get:
      operationId: followDirectory
      x-streams: true
      x-role: balancer
      summary: Streams the addresses of the leader, the agents, the frameworks and the tasks, for `ekiden dns`.
      responses:
        "200":
          description: >-
            One line of JSON every half second, as `application/x-ndjson`, for as long as this master leads. The first line has
            everything, and each later line has the changes.
  /master/{message}:
    post:
      operationId: sendLibprocessMessage
      x-role: machine
      summary: Takes a message of a scheduler that uses Mesos' native driver.
      description: The master connects to the sender to answer. Where frameworks need credentials, the sender logs in first.
      parameters:
        - {name: message, in: path, required: true, schema: {type: string, pattern: "^mesos\\.[A-Za-z.]*$"},
           example: mesos.scheduler.Call, description: The name of the protobuf message in the body.}
        - {name: Libprocess-From, in: header, schema: {type: string},
           description: "The sender, as `NAME@IP:PORT`. Old drivers name it in `User-Agent`."}
      requestBody:
        content: {application/octet-stream: {schema: {type: string, format: binary}, example: ""}}
      responses:
        "202": {description: The message has been handled.}
components:
  schemas:
    AgentQuestion:
      description: The pass that the agent got over its link, and then the question.
      type: array
      minItems: 2
      maxItems: 2
      items: {type: [string, object], x-free-form: true}
    JoinEnvelope:
      description: A message that is encrypted with the secret of a token for joining.
      type: object
      required: [token, sealed]
      properties:
        token: {type: string, description: The token's id.}
        sealed: {type: string, description: The message in base64.}
