# Marathon's groups and their versions. The root group has paths of its own, because a path's parameter cannot be empty.
x-ports: [8080]
tags: [{name: Groups, description: "A group holds apps, pods and other groups, and changes them in one deployment."}]
paths:
  /v2/groups:
    get:
      operationId: getRootGroup
      x-role: viewer
      summary: Shows the root group, which holds everything.
      parameters: [{$ref: "#/components/parameters/groupEmbed"}]
      responses:
        "200": {$ref: "#/components/responses/GroupState"}
    post:
      operationId: createGroup
      x-role: deployer
      summary: Creates a group with its contents.
      parameters:
        - {$ref: "#/components/parameters/force"}
        - {$ref: "#/components/parameters/onlySteps"}
        - {$ref: "#/components/parameters/data"}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/GroupDefinition"}
            example: {id: reports, groups: [{id: night, apps: [{id: sleeper, cmd: sleep 1000, cpus: 0.1}]}]}
      responses:
        "201": {$ref: "#/components/responses/Deploying"}
        "200": {$ref: "#/components/responses/GroupSteps"}
    put:
      operationId: putRootGroup
      x-role: deployer
      summary: Changes, scales or restores the root group.
      parameters:
        - {$ref: "#/components/parameters/force"}
        - {$ref: "#/components/parameters/onlySteps"}
        - {$ref: "#/components/parameters/data"}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/GroupDefinition"}
            example: {scaleBy: 2}
      responses:
        "200": {$ref: "#/components/responses/GroupChange"}
    patch:
      operationId: patchRootGroup
      x-role: deployer
      summary: Is always refused, because only top-level groups have `enforceRole`.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/GroupSettings"}
            example: {enforceRole: false}
      responses:
        "422": {$ref: "#/components/responses/Error"}
    delete:
      operationId: deleteRootGroup
      x-role: deployer
      summary: Deletes all apps, pods and groups.
      parameters: [{$ref: "#/components/parameters/force"}, {$ref: "#/components/parameters/onlySteps"}]
      responses:
        "200": {$ref: "#/components/responses/GroupChange"}
  /v2/groups/apps:
    x-also-an-id: true
    get:
      operationId: listRootGroupApps
      x-role: viewer
      summary: Lists the apps that are directly in the root group.
      parameters: [{$ref: "#/components/parameters/appEmbed"}]
      responses:
        "200": {$ref: "#/components/responses/GroupApps"}
  /v2/groups/versions:
    x-also-an-id: true
    get:
      operationId: listRootGroupVersions
      x-role: viewer
      summary: Lists the versions of the root group.
      responses:
        "200": {$ref: "#/components/responses/Versions"}
  /v2/groups/versions/{version}:
    parameters: [{$ref: "#/components/parameters/pastVersion"}]
    x-also-an-id: true
    get:
      operationId: getRootGroupVersion
      x-role: viewer
      summary: Shows the root group as it was.
      parameters: [{$ref: "#/components/parameters/groupEmbed"}]
      responses:
        "200": {$ref: "#/components/responses/GroupState"}
    put:
      operationId: restoreRootGroup
      x-role: deployer
      summary: Restores a version of the root group.
      parameters: [{$ref: "#/components/parameters/force"}, {$ref: "#/components/parameters/onlySteps"}]
      responses:
        "200": {$ref: "#/components/responses/GroupChange"}
  /v2/groups/{group}:
    parameters: [{$ref: "#/components/parameters/groupId"}]
    get:
      operationId: getGroup
      x-role: viewer
      summary: Shows a group with its contents.
      parameters: [{$ref: "#/components/parameters/groupEmbed"}]
      responses:
        "200": {$ref: "#/components/responses/GroupState"}
    post:
      operationId: createSubgroup
      x-role: deployer
      summary: Creates a group with its contents, at or below the path.
      parameters:
        - {$ref: "#/components/parameters/force"}
        - {$ref: "#/components/parameters/onlySteps"}
        - {$ref: "#/components/parameters/data"}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/GroupDefinition"}
            example: {id: reports, apps: [{id: sleeper, cmd: sleep 1000, cpus: 0.1}]}
      responses:
        "201": {$ref: "#/components/responses/Deploying"}
        "200": {$ref: "#/components/responses/GroupSteps"}
    put:
      operationId: putGroup
      x-role: deployer
      summary: Creates, changes, scales or restores a group.
      parameters:
        - {$ref: "#/components/parameters/force"}
        - {$ref: "#/components/parameters/onlySteps"}
        - {$ref: "#/components/parameters/data"}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/GroupDefinition"}
            example: {scaleBy: 2}
      responses:
        "200": {$ref: "#/components/responses/GroupChange"}
    patch:
      operationId: patchGroup
      x-role: deployer
      summary: Sets `enforceRole` of a top-level group.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/GroupSettings"}
            example: {enforceRole: false}
      responses:
        "200": {description: The setting is stored.}
    delete:
      operationId: deleteGroup
      x-role: deployer
      summary: Deletes a group and everything in it.
      parameters: [{$ref: "#/components/parameters/force"}, {$ref: "#/components/parameters/onlySteps"}]
      responses:
        "200": {$ref: "#/components/responses/GroupChange"}
  /v2/groups/{group}/apps:
    parameters: [{$ref: "#/components/parameters/groupId"}]
    x-also-an-id: true
    get:
      operationId: listGroupApps
      x-role: viewer
      summary: Lists the apps that are directly in a group.
      parameters: [{$ref: "#/components/parameters/appEmbed"}]
      responses:
        "200": {$ref: "#/components/responses/GroupApps"}
  /v2/groups/{group}/versions:
    parameters: [{$ref: "#/components/parameters/groupId"}]
    x-also-an-id: true
    get:
      operationId: listGroupVersions
      x-role: viewer
      summary: Lists the versions of a group.
      responses:
        "200": {$ref: "#/components/responses/Versions"}
  /v2/groups/{group}/versions/{version}:
    parameters: [{$ref: "#/components/parameters/groupId"}, {$ref: "#/components/parameters/pastVersion"}]
    x-also-an-id: true
    get:
      operationId: getGroupVersion
      x-role: viewer
      summary: Shows a group as it was.
      parameters: [{$ref: "#/components/parameters/groupEmbed"}]
      responses:
        "200": {$ref: "#/components/responses/GroupState"}
    put:
      operationId: restoreGroup
      x-role: deployer
      summary: Restores a version of a group.
      parameters: [{$ref: "#/components/parameters/force"}, {$ref: "#/components/parameters/onlySteps"}]
      responses:
        "200": {$ref: "#/components/responses/GroupChange"}
