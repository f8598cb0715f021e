# Groups that change as one, with their jobs, secrets and files.
x-ports: [8080]
tags:
  - name: Projects
    description: A project is a group that changes as one, with its jobs, its secrets and the files that describe it.
paths:
  /ekiden/v1/projects/{group}:
    parameters:
      - name: group
        in: path
        required: true
        schema: {type: string}
        example: shop
        description: The id of the project's group. Its slashes may be escaped or not.
    get:
      operationId: getProject
      x-role: deployer
      summary: Shows a project's files, and names its jobs, volumes and secrets.
      parameters:
        - name: version
          in: query
          schema: {type: string}
          description: Shows the files as they were after the change with this version.
      responses:
        "200":
          description: What the project has beside its apps.
          content: {application/json: {schema: {$ref: "#/components/schemas/Project"}}}
    put:
      operationId: deployProject
      x-role: deployer
      summary: Deploys a group with its jobs, secrets and files as one change.
      description: This is the request that `ekiden deploy` makes of a compose file.
      parameters:
        - {$ref: "#/components/parameters/force"}
        - {$ref: "#/components/parameters/projectDryRun"}
        - {$ref: "#/components/parameters/revision"}
        - {$ref: "#/components/parameters/data"}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/ProjectRequest"}
            example: {group: {apps: [{id: web, container: {docker: {image: nginx}}}]}, jobs: []}
      responses:
        "200": {$ref: "#/components/responses/ProjectChange"}
    patch:
      operationId: editProject
      x-role: deployer
      summary: Edits some fields of several apps and jobs of a group as one change.
      parameters:
        - {$ref: "#/components/parameters/force"}
        - {$ref: "#/components/parameters/projectDryRun"}
        - {$ref: "#/components/parameters/revision"}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/ProjectEdits"}
            example: {members: {web: {mem: 256, env: {LOG_LEVEL: debug}}}}
      responses:
        "200": {$ref: "#/components/responses/ProjectChange"}
    post:
      operationId: actOnProject
      x-role: deployer
      summary: Stops, starts or restarts an app, or all apps of a group in the order of their dependencies.
      description: A start gives each suspended app the number of instances that it had.
      parameters:
        - name: action
          in: query
          required: true
          schema: {type: string, enum: [stop, start, restart]}
          example: restart
          description: What to do.
        - {$ref: "#/components/parameters/force"}
        - {$ref: "#/components/parameters/projectDryRun"}
        - {$ref: "#/components/parameters/revision"}
      responses:
        "200": {$ref: "#/components/responses/ProjectChange"}
    delete:
      operationId: removeProject
      x-role: deployer
      summary: Removes the apps and jobs of a group as one change.
      description: The secrets that the project has set are removed too, unless the group still has a volume.
      parameters:
        - {$ref: "#/components/parameters/force"}
        - {$ref: "#/components/parameters/projectDryRun"}
        - {$ref: "#/components/parameters/revision"}
        - name: volumes
          in: query
          schema: {type: boolean, default: false}
          description: Also ends the project's named volumes, which are then kept for some days.
      responses:
        "200": {$ref: "#/components/responses/ProjectChange"}
  /ekiden/v1/deployed/{group}:
    get:
      operationId: getDeployed
      x-role: deployer
      summary: Shows what the translation of a compose file needs to know of a group.
      description: "`ekiden deploy` reads this before it makes definitions of a compose file. The group need not exist."
      parameters:
        - name: group
          in: path
          required: true
          schema: {type: string}
          example: shop
          description: The id of the project's group. Its slashes may be escaped or not.
      responses:
        "200":
          description: What the cluster has of the group, as far as the caller may see it.
          content: {application/json: {schema: {$ref: "#/components/schemas/DeployedGroup"}}}
  /ekiden/v1/plan/{kind}/{id}:
    post:
      operationId: planDeploy
      x-role: deployer
      summary: Shows what a deploy of an app, a pod, a job, a group or a project would change, and changes nothing.
      description: >-
        This is the dry run of `ekiden deploy`. The body is the whole definition of the app, the pod or the job, or the
        request for the project. For a group it has `group` and perhaps `jobs`. A deploy that would be refused gets the
        same error here.
      parameters:
        - name: kind
          in: path
          required: true
          schema: {type: string, enum: [app, pod, job, group, project]}
          example: app
          description: A `group` is deployed through `/v2/groups` after its jobs, and a `project` with one request.
        - name: id
          in: path
          required: true
          schema: {type: string}
          example: shop/web
          description: The id of what is deployed. Its slashes may be escaped or not.
        - name: values
          in: query
          schema: {type: boolean, default: false}
          description: Shows the values of the variables and files that differ.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              anyOf:
                - {$ref: "#/components/schemas/AppDefinition"}
                - {$ref: "#/components/schemas/Pod"}
                - {$ref: "#/components/schemas/JobDefinition"}
                - {$ref: "#/components/schemas/ProjectRequest"}
            example: {container: {docker: {image: nginx}}, mem: 64}
      responses:
        "200":
          description: The differences and the warnings.
          content: {application/json: {schema: {$ref: "#/components/schemas/ProjectPlan"}}}
