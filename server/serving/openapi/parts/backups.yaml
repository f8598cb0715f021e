# Backups of the masters' data, as a download and in an off-site repository.
x-ports: [5050]
tags: [{name: Backups, description: "Backups of the masters' data, as a download and in an off-site repository."}]
paths:
  /ekiden/v1/backup:
    get:
      operationId: downloadBackup
      x-role: operator
      summary: Downloads a backup of the cluster's state.
      description: The file holds the apps' definitions with their variables, so keep it private. `ekiden restore` reads it.
      responses:
        "200": {description: The backup., content: {application/octet-stream: {schema: {type: string, format: binary}}}}
  /ekiden/v1/offsite:
    get:
      operationId: getOffsite
      x-role: operator
      summary: Shows how the masters' off-site backups fare.
      description: The answer is 404 if the cluster has no off-site repository.
      responses:
        "200":
          description: The state of the backups.
          content: {application/json: {schema: {$ref: "#/components/schemas/Offsite"}}}
    put:
      operationId: setOffsite
      x-role: operator
      summary: Names the off-site repository, and makes a backup there.
      description: The settings are stored only if that backup succeeds.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/OffsiteSettings"}
            example:
              location: "s3:https://s3.example.com/backups"
              environment: {AWS_ACCESS_KEY_ID: KEY, AWS_SECRET_ACCESS_KEY: SECRET}
      responses:
        "200":
          description: The first backup has been made.
          content: {application/json: {schema: {$ref: "#/components/schemas/OffsiteAccepted"}}}
    delete:
      operationId: deleteOffsite
      x-role: operator
      summary: Forgets the off-site repository, and deletes nothing there.
      responses:
        "204": {description: No more backups go to the repository.}
  /ekiden/v1/offsite/backups:
    post:
      operationId: backUpOffsite
      x-role: operator
      summary: Backs the masters up now.
      responses:
        "200":
          description: The backup has been made.
          content: {application/json: {schema: {$ref: "#/components/schemas/Offsite"}}}
  /ekiden/v1/offsite/confirm:
    post:
      operationId: confirmRestore
      x-role: operator
      summary: Confirms that the old cluster is gone, and so ends the rehearsal of a restored one.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/OffsiteConfirmation"}, example: {}}}
      responses:
        "200":
          description: The cluster writes to the repository from now on.
          content: {application/json: {schema: {$ref: "#/components/schemas/Offsite"}}}
  /ekiden/v1/recovery-key:
    post:
      operationId: fetchRecoveryKey
      x-role: operator
      summary: Returns the key that opens the masters' backups, and says which agents keep one.
      responses:
        "200":
          description: The key, which no longer needs attention.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Recovery"}
              example:
                {recovery_key: 0f3a9-77c21-5be04-d8816-2a4cf-93e5b-60d17-c4e88,
                 backups: {backup_ms: 1799066400123, hosts: [10.0.0.22, 10.0.0.23], problem: null}}
components:
  schemas:
    Offsite:
      type: object
      required: [repository, every_seconds, backup_ms, problem, rehearses_since_ms]
      properties:
        repository: {type: string, description: "The repository of the masters' backups, without a password."}
        every_seconds: {type: integer, description: The time between two backups.}
        backup_ms: {type: integer, description: "When the newest backup was made, in milliseconds since 1970."}
        problem: {type: [string, "null"], description: Why the attempts since then have failed.}
        rehearses_since_ms: {type: [integer, "null"], description: "When the cluster was restored, until that is confirmed."}
    OffsiteSettings:
      type: object
      additionalProperties: false
      required: [location]
      properties:
        location: {type: string, description: "Where backups and snapshots go, in restic's notation."}
        environment:
          description: The credentials, as restic's variables. If they are left out and the location stays, so do they.
          type: object
          additionalProperties: {type: string}
        every_seconds:
          {type: integer, minimum: 10, maximum: 86400, description: "The time between two backups. If it is left out, it stays."}
        new_key: {type: boolean, default: false, description: Replaces the recovery key.}
    OffsiteAccepted:
      type: object
      required: [status, recovery_key]
      properties:
        status: {$ref: "#/components/schemas/Offsite"}
        recovery_key: {type: [string, "null"], description: "The key, if the cluster had no repository or the key is new."}
    Recovery:
      type: object
      required: [recovery_key, backups]
      properties:
        recovery_key: {type: string, description: "Opens the backups on agents, and those off site."}
        backups:
          type: object
          required: [backup_ms, hosts, problem]
          properties:
            backup_ms: {type: [integer, "null"], description: "When the newest backup on agents was made, in milliseconds since 1970."}
            hosts: {type: array, items: {type: string}, description: The machines that have it.}
            problem: {type: [string, "null"], description: Why fewer machines than wanted have taken the latest attempt.}
    OffsiteConfirmation:
      type: object
      additionalProperties: false
      properties:
        force: {type: boolean, default: false, description: "Confirms even if the repository says otherwise, or cannot be read."}