components:
  parameters:
    groupId:
      {name: group, in: path, required: true, schema: {type: string}, example: shop,
       description: The group's id. Its slashes may be escaped or not.}
    onlySteps:
      {name: dryRun, in: query, schema: {type: boolean, default: false},
       description: "Changes nothing, and answers with the steps that the deployment would have."}
    groupEmbed:
      name: embed
      in: query
      description: What the answer has. Without the parameter, the answer has the groups, the apps and the pods, but no tasks.
      schema: {type: array, items: {$ref: "#/components/schemas/GroupEmbed"}}
  responses:
    GroupState:
      description: The group.
      content: {application/json: {schema: {$ref: "#/components/schemas/GroupState"}}}
    GroupApps:
      description: The apps.
      content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/AppState"}}}}
    Versions:
      description: The versions, which are the times of the changes.
      content: {application/json: {schema: {type: array, items: {type: string}}, example: ["2027-01-04T08:15:04.417Z"]}}
    GroupSteps:
      description: The request had `dryRun`, and nothing has changed.
      content: {application/json: {schema: {$ref: "#/components/schemas/PlannedSteps"}}}
    GroupChange:
      description: The deployment has begun. With `dryRun`, the answer has the steps, and nothing has changed.
      content:
        application/json:
          schema: {oneOf: [{$ref: "#/components/schemas/Deploying"}, {$ref: "#/components/schemas/PlannedSteps"}]}
  schemas:
    GroupEmbed:
      type: string
      enum:
        [group.groups, group.apps, group.pods, group.apps.tasks, group.apps.counts, group.apps.deployments, group.apps.readiness,
         group.apps.lastTaskFailure, group.apps.failures, group.apps.taskStats]
    GroupDefinition:
      description: A group, or a change of a group. A list that is given replaces the old list.
      type: object
      properties:
        id:
          {type: string, description: The id is relative to the enclosing group or the request's path. Nested groups need one.}
        apps: {type: array, items: {$ref: "#/components/schemas/AppDefinition"}}
        pods: {type: array, items: {$ref: "#/components/schemas/Pod"}, description: An empty list changes nothing.}
        groups: {type: array, items: {$ref: "#/components/schemas/GroupDefinition"}}
        dependencies: {type: array, items: {type: string}, description: The apps and groups that are deployed first.}
        enforceRole:
          {type: boolean, description: Whether what is new in this top-level group runs in the role of the group's name.}
        scaleBy: {type: number, minimum: 0, description: A PUT with no other member but `id` multiplies all instances by this.}
        version:
          {type: string, description: "On its own, the version to restore. Beside a list, the version must be the current one."}
    GroupSettings:
      type: object
      properties:
        enforceRole: {type: boolean, description: Whether what is new in the group runs in the role of the group's name.}
    GroupState:
      type: object
      required: [id, dependencies, version]
      properties:
        id: {type: string}
        dependencies: {type: array, items: {type: string}}
        version: {type: string, description: The time of the last change.}
        enforceRole: {type: boolean, description: The member is left out if it is false.}
        apps: {type: array, items: {$ref: "#/components/schemas/AppState"}}
        pods: {type: array, items: {$ref: "#/components/schemas/PodStatus"}}
        groups: {type: array, items: {$ref: "#/components/schemas/GroupState"}}
    PlannedSteps:
      type: object
      required: [steps]
      properties:
        steps: {type: array, items: {$ref: "#/components/schemas/DeploymentStep"}}
