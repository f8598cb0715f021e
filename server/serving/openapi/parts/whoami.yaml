# Who the caller is, and how a browser gets in without an account.
x-ports: [8080, 5050]
tags: [{name: Users, description: "Accounts, their roles and their tokens."}]
paths:
  /ekiden/v1/whoami:
    get:
      operationId: getCaller
      x-role: balancer
      summary: Shows the caller's name, kind, role and groups.
      responses:
        "200":
          description: The caller.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Caller"}
              example: {name: ann, kind: user, role: deployer, groups: [/shop]}
  /ekiden/v1/sign-in-codes:
    post:
      operationId: createSignInCode
      x-role: operator
      summary: Makes a one-time code that lets a browser into a cluster without accounts.
      description: Without credentials, only the owner of a master's machine may ask for one. It is valid for 10 minutes.
      responses:
        "201":
          description: The code.
          content: {application/json: {schema: {type: object, required: [code], properties: {code: {type: string}}}}}
components:
  schemas:
    Caller:
      type: object
      required: [name, kind]
      properties:
        name: {type: [string, "null"]}
        kind:
          description: >-
            A `user` has an account, and only a user has a role. A `principal` comes from the server's flags, and `cluster` has
            sent the operator token. Callers are `anonymous` where the server needs no credentials.
          type: string
          enum: [user, principal, cluster, anonymous]
        role: {$ref: "#/components/schemas/UserRole"}
        groups: {type: array, items: {type: string}, description: The groups of a deployer.}
        expires_ms: {type: integer, description: "When the token of this request expires, if it does, in milliseconds since 1970."}
