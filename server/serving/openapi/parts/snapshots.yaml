# Snapshots of volumes, the restores and moves that are made from them, and their schedules.
x-ports: [8080]
tags:
  - name: Snapshots
    description: >-
      Copies of volumes on other machines. A request that answers 202 has begun, and `copies` in the list of volumes shows
      how it goes on.
paths:
  /ekiden/v1/volumes/{volume}/snapshots:
    parameters: [{$ref: "#/components/parameters/volume"}]
    get:
      operationId: listSnapshots
      x-role: viewer
      summary: Lists the snapshots of a volume.
      responses:
        "200":
          description: The snapshots, newest first.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/SnapshotList"}
              example:
                {snapshots: [{id: 1799066400123, is_manual: true, user: dana, added_bytes: 52311, pause_ms: 14,
                 hosts: [agent-2], is_offsite: false}]}
    post:
      operationId: takeSnapshot
      x-role: deployer
      summary: Takes a snapshot of all volumes of the volume's instance.
      parameters:
        - name: new_repository
          in: query
          schema: {type: boolean, default: false}
          description: Begins new repositories, and then deletes the old ones on the agents.
      responses:
        "202": {description: The snapshot is being taken.}
  /ekiden/v1/volumes/{volume}/restore:
    parameters: [{$ref: "#/components/parameters/volume"}]
    post:
      operationId: restoreVolume
      x-role: deployer
      summary: Restores a snapshot, in place or for another app or named volume.
      requestBody:
        content: {application/json: {schema: {$ref: "#/components/schemas/VolumeRestore"}, example: {to: /shop/data-copy}}}
      responses:
        "202": {description: The restore has begun.}
  /ekiden/v1/volumes/{volume}/move:
    parameters: [{$ref: "#/components/parameters/volume"}]
    post:
      operationId: moveVolume
      x-role: deployer
      summary: Moves the instance of a volume to another agent, with its data.
      requestBody:
        content: {application/json: {schema: {$ref: "#/components/schemas/VolumeDestination"}, example: {host: agent-2}}}
      responses:
        "202": {description: The move has begun.}
  /ekiden/v1/volumes/{volume}/cancel:
    parameters: [{$ref: "#/components/parameters/volume"}]
    post:
      operationId: cancelVolumeTransfer
      x-role: deployer
      summary: Cancels a move or a restore.
      responses:
        "204": {description: The move or the restore has been cancelled.}
  /ekiden/v1/volumes/{volume}/verify:
    parameters: [{$ref: "#/components/parameters/volume"}]
    post:
      operationId: verifySnapshots
      x-role: deployer
      summary: Reads all data in the repositories of a volume, to find damage.
      responses:
        "202": {description: The check has begun.}
  /ekiden/v1/volumes/{volume}/key:
    parameters: [{$ref: "#/components/parameters/volume"}]
    post:
      operationId: revealSnapshotKey
      x-role: operator
      summary: Reveals the name and the password of the repository with a volume's snapshots.
      description: Nothing changes, but the audit log records the request.
      responses:
        "200":
          description: What `restic` needs to read the snapshots without Ekiden.
          content: {application/json: {schema: {$ref: "#/components/schemas/SnapshotKey"}}}
  /ekiden/v1/volumes/{volume}/protection:
    parameters: [{$ref: "#/components/parameters/volume"}]
    get:
      operationId: getVolumeProtection
      x-role: viewer
      summary: Shows how a named volume is protected, or the app that has this volume.
      responses:
        "200": {$ref: "#/components/responses/Protection"}
    put:
      operationId: setVolumeProtection
      x-role: deployer
      summary: Replaces the protection of a named volume, or of the app that has this volume.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Protection"}
            example: {every_seconds: 3600, copies: 1}
      responses:
        "200": {$ref: "#/components/responses/Protection"}
    delete:
      operationId: removeVolumeProtection
      x-role: deployer
      summary: Removes the protection of a named volume, or of the app that has this volume.
      responses:
        "200": {$ref: "#/components/responses/Protection"}
  /ekiden/v1/protection/{app}:
    parameters: [{$ref: "#/components/parameters/app"}]
    get:
      operationId: getAppProtection
      x-role: viewer
      summary: Shows how an app's data is protected.
      responses:
        "200": {$ref: "#/components/responses/Protection"}
    put:
      operationId: setAppProtection
      x-role: deployer
      summary: Replaces the protection of an app's data.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Protection"}
            example: {every_seconds: 3600, move_on_drain: true}
      responses:
        "200": {$ref: "#/components/responses/Protection"}
    delete:
      operationId: removeAppProtection
      x-role: deployer
      summary: Removes the protection of an app's data.
      responses:
        "200": {$ref: "#/components/responses/Protection"}
  /ekiden/v1/default-protection:
    get:
      operationId: getDefaultProtection
      x-role: viewer
      summary: Shows the protection that an app gets with its first volume.
      responses:
        "200": {$ref: "#/components/responses/Protection"}
    put:
      operationId: setDefaultProtection
      x-role: operator
      summary: Replaces the default protection.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Protection"}, example: {every_seconds: 86400}}}
      responses:
        "200": {$ref: "#/components/responses/Protection"}
    delete:
      operationId: removeDefaultProtection
      x-role: operator
      summary: Removes the default protection.
      responses:
        "200": {$ref: "#/components/responses/Protection"}
