# This description itself.
x-ports: [8080, 5050]
tags: [{name: Description, description: "This description, for generators of clients and other tools."}]
paths:
  /ekiden/v1/openapi.json:
    get:
      operationId: getOpenApi
      x-role: viewer
      summary: Describes the API of this port.
      responses:
        "200":
          description: The description.
          content:
            application/json:
              schema: {type: object, x-free-form: true, description: A document in OpenAPI 3.1.}