components:
  parameters:
    data:
      name: data
      in: query
      schema: {type: string, enum: [refuse, keep, empty]}
      description: >-
        What happens where a program would start empty beside its data, as after a rename. With `refuse`, the answer is 409,
        with `keep` the data gets the new name, and with `empty` it stays behind. The default of a project is `refuse`. Without
        the parameter, `/v2` starts the program empty.
    projectDryRun:
      name: dryRun
      in: query
      schema: {type: boolean, default: false}
      description: Only answers with the plan, and changes nothing.
    revision:
      name: revision
      in: query
      schema: {type: string, pattern: "^[0-9a-f]{16}$"}
      description: The revision from a dry run. The request is refused with 409 if the group has changed since.
  responses:
    ProjectChange:
      description: The deployment has begun. A dry run answers with its plan instead.
      content:
        application/json:
          schema: {oneOf: [{$ref: "#/components/schemas/Deploying"}, {$ref: "#/components/schemas/ProjectPlan"}]}
  schemas:
    Project:
      type: object
      required: [jobs, volumes, secrets, source]
      properties:
        jobs: {type: array, items: {type: string}}
        volumes:
          {type: array, items: {type: string}, description: Includes the volumes of other groups that the project's apps mount.}
        secrets:
          {type: array, items: {type: string}, description: Includes the secrets of enclosing groups that the project's apps use.}
        source: {oneOf: [{$ref: "#/components/schemas/ProjectSource"}, {type: "null"}]}
    DeployedGroup:
      type: object
      required: [apps, jobs, otherApps, otherJobs, volumes, hostVolumes, teams, ties, addedDomains, hasTraefik, reachesContainers]
      properties:
        apps:
          description: The apps directly in the group that come from a compose file, by the last parts of their ids.
          type: object
          additionalProperties: {$ref: "#/components/schemas/AppDefinition"}
        jobs:
          description: The same for jobs.
          type: object
          additionalProperties: {$ref: "#/components/schemas/JobDefinition"}
        otherApps: {type: array, items: {type: string}, description: The ids of the other apps directly in the group.}
        otherJobs: {type: array, items: {type: string}, description: The same for jobs.}
        volumes: {type: array, items: {type: string}, description: "The named volumes of the group, and those in use elsewhere."}
        hostVolumes: {type: array, items: {type: string}, description: The volumes that stand for paths of machines.}
        teams:
          description: The lists of groups that deployers have.
          type: array
          items: {type: array, items: {type: string}}
        ties:
          description: The data that may keep the apps on their machines. Every writable folder counts as written, with an empty `host`.
          type: array
          items: {$ref: "#/components/schemas/Tie"}
        addedDomains:
          description: The domains that have been added to `apps`, each with the key of its app there.
          type: object
          additionalProperties: {type: string}
        hasTraefik: {type: boolean, description: Whether some app of the cluster is Traefik.}
        reachesContainers: {type: boolean, description: Whether every balancer reaches the containers on the cluster's network.}
    ProjectSource:
      description: The files from which a project was deployed, with their variables not filled in. They may have 200 KiB in all.
      type: object
      required: [files, given]
      additionalProperties: false
      properties:
        files: {type: object, additionalProperties: {type: string}, description: "The text of each file, by its relative path."}
        given:
          description: The files that were given to `ekiden deploy`, in their order. They refer to the other files.
          type: array
          items: {type: string}
          minItems: 1
        profiles: {type: array, items: {type: string}, description: The compose profiles that were given.}
    ProjectRequest:
      type: object
      required: [group]
      additionalProperties: false
      properties:
        group: {$ref: "#/components/schemas/GroupDefinition"}
        jobs:
          description: >-
            All jobs of the project. Jobs that it had and that are missing here are removed. Without the list, all jobs
            stay.
          type: array
          items: {$ref: "#/components/schemas/JobDefinition"}
        run:
          description: >-
            The jobs to run after the apps, one at a time, unless they have succeeded since they last changed. A migration
            with `service.dockerDefaults` runs each time.
          type: array
          items: {type: string}
        secrets:
          description: The values in Base64, by the paths of their secrets. The paths must lie within the group.
          type: object
          additionalProperties: {type: string}
        snapshots:
          description: Whether these volumes of the group get snapshots without a request. The others keep their protection.
          type: object
          additionalProperties: {type: string, enum: [auto, never]}
        source: {$ref: "#/components/schemas/ProjectSource"}
        partial: {type: boolean, description: Whether the apps and jobs that are missing here stay as they are.}
    ProjectEdits:
      type: object
      required: [members]
      additionalProperties: false
      properties:
        members:
          description: The edits by the ids of apps and jobs, which may be relative to the group.
          type: object
          additionalProperties: {$ref: "#/components/schemas/MemberEdit"}
    MemberEdit:
      description: The fields of an app or a job that get other values.
      type: object
      additionalProperties: false
      properties:
        image: {type: string}
        instances: {type: integer, minimum: 0}
        cpus: {type: number, minimum: 0}
        mem: {type: number, minimum: 0, description: In MiB.}
        env:
          description: Null removes a variable. Variables that are not named stay.
          type: object
          additionalProperties: {type: [string, "null"]}
    LeftBehind:
      type: object
      required: [app, path, from, transfer]
      properties:
        app: {type: string, description: "The app or the job, under its new id."}
        path: {type: string, description: The path in its container.}
        from: {type: string, description: "The named volume with the data, or the app whose instances have it."}
        transfer:
          description: Whether the data comes along by itself or with `data=keep`. Any other value says why it cannot.
          type: string
          enum: [automatic, on_request, own_copies, read_only, host_path, other_path, ambiguous, still_mounted, occupied, busy]
    ProjectPlan:
      type: object
      required: [isEmpty, apps, jobs, secrets, runs, volumes, lockedBy, leftBehind, revision, warnings, unknownDependencies, unlistedJobs]
      properties:
        isEmpty: {type: boolean, description: Whether the request would do nothing at all.}
        apps: {type: array, items: {$ref: "#/components/schemas/AppPreview"}}
        jobs:
          description: Outside a project, each job comes after those in its `after`, so they can be stored in this order.
          type: array
          items: {$ref: "#/components/schemas/ItemPreview"}
        secrets: {type: array, items: {$ref: "#/components/schemas/ItemPreview"}}
        runs: {type: array, items: {type: string}, description: The jobs that would run after the apps.}
        volumes:
          description: The volumes that would be ended. The volumes of an app's instances go by the app's id.
          type: array
          items: {type: string}
        lockedBy:
          description: The running deployments that stand in the way, unless the request has `force=true`.
          type: array
          items: {type: string}
        leftBehind:
          description: Where programs would start empty beside their data. The parameter `data` has to settle each.
          type: array
          items: {$ref: "#/components/schemas/LeftBehind"}
        revision: {type: string, description: "The present revision of a project, for the parameter `revision`. Otherwise empty."}
        warnings: {type: array, items: {type: string}, description: Sentences about the jobs that change.}
        unknownDependencies:
          description: The dependencies at which the caller has no app or job, each with the id of a member that has it.
          type: object
          additionalProperties: {type: string}
        unlistedJobs: {type: array, items: {type: string}, description: The jobs of the group that stay although the deploy does not name them.}
