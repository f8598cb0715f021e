# Where the masters are.
x-ports: [8080, 5050]
tags: [{name: Masters, description: "The masters, their leader, and changes of their number."}]
paths:
  /ekiden/v1/masters:
    get:
      operationId: locateMasters
      x-role: anyone
      summary: Lists where the masters are.
      parameters:
        - {name: known, in: query, schema: {type: string},
           description: "Waits until the list has another `tag` than this one, for at most 50 seconds."}
      responses:
        "200":
          description: The masters that vote, or soon will.
          content: {application/json: {schema: {$ref: "#/components/schemas/MasterList"}}}
components:
  schemas:
    MasterList:
      type: object
      required: [tag, peers, port, http_port]
      properties:
        tag: {type: string, description: Changes whenever `peers` does.}
        peers:
          description: "`HOST:PORT` of each master's port for the other masters, by the master's number."
          type: object
          additionalProperties: {type: string}
        port: {type: integer, description: The port of Mesos on those hosts.}
        http_port: {type: integer, description: The port of Marathon on those hosts.}
