# Mesos' v1 APIs, whose messages are defined in protobuf.
x-ports: [5050]
tags: [{name: Mesos calls, description: "The v1 APIs of Mesos for operators, schedulers and sessions in tasks."}]
paths:
  /api/v1:
    post:
      operationId: callOperatorApi
      x-role: viewer
      summary: Makes a call of Mesos' operator API.
      description: >-
        The messages are `Call`, `Response` and `Event` in `mesos/v1/master/master.proto`, as JSON or as `application/x-protobuf`.
        Viewers may make most calls that only read, and all others need an operator. `SUBSCRIBE` answers with an endless stream of
        events, each after its length in bytes and a line feed. A master that does not lead redirects to the leader with 307.
      externalDocs: {url: "https://mesos.apache.org/documentation/latest/operator-http-api/"}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/MesosMessage"}, example: {type: GET_AGENTS}}}
      responses:
        "200":
          description: The answer. It is empty for a call that changes something.
          content: {application/json: {schema: {$ref: "#/components/schemas/MesosMessage"}}}
        "202": {description: The change of a reservation or a volume has been sent to the agent.}
  /api/v1/scheduler:
    post:
      operationId: callSchedulerApi
      x-streams: true
      x-role: operator
      summary: Makes a call of Mesos' scheduler API, as a framework.
      description: >-
        The messages are `Call`, `Response` and `Event` in `mesos/v1/scheduler/scheduler.proto`, as JSON or as
        `application/x-protobuf`. A framework begins with `SUBSCRIBE`, which answers with an endless stream of events, each after
        its length in bytes and a line feed. A master that does not lead redirects to the leader with 307.
      externalDocs: {url: "https://mesos.apache.org/documentation/latest/scheduler-http-api/"}
      parameters:
        - {name: Mesos-Stream-Id, in: header, schema: {type: string},
           description: The header of this name in the answer to `SUBSCRIBE`. All other calls need it.}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/MesosMessage"}
            example: {type: SUBSCRIBE, subscribe: {framework_info: {user: nobody, name: example}}}
      responses:
        "200":
          description: The stream of events, or the answer to `RECONCILE_OPERATIONS`.
          content: {application/json: {schema: {$ref: "#/components/schemas/MesosMessage"}}}
        "202": {description: The call has been accepted. Events tell what comes of it.}
  /ekiden/v1/agents/{agent}/api/v1:
    post:
      operationId: callAgentApi
      x-role: deployer
      summary: Passes a call about a session in a task on to an agent.
      description: >-
        The messages are `Call`, `Response` and `ProcessIO` in `mesos/v1/agent/agent.proto`, as JSON or as
        `application/x-protobuf`. Masters pass on only the calls that launch, feed, await, kill and remove a nested container.
        `LAUNCH_NESTED_CONTAINER_SESSION` answers with a stream of the program's output.
      externalDocs: {url: "https://mesos.apache.org/documentation/latest/operator-http-api/#agent-api"}
      parameters:
        - {name: agent, in: path, required: true, schema: {type: string}, example: AGENT_ID, description: The agent's id.}
        - {name: Message-Content-Type, in: header, schema: {type: string},
           description: The type of the records in a request of the type `application/recordio`.}
        - {name: Message-Accept, in: header, schema: {type: string},
           description: The type of the records in an answer of the type `application/recordio`.}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/MesosMessage"}
            example:
              type: LAUNCH_NESTED_CONTAINER_SESSION
              launch_nested_container_session:
                container_id: {value: my-session, parent: {value: CONTAINER_ID}}
                command: {value: ls}
      responses:
        "200":
          description: The agent's answer.
          content: {application/json: {schema: {$ref: "#/components/schemas/MesosMessage"}}}
  /teardown:
    post:
      operationId: tearDownFramework
      x-role: operator
      summary: Removes a framework, and kills its tasks.
      requestBody:
        required: true
        content:
          application/x-www-form-urlencoded:
            schema: {$ref: "#/components/schemas/TeardownForm"}
            example: {frameworkId: FRAMEWORK_ID}
      responses:
        "200": {description: The framework has been removed.}
components:
  schemas:
    MesosMessage:
      description: A protobuf message of Mesos as JSON. Members have the names of the fields, and enums are written by name.
      externalDocs: {url: "https://github.com/apache/mesos/tree/1.11.0/include/mesos/v1"}
      type: object
      x-free-form: true
    TeardownForm:
      type: object
      required: [frameworkId]
      properties:
        frameworkId: {type: string}
