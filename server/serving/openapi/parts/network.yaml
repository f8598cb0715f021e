# The cluster's own network.
x-ports: [8080]
tags: [{name: Network, description: "The cluster's own network, on which apps reach each other by name."}]
paths:
  /ekiden/v1/network:
    get:
      operationId: getNetwork
      x-role: viewer
      summary: Shows the names, addresses and problems of the cluster's network.
      responses:
        "200":
          description: The state of the network.
          content: {application/json: {schema: {$ref: "#/components/schemas/ClusterNetwork"}}}
  /ekiden/v1/network/encryption:
    get:
      operationId: getNetworkEncryption
      x-role: viewer
      summary: Shows whether the cluster's network is encrypted, and which agents a switch waits for.
      responses:
        "200":
          description: Where the network stands.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/NetworkEncryption"}
              example: {encrypted: true, stage: encrypted, waitingFor: []}
    put:
      operationId: setNetworkEncryption
      x-role: operator
      summary: Begins to carry the cluster's network over WireGuard, or over VXLAN again.
      description: Encryption is refused with 422 while a balancer has no agent on its machine.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/WantedEncryption"}, example: {encrypted: true}}}
      responses:
        "200":
          description: Where the network stands now.
          content: {application/json: {schema: {$ref: "#/components/schemas/NetworkEncryption"}}}
  /ekiden/v1/network/isolation:
    get:
      operationId: getNetworkIsolation
      x-role: viewer
      summary: Shows whether projects and top-level groups are closed to each other.
      responses:
        "200":
          description: The setting.
          content: {application/json: {schema: {$ref: "#/components/schemas/NetworkIsolation"}}}
    put:
      operationId: setNetworkIsolation
      x-role: operator
      summary: Closes projects and top-level groups to each other, or opens them.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/NetworkIsolation"}, example: {isolated: true}}}
      responses:
        "200":
          description: The setting that holds now.
          content: {application/json: {schema: {$ref: "#/components/schemas/NetworkIsolation"}}}
  /ekiden/v1/network/refusals/{app}:
    parameters: [{$ref: "#/components/parameters/app"}]
    get:
      operationId: listRefusedConnections
      x-role: viewer
      summary: Lists the connections from and to an app or a job that the network has refused lately.
      responses:
        "200":
          description: One entry for each client and target.
          content: {application/json: {schema: {$ref: "#/components/schemas/RefusedConnectionList"}}}
components:
  schemas:
    ClusterNetwork:
      type: object
      required: [containerRange, appRange, isolated, encryption, problems, agents, apps]
      properties:
        containerRange: {type: string, description: The range from which containers get their addresses.}
        appRange: {type: string, description: The range from which apps get their addresses.}
        isolated: {type: boolean, description: Whether all projects and top-level groups are closed to each other.}
        encryption: {$ref: "#/components/schemas/NetworkEncryption"}
        problems: {type: array, items: {type: string}, description: "What does not work, each with its cure."}
        agents: {type: array, items: {$ref: "#/components/schemas/NetworkAgent"}, description: The agents that have a subnet.}
        apps:
          description: The apps and pods that are on the network or have VIPs.
          type: array
          items: {$ref: "#/components/schemas/NetworkApp"}
    NetworkAgent:
      type: object
      required: [id, address, subnet, state]
      properties:
        id: {type: string}
        address: {type: string, description: The IP address of the agent's end of the tunnel.}
        subnet: {type: string, description: The addresses of the agent's containers.}
        state: {type: string, enum: [working, impaired, broken, silent]}
    NetworkApp:
      type: object
      required: [id, name, address, zones, vips, instances]
      properties:
        id: {type: string}
        name: {type: [string, "null"], description: "The app's full name, if it is on the network."}
        address: {type: [string, "null"], description: What that name resolves to.}
        zones: {type: array, items: {type: string}, description: The zones of the network that the app is in.}
        vips: {type: array, items: {type: string}, description: "Each as `HOST:PORT`."}
        instances:
          description: The instances that have been launched.
          type: array
          items: {$ref: "#/components/schemas/NetworkInstance"}
    NetworkInstance:
      type: object
      required: [id, agent, name, names, address, ready]
      properties:
        id: {type: string}
        agent: {type: string, description: The id of the instance's agent.}
        name: {type: [string, "null"], description: "The instance's full name, if it is on the network."}
        names: {type: array, items: {type: string}, description: The names that the instance's successor will have too.}
        address: {type: [string, "null"], description: "What these names resolve to, once the instance has started."}
        ready: {type: boolean, description: Whether the instance gets new connections.}
    NetworkEncryption:
      type: object
      required: [encrypted, stage, waitingFor]
      properties:
        encrypted: {type: boolean, description: What an operator has asked for.}
        stage:
          description: >-
            While `preparing`, agents accept VXLAN and WireGuard, and send by VXLAN. While `moving`, they accept both, and
            send by WireGuard.
          type: string
          enum: [plain, preparing, moving, encrypted]
        waitingFor:
          {type: array, items: {type: string}, description: "The agents for which the next stage waits, each with the reason."}
    WantedEncryption:
      type: object
      required: [encrypted]
      additionalProperties: false
      properties:
        encrypted: {type: boolean}
    NetworkIsolation:
      type: object
      required: [isolated]
      properties:
        isolated: {type: boolean}
        openGroups:
          description: The groups whose own apps reach each other all the same. A deployer sees only its own.
          type: array
          items: {type: string}
    RefusedConnectionList:
      type: object
      required: [refusals]
      properties:
        refusals: {type: array, items: {$ref: "#/components/schemas/RefusedConnections"}}
    RefusedConnections:
      type: object
      required: [from, to, outward, count, lastMs]
      properties:
        from: {type: [string, "null"], description: "The client, or null if the caller may not see it."}
        to: {type: [string, "null"], description: "The target, or null if the caller may not see it."}
        outward: {type: boolean, description: "Whether the target is no app, but outside the cluster's network."}
        count: {type: integer}
        lastMs: {type: integer, description: "When the last refusal was reported, in milliseconds since 1970."}