components:
  responses:
    Protection:
      description: The protection that holds now.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Protection"}
          example:
            {every_seconds: 3600, copies: 1, offsite: false, max_pause_seconds: 10, move_on_drain: false, restore_on_loss: false}
  schemas:
    Protection:
      description: How data is protected against the loss of a machine. A member that is left out gets its default.
      type: object
      additionalProperties: false
      properties:
        every_seconds:
          description: The time between two snapshots, or null for automatic ones whenever the volume has changed.
          type: [integer, "null"]
          minimum: 10
          maximum: 2678400
        copies:
          description: How many other agents get each snapshot. The number 0 needs `offsite`.
          type: integer
          minimum: 0
          maximum: 3
          default: 1
        manual_only:
          {type: boolean, default: false, description: The choice to go without automatic snapshots. It excludes `every_seconds`.}
        offsite:
          description: Whether each snapshot has to go off site, even if only its agent has a `--snapshot_repository`.
          type: boolean
          default: false
        onsite_only:
          description: The choice to keep snapshots out of the cluster's off-site repository. It excludes `offsite`.
          type: boolean
          default: false
        max_pause_seconds:
          description: A snapshot fails if the instance would have to be paused for longer.
          type: integer
          minimum: 1
          maximum: 600
          default: 10
        move_on_drain:
          {type: boolean, default: false, description: Whether an instance moves with its data when its agent is drained.}
        restore_on_loss:
          description: >-
            Whether the latest snapshot is restored elsewhere when a machine is lost. Instances then hold a lease, and are
            killed 20 seconds after their agent has last heard from the masters. This needs `every_seconds`.
          type: boolean
          default: false
        restore_after_seconds:
          description: How long a lost machine is waited for before such a restore.
          type: integer
          minimum: 10
          maximum: 2678400
        max_loss_seconds:
          description: If the latest snapshot was older than this when the machine was lost, a person decides instead.
          type: integer
          minimum: 10
          maximum: 2678400
    VolumeCopies:
      description: What exists of a volume on other machines, and what is under way. All volumes of an instance share this.
      type: object
      required:
        [protection, snapshots, latest, is_taking, is_overdue, is_lost, is_leased, holds_agent, transfer, problems, doubt,
         is_checking, checked_ms]
      properties:
        protection: {$ref: "#/components/schemas/Protection"}
        goes_offsite:
          {type: boolean, description: "Whether its snapshots go off site, by its protection or because the cluster has a repository."}
        obstacle: {type: string, description: Why its agent takes no automatic snapshots.}
        snapshots: {type: integer, description: How many snapshots there are.}
        latest:
          description: The snapshot that a restore takes by default.
          oneOf: [{$ref: "#/components/schemas/Snapshot"}, {type: "null"}]
        is_taking: {type: boolean, description: "Whether a snapshot is being taken, or waits for its turn."}
        is_overdue: {type: boolean, description: Whether two snapshots of the schedule have been missed in a row.}
        is_lost: {type: boolean, description: Whether the volume's agent does not answer.}
        is_leased:
          description: Whether the agent has confirmed the lease, so that a restore does not need `machine_is_off`.
          type: boolean
        holds_agent: {type: boolean, description: "Whether the instance keeps an agent from being drained, and is not moving."}
        transfer:
          description: The move, restore or import that is under way.
          oneOf: [{$ref: "#/components/schemas/VolumeTransfer"}, {type: "null"}]
        problems:
          description: The latest failure of each kind, until that kind succeeds.
          type: array
          items: {$ref: "#/components/schemas/VolumeProblem"}
        doubt:
          description: >-
            Why no instance may start on the volume. The masters were restored and its agent is still `unheard`, its folder
            is `missing`, its disk has gone back to an `outdated` state, or the volume was `superseded` by one that has not
            been found.
          type: [string, "null"]
          enum: [unheard, missing, outdated, superseded, null]
        is_checking: {type: boolean, description: Whether the repositories are being checked.}
        is_listing:
          description: Whether the repositories have yet to say which snapshots they have, after a restore of the masters.
          type: boolean
        checked_ms: {type: [integer, "null"], description: "When the last check began, in milliseconds since 1970."}
    SnapshotList:
      type: object
      required: [snapshots]
      properties:
        snapshots: {type: array, items: {$ref: "#/components/schemas/Snapshot"}}
    Snapshot:
      description: All volumes of an instance at one moment.
      type: object
      required: [id, is_manual, user, added_bytes, pause_ms, hosts, is_offsite]
      properties:
        id: {type: integer, description: "When the snapshot was asked for, in milliseconds since 1970."}
        is_manual: {type: boolean, description: Whether the snapshot was asked for by hand.}
        user: {type: [string, "null"], description: "Who asked for it, if the cluster has accounts."}
        added_bytes: {type: integer, description: The bytes that the repository did not have yet.}
        pause_ms: {type: integer, description: How long the instance was paused.}
        hosts: {type: array, items: {type: string}, description: The other agents that have the snapshot.}
        is_offsite: {type: boolean, description: Whether the off-site repository has the snapshot.}
    VolumeTransfer:
      type: object
      required: [snapshot, app, host, step, percent, since_ms]
      properties:
        snapshot: {type: [integer, "null"], description: "The snapshot that is restored, or null for a move or an import."}
        is_import: {type: boolean, description: Whether the data comes from a client.}
        app: {type: string, description: The app or the named volume that gets the data.}
        host: {type: [string, "null"], description: "The agent that gets the data, once that is known."}
        step:
          description: >-
            An agent is sought, the data is copied while the instance runs, the instance is stopped, and what has changed
            meanwhile is copied.
          type: string
          enum: [placing, copying, stopping, finishing]
        percent: {type: [integer, "null"], description: "How far the step is, where that can be told."}
        since_ms: {type: integer, description: "When the transfer began, in milliseconds since 1970."}
    VolumeProblem:
      type: object
      required: [of, at_ms, message]
      properties:
        of: {type: string, enum: [snapshot, thinning, move, restore, lease, check, listing], description: What has failed.}
        at_ms: {type: integer, description: "When, in milliseconds since 1970."}
        message: {type: string}
    VolumeRestore:
      type: object
      additionalProperties: false
      properties:
        snapshot: {type: integer, description: The id of a snapshot. The default is `copies.latest` of the volume.}
        app:
          description: Another app that gets the data. If that app does not exist, it is created as a copy without instances.
          type: string
        to:
          description: >-
            In place of `app`, the path of a named volume that gets the data. The volume is created if it does not exist.
          type: string
        together:
          description: Whether the volumes that are mounted together with this one go back to the same snapshot.
          type: boolean
          default: false
        host: {type: string, description: The host name of the agent that gets the data.}
        machine_is_off: {type: boolean, default: false, description: Confirms that a lost machine no longer runs the instance.}
    SnapshotKey:
      type: object
      required: [repository, password]
      properties:
        repository: {type: string, description: The name of the repository.}
        password: {type: string}
