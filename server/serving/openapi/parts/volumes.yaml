# Named volumes and the persistent volumes of instances. Their snapshots are in snapshots.yaml.
x-ports: [8080]
tags: [{name: Volumes, description: The folders on agents in which apps keep their data.}]
paths:
  /ekiden/v1/volumes:
    get:
      operationId: listVolumes
      x-role: viewer
      summary: Lists named volumes, the persistent volumes of apps, and the volumes that are kept.
      parameters:
        - name: app
          in: query
          schema: {type: string}
          description: Lists only the volumes of this app, or of the apps in this group.
      responses:
        "200":
          description: The volumes, in the order of their apps.
          content: {application/json: {schema: {$ref: "#/components/schemas/VolumeList"}}}
  /ekiden/v1/volumes/{volume}:
    parameters: [{$ref: "#/components/parameters/volume"}]
    put:
      operationId: putVolume
      x-role: deployer
      summary: Creates the named volume with this path, or lets it grow.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/VolumeRequest"}, example: {size: 1024}}}
      responses:
        "202": {description: An agent is being asked for the room. The list of volumes shows the outcome.}
    delete:
      operationId: deleteVolume
      x-role: deployer
      summary: Ends a named volume, or deletes a kept volume.
      description: >-
        A named volume that is ended is kept for some days. Only an operator may delete a volume that is kept already. It
        goes at once, together with the other volumes of its instance.
      responses:
        "204": {description: "The volume has been ended, or is being deleted."}
  /ekiden/v1/volumes/{volume}/import:
    parameters: [{$ref: "#/components/parameters/volume"}]
    post:
      operationId: importVolume
      x-role: deployer
      summary: Replaces the files of a volume with those of a tar archive.
      description: The data that the volume had before is kept.
      requestBody:
        required: true
        content: {application/octet-stream: {schema: {type: string, format: binary}, example: "@files.tar"}}
      responses:
        "204": {description: The files are the volume's data now.}
  /ekiden/v1/volumes/{volume}/export:
    parameters: [{$ref: "#/components/parameters/volume"}]
    post:
      operationId: exportVolume
      x-role: deployer
      summary: Returns the files of a volume as they are at one moment.
      responses:
        "200":
          description: A tar archive of the files.
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
            application/x-tar: {schema: {type: string, format: binary}}
  /ekiden/v1/volumes/{volume}/wipe:
    parameters: [{$ref: "#/components/parameters/volume"}]
    post:
      operationId: wipeVolume
      x-role: deployer
      summary: Ends the instance that has this volume for good.
      description: The volumes of the instance are kept for some days, and the app starts another instance with empty volumes.
      responses:
        "204": {description: The instance has been given up.}
  /ekiden/v1/volumes/{volume}/give:
    parameters: [{$ref: "#/components/parameters/volume"}]
    post:
      operationId: giveVolume
      x-role: deployer
      summary: Gives a kept volume to an app, or gives it a path.
      description: An app also gets the other volumes of the same instance.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/VolumeGift"}, example: {app: /shop/db}}}
      responses:
        "204": {description: The volume has its new owner.}
  /ekiden/v1/volumes/{volume}/accept:
    parameters: [{$ref: "#/components/parameters/volume"}]
    post:
      operationId: acceptVolume
      x-role: deployer
      summary: Lets the instance of an outdated or superseded volume go on with that older data.
      description: >-
        The request is refused unless the volume may lack the newest data. `copies.doubt` in the list of volumes shows that.
      responses:
        "204": {description: The instance may start again.}
  /ekiden/v1/release/{app}:
    parameters: [{$ref: "#/components/parameters/app"}]
    post:
      operationId: releaseMachine
      x-role: operator
      summary: Lets a service leave the machine to which its host paths tie it.
      description: With the id of a group, each service of the group is released. No file is copied.
      requestBody:
        content: {application/json: {schema: {$ref: "#/components/schemas/VolumeDestination"}, example: {host: agent-2}}}
      responses:
        "204": {description: The service is no longer tied to its machine.}
components:
  parameters:
    volume:
      name: volume
      in: path
      required: true
      schema: {type: string}
      example: /shop/data
      description: The id of a volume, or the path of a named volume with its slashes written as `%2F`.
  schemas:
    VolumeList:
      type: object
      required: [volumes]
      properties:
        volumes: {type: array, items: {$ref: "#/components/schemas/Volume"}}
        teams:
          description: The lists of groups that deployers have, as far as the caller sees those groups.
          type: array
          items: {type: array, items: {type: string}}
    Volume:
      type: object
      required: [id, name, persistence_id, app, instance, agent, host, size, used, state, copies]
      properties:
        id:
          description: >-
            Names the volume in requests. A move or a restore makes a volume with a new id. The id is empty while the volume
            has no agent.
          type: string
        name: {type: string, description: "The volume's `containerPath`, or the last part of its path."}
        path:
          {type: string, description: "The group and the name of a named volume. In requests, the path names its present data."}
        host_path:
          description: The volume's folder, if that is a path of its machine. Then `size` and `used` say nothing about its files.
          type: string
        mounted_by:
          {type: array, items: {type: string}, description: "The apps, pods and jobs that mount the volume."}
        persistence_id: {type: string, description: The volume's id in Mesos.}
        app:
          description: >-
            The app that has the volume, or had it last. For a named volume, this is an app that mounts it, or else its
            group.
          type: string
        instance: {type: string, description: "The volumes of one instance are wiped, given and deleted together."}
        agent: {type: string, description: The id of the volume's agent.}
        host: {type: string, description: The host name of that agent.}
        size: {type: number, description: "What is reserved, in MiB."}
        wanted_size: {type: number, description: The size in MiB to which a named volume grows once its agent has room.}
        used: {type: [number, "null"], description: "What the files take, in MiB, or null while the agent does not report that."}
        state:
          description: >-
            A `waiting` volume has an instance that should run and does not, or an agent that does not answer. A `suspended`
            volume belongs to an app that was scaled down, or is a named volume that no task mounts. A `kept` volume belongs
            to no instance any more.
          type: string
          enum: [in_use, waiting, suspended, kept, deleting]
        reason:
          {type: string, enum: [destroyed, omitted, wiped, replaced, found, moved, lost, restored], description: Why the volume is kept.}
        since_ms: {type: integer, description: "Since when the volume is kept, in milliseconds since 1970."}
        until_ms:
          description: >-
            When a kept volume is deleted, in milliseconds since 1970. The start of the year 9999 means that only a person
            deletes it.
          type: integer
        copies: {$ref: "#/components/schemas/VolumeCopies"}
    VolumeRequest:
      type: object
      required: [size]
      additionalProperties: false
      properties:
        size: {type: integer, minimum: 1, maximum: 4294967295, description: In MiB.}
        host:
          description: >-
            The host name of the volume's agent. The default is an agent with other volumes of the group, or else the agent
            with the most free disk.
          type: string
    VolumeGift:
      type: object
      required: [app]
      additionalProperties: false
      properties:
        app: {type: string, description: "The app that gets the volume, or the path that the volume gets."}
        replace: {type: string, description: "The id of a volume of that app, which makes way and is kept."}
    VolumeDestination:
      type: object
      additionalProperties: false
      properties:
        host:
          description: >-
            The host name of the agent to go to. Without one, Marathon chooses; a service is then released only from a
            machine that is lost or drained.
          type: string
