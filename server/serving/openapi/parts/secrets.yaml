# The secrets that apps and jobs get as variables or files.
x-ports: [8080]
tags: [{name: Secrets, description: "Values such as passwords, which are stored encrypted. No answer contains a value."}]
paths:
  /ekiden/v1/secrets:
    get:
      operationId: listSecrets
      x-role: viewer
      summary: Lists the secrets, without their values.
      responses:
        "200":
          description: The secrets, ordered by their paths.
          content: {application/json: {schema: {$ref: "#/components/schemas/SecretList"}}}
  /ekiden/v1/secrets/{secret}:
    parameters:
      - name: secret
        in: path
        required: true
        schema: {type: string}
        example: shop/db
        description: The secret's path. Its slashes may be escaped or not.
    get:
      operationId: getSecret
      x-role: viewer
      summary: Shows which apps use a secret, and when it was changed.
      responses:
        "200":
          description: What is known about the secret.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/SecretSummary"}
              example: {path: /shop/db, changed_at: "2027-01-04T08:15:04.417Z", used_by: [/shop/web], error: null}
    put:
      operationId: setSecret
      x-role: deployer
      summary: Sets the value of a secret.
      description: >-
        The body is the value itself, with 1 to 65,536 bytes. Running instances keep the old value unless `restart` is
        given.
      parameters:
        - {name: restart, in: query, schema: {type: boolean, default: false}, description: Restarts the apps that use the secret.}
        - name: shared
          in: query
          schema: {type: boolean}
          description: Whether the deployers of the groups below its own may use it. Without the parameter, that stays as it is.
        - {$ref: "#/components/parameters/force"}
      requestBody:
        required: true
        content: {application/octet-stream: {schema: {type: string, format: binary}, example: correct-horse-battery}}
      responses:
        "200":
          description: The value is stored.
          headers: {Marathon-Deployment-Id: {description: The deployment that restarts the apps., schema: {type: string}}}
          content: {application/json: {schema: {$ref: "#/components/schemas/SecretSummary"}}}
    post:
      operationId: rollBackSecret
      x-role: deployer
      summary: Brings back a value that was replaced or removed in the last 7 days.
      parameters:
        - {name: steps, in: query, schema: {type: integer, minimum: 1, maximum: 10, default: 1}, description: How many changes to go back.}
        - {name: restart, in: query, schema: {type: boolean, default: false}, description: Restarts the apps that use the secret.}
        - {$ref: "#/components/parameters/force"}
      responses:
        "200":
          description: The value is stored, and the one that it replaces can be brought back in turn.
          headers: {Marathon-Deployment-Id: {description: The deployment that restarts the apps., schema: {type: string}}}
          content: {application/json: {schema: {$ref: "#/components/schemas/SecretSummary"}}}
    delete:
      operationId: deleteSecret
      x-role: deployer
      summary: Deletes a secret that no app uses.
      parameters:
        - {name: forever, in: query, schema: {type: boolean, default: false}, description: Deletes its earlier values too.}
      responses:
        "204": {description: The secret has been deleted.}
components:
  schemas:
    SecretList:
      type: object
      required: [secrets]
      properties:
        secrets: {type: array, items: {$ref: "#/components/schemas/SecretSummary"}}
    SecretSummary:
      type: object
      required: [path, changed_at, used_by, error]
      properties:
        path: {type: string}
        changed_at:
          {type: [string, "null"], description: "When the value was last set, in RFC 3339, or null if it cannot be decrypted."}
        shared: {type: boolean, description: Present if the deployers of the groups below its own may use it.}
        used_by: {type: array, items: {type: string}, description: The ids of the apps and jobs that use the secret.}
        jobs: {type: array, items: {type: string}, description: Those of these ids that are jobs.}
        error: {type: [string, "null"], description: Why tasks cannot use the secret.}
