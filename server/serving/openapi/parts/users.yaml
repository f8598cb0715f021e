# Accounts, their passwords and their tokens.
x-ports: [5050]
tags: [{name: Users, description: "Accounts, their roles and their tokens."}]
paths:
  /ekiden/v1/users:
    get:
      operationId: listUsers
      x-role: operator
      summary: Lists the users.
      description: A Marathon that runs without the masters has accounts of its own, and serves these routes on its own port.
      responses:
        "200":
          description: The users, by name.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/UserList"}
              example: {users: [{name: ann, role: deployer, groups: [/shop], tokens: [ci]}]}
    post:
      operationId: createUser
      x-role: operator
      summary: Adds a user.
      description: The first user must be an operator. From then on, the cluster asks everybody for credentials.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/NewUser"}
            example: {name: ann, password: choose a long one, role: deployer, groups: [/shop]}
      responses:
        "201": {description: The user has been added.}
  /ekiden/v1/users/{name}:
    parameters: [{$ref: "#/components/parameters/user"}]
    get:
      operationId: getUser
      x-role: viewer
      summary: Shows a user.
      description: Users may see their own account. The accounts of others need an operator.
      responses:
        "200": {description: The user., content: {application/json: {schema: {$ref: "#/components/schemas/User"}}}}
    delete:
      operationId: deleteUser
      x-role: operator
      summary: Removes a user, whose tokens and sessions end at once.
      parameters:
        - {name: open_cluster, in: query, schema: {type: boolean, default: false},
           description: "Allows removing the last user, after which the cluster asks nobody for an account."}
      responses:
        "204": {description: The user has been removed.}
  /ekiden/v1/users/{name}/role:
    parameters: [{$ref: "#/components/parameters/user"}]
    put:
      operationId: setUserRole
      x-role: operator
      summary: Gives a user another role.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/NewUserRole"}, example: {role: viewer}}}
      responses:
        "204": {description: The user has the new role.}
  /ekiden/v1/users/{name}/password:
    parameters: [{$ref: "#/components/parameters/user"}]
    put:
      operationId: setUserPassword
      x-role: viewer
      summary: Changes a user's password.
      description: Users may change their own password. The passwords of others need an operator.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/NewPassword"}
            example: {password: choose another one, old_password: choose a long one}
      responses:
        "204": {description: The user has the new password.}
  /ekiden/v1/users/{name}/tokens/{label}:
    parameters:
      - {$ref: "#/components/parameters/user"}
      - {name: label, in: path, required: true, schema: {type: string}, example: ci,
         description: Tells the token from the user's other tokens.}
    post:
      operationId: createUserToken
      x-role: viewer
      summary: Makes a token, with which a script acts as the user.
      description: >-
        Users may make tokens for themselves. Tokens for others need an operator. If the request is made with a token that
        expires and is no login, the new token expires no later.
      requestBody:
        content: {application/json: {schema: {$ref: "#/components/schemas/UserTokenRequest"}, example: {valid_for_seconds: 86400}}}
      responses:
        "201":
          description: The token. The cluster keeps only its digest, and cannot show it again.
          content: {application/json: {schema: {$ref: "#/components/schemas/NewUserToken"}}}
    delete:
      operationId: deleteUserToken
      x-role: viewer
      summary: Revokes a token.
      description: Users may revoke their own tokens. The tokens of others need an operator.
      responses:
        "204": {description: The token is no longer valid.}
components:
  parameters:
    user: {name: name, in: path, required: true, schema: {type: string}, example: ann, description: The user's name.}
  schemas:
    UserRole:
      description: >-
        A `viewer` sees everything and changes nothing. A `deployer` sees and changes the apps of some groups. An `operator` may
        do everything. A `balancer` may do only what `ekiden lb` and `ekiden dns` need.
      type: string
      enum: [viewer, deployer, operator, balancer]
    UserList:
      type: object
      required: [users]
      properties:
        users: {type: array, items: {$ref: "#/components/schemas/User"}}
    User:
      type: object
      required: [name, role, tokens]
      properties:
        name: {type: string}
        role: {$ref: "#/components/schemas/UserRole"}
        groups: {type: array, items: {type: string}, description: The groups of a deployer.}
        tokens: {type: array, items: {type: string}, description: The labels of the user's tokens.}
        expires_ms:
          description: When tokens expire or have expired, by label, in milliseconds since 1970.
          type: object
          additionalProperties: {type: integer}
    UserTokenRequest:
      type: object
      additionalProperties: false
      properties:
        valid_for_seconds: {type: integer, minimum: 1, maximum: 315360000, description: "Without it, the token is valid for 90 days."}
        login: {type: boolean, description: "Whether it ends with the password, and otherwise after 30 days without use. It then takes no time."}
    NewUser:
      type: object
      additionalProperties: false
      required: [name, password, role]
      properties:
        name: {type: string, pattern: "^[A-Za-z0-9][A-Za-z0-9._@-]{0,63}$"}
        password: {type: string}
        role: {$ref: "#/components/schemas/UserRole"}
        groups: {type: array, items: {type: string}, description: The absolute ids of a deployer's groups. Other roles take none.}
    NewUserRole:
      type: object
      additionalProperties: false
      required: [role]
      properties:
        role: {$ref: "#/components/schemas/UserRole"}
        groups: {type: array, items: {type: string}, description: The absolute ids of a deployer's groups. Other roles take none.}
    NewPassword:
      type: object
      additionalProperties: false
      required: [password]
      properties:
        password: {type: string}
        old_password: {type: string, description: Users who change their own password must give the old one.}
    NewUserToken:
      type: object
      required: [token]
      properties:
        token: {type: string, description: "Send it as `Authorization: Bearer TOKEN`."}
        expires_ms: {type: integer, description: "When the token expires, in milliseconds since 1970."}
