# The jobs as the API of Metronome 0.6 has them.
x-ports: [8080]
tags: [{name: Metronome, description: "Metronome's API shows and changes the same jobs, for its existing clients."}]
paths:
  /v1/jobs:
    get:
      operationId: listMetronomeJobs
      x-role: viewer
      summary: Lists the jobs.
      parameters: [{$ref: "#/components/parameters/metronomeEmbed"}]
      responses:
        "200":
          description: The jobs.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/MetronomeJob"}}}}
    post:
      operationId: createMetronomeJob
      x-role: deployer
      summary: Creates a job.
      parameters: [{$ref: "#/components/parameters/metronomeEmbed"}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/MetronomeJob"}
            example: {id: shop.backup, run: {cmd: ./backup, cpus: 0.1, mem: 32, disk: 0}}
      responses:
        "201": {$ref: "#/components/responses/MetronomeJob"}
  /v1/jobs/{jobName}:
    parameters: [{$ref: "#/components/parameters/jobName"}]
    get:
      operationId: getMetronomeJob
      x-role: viewer
      summary: Shows a job.
      parameters: [{$ref: "#/components/parameters/metronomeEmbed"}]
      responses:
        "200": {$ref: "#/components/responses/MetronomeJob"}
    put:
      operationId: putMetronomeJob
      x-role: deployer
      summary: Changes a job.
      description: The job keeps the settings that Metronome cannot express.
      parameters: [{$ref: "#/components/parameters/metronomeEmbed"}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/MetronomeJob"}
            example: {id: shop.export, run: {cmd: ./export, cpus: 0.1, mem: 64, disk: 0}}
      responses:
        "200": {$ref: "#/components/responses/MetronomeJob"}
    delete:
      operationId: deleteMetronomeJob
      x-role: deployer
      summary: Deletes a job.
      parameters:
        - {name: stopCurrentJobRuns, in: query, schema: {type: boolean, default: false},
           description: "Stops the active runs. Without this parameter, a job with active runs is not deleted."}
      responses:
        "200": {description: The job is deleted.}
  /v1/jobs/{jobName}/runs:
    parameters: [{$ref: "#/components/parameters/jobName"}]
    get:
      operationId: listMetronomeRuns
      x-role: viewer
      summary: Lists the active runs of a job.
      responses:
        "200":
          description: The runs.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/MetronomeRun"}}}}
    post:
      operationId: startMetronomeRun
      x-role: deployer
      summary: Runs a job now.
      responses:
        "201":
          description: The new run.
          content: {application/json: {schema: {$ref: "#/components/schemas/MetronomeRun"}}}
  /v1/jobs/{jobName}/runs/{run}:
    parameters: [{$ref: "#/components/parameters/jobName"}, {$ref: "#/components/parameters/run"}]
    get:
      operationId: getMetronomeRun
      x-role: viewer
      summary: Shows an active run.
      description: The status is 404 once the run has ended. The job then has the run in its `history`.
      responses:
        "200":
          description: The run.
          content: {application/json: {schema: {$ref: "#/components/schemas/MetronomeRun"}}}
  /v1/jobs/{jobName}/runs/{run}/actions/stop:
    parameters: [{$ref: "#/components/parameters/jobName"}, {$ref: "#/components/parameters/run"}]
    post:
      operationId: stopMetronomeRun
      x-role: deployer
      summary: Stops a run.
      responses:
        "200": {description: The run is being stopped.}
  /v1/jobs/{jobName}/schedules:
    parameters: [{$ref: "#/components/parameters/jobName"}]
    get:
      operationId: listMetronomeSchedules
      x-role: viewer
      summary: Lists the schedules of a job that have a cron line.
      responses:
        "200":
          description: The schedules.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/MetronomeSchedule"}}}}
    post:
      operationId: addMetronomeSchedule
      x-role: deployer
      summary: Adds a schedule to a job.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/MetronomeSchedule"}
            example: {id: nightly, cron: 30 2 * * *}
      responses:
        "201": {$ref: "#/components/responses/MetronomeSchedule"}
  /v1/jobs/{jobName}/schedules/{schedule}:
    parameters: [{$ref: "#/components/parameters/jobName"}, {$ref: "#/components/parameters/schedule"}]
    get:
      operationId: getMetronomeSchedule
      x-role: viewer
      summary: Shows a schedule.
      responses:
        "200": {$ref: "#/components/responses/MetronomeSchedule"}
    put:
      operationId: putMetronomeSchedule
      x-role: deployer
      summary: Changes a schedule.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/MetronomeSchedule"}
            example: {id: nightly, cron: 30 3 * * *, timezone: Asia/Shanghai, concurrencyPolicy: FORBID}
      responses:
        "200": {$ref: "#/components/responses/MetronomeSchedule"}
    delete:
      operationId: deleteMetronomeSchedule
      x-role: deployer
      summary: Removes a schedule.
      responses:
        "200": {description: The schedule is removed.}
  /v0/scheduled-jobs:
    post:
      operationId: createScheduledJob
      x-role: deployer
      summary: Creates a job with its schedules.
      parameters: [{$ref: "#/components/parameters/metronomeEmbed"}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/MetronomeJob"}
            example:
              {id: shop.backup, run: {cmd: ./backup, cpus: 0.1, mem: 32, disk: 0}, schedules: [{id: nightly, cron: 30 2 * * *}]}
      responses:
        "201": {$ref: "#/components/responses/MetronomeJob"}
  /v0/scheduled-jobs/{jobName}:
    parameters: [{$ref: "#/components/parameters/jobName"}]
    put:
      operationId: putScheduledJob
      x-role: deployer
      summary: Changes a job with its schedules.
      parameters: [{$ref: "#/components/parameters/metronomeEmbed"}]
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/MetronomeJob"}
            example: {id: shop.export, run: {cmd: ./export, cpus: 0.1, mem: 32, disk: 0}, schedules: []}
      responses:
        "200": {$ref: "#/components/responses/MetronomeJob"}
  /v1/queue:
    get:
      operationId: getMetronomeQueue
      x-role: viewer
      summary: Lists the runs that wait for an agent.
      responses:
        "200":
          description: The jobs that have such runs.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/MetronomeQueueItem"}}}}
  /info:
    get:
      operationId: getMetronomeInfo
      x-role: viewer
      summary: Names the version of Metronome whose API this is.
      responses:
        "200":
          description: The versions.
          content: {application/json: {schema: {$ref: "#/components/schemas/MetronomeInfo"}}}
  /leader:
    get:
      operationId: getMetronomeLeader
      x-role: viewer
      summary: Names the leader.
      responses:
        "200": {$ref: "#/components/responses/MarathonLeader"}
components:
  parameters:
    jobName:
      {name: jobName, in: path, required: true, schema: {type: string}, example: shop.export,
       description: "The job's id, with dots in place of slashes."}
    run: {name: run, in: path, required: true, schema: {type: string}, example: "20270101023000", description: The run's id.}
    schedule:
      {name: schedule, in: path, required: true, schema: {type: string}, example: nightly, description: The schedule's id.}
    metronomeEmbed:
      name: embed
      in: query
      description: Adds these members to the answer.
      schema: {type: array, items: {$ref: "#/components/schemas/MetronomeEmbed"}}
  responses:
    MetronomeJob:
      description: The job.
      content: {application/json: {schema: {$ref: "#/components/schemas/MetronomeJob"}}}
    MetronomeSchedule:
      description: The schedule, with its defaults filled in.
      content: {application/json: {schema: {$ref: "#/components/schemas/MetronomeSchedule"}}}
  schemas:
    MetronomeEmbed: {type: string, enum: [activeRuns, schedules, history, historySummary]}
    MetronomeJob:
      description: The server ignores `activeRuns`, `history` and `historySummary` in requests.
      type: object
      additionalProperties: false
      required: [id, run]
      properties:
        id: {type: string, description: "The job's id, with dots in place of slashes."}
        description: {type: string}
        labels: {$ref: "#/components/schemas/TextMap"}
        dependencies:
          description: The job runs whenever all these jobs have succeeded.
          type: array
          items: {$ref: "#/components/schemas/MetronomeDependency"}
        run: {$ref: "#/components/schemas/MetronomeTask"}
        schedules:
          description: In a request, this list replaces the schedules that have a cron line.
          type: array
          items: {$ref: "#/components/schemas/MetronomeSchedule"}
        activeRuns: {type: array, items: {$ref: "#/components/schemas/MetronomeRun"}}
        history: {$ref: "#/components/schemas/MetronomeHistory"}
        historySummary: {$ref: "#/components/schemas/MetronomeHistory"}
    MetronomeDependency:
      type: object
      additionalProperties: false
      required: [id]
      properties:
        id: {type: string}
    MetronomeTask:
      description: What runs, and where. A job cannot have both `docker` and `ucr`.
      type: object
      additionalProperties: false
      required: [cpus, mem]
      properties:
        cpus: {type: number, description: A request must ask for at least 0.01 CPUs.}
        mem: {type: number, description: The memory in MiB. A request must ask for at least 32.}
        disk: {type: number, description: The disk in MiB.}
        gpus: {type: integer, minimum: 0}
        cmd: {type: string, description: A command line for a shell.}
        args: {type: array, items: {type: string}}
        env: {$ref: "#/components/schemas/Environment"}
        user: {type: string}
        artifacts: {type: array, items: {$ref: "#/components/schemas/FetchedFile"}}
        docker: {$ref: "#/components/schemas/DockerOptions"}
        ucr: {$ref: "#/components/schemas/MetronomeUcr"}
        volumes: {type: array, items: {$ref: "#/components/schemas/AppVolume"}}
        networks: {type: array, items: {$ref: "#/components/schemas/AppNetwork"}}
        secrets: {$ref: "#/components/schemas/SecretSources"}
        maxLaunchDelay: {type: integer, description: "The longest pause between two attempts, in seconds. The default is 3600."}
        taskKillGracePeriodSeconds: {type: integer, description: The time between SIGTERM and SIGKILL.}
        placement: {$ref: "#/components/schemas/MetronomePlacement"}
        restart: {$ref: "#/components/schemas/MetronomeRestart"}
    MetronomeUcr:
      description: A container of the type MESOS.
      type: object
      additionalProperties: false
      required: [image]
      properties:
        image: {$ref: "#/components/schemas/MetronomeImage"}
        privileged: {type: boolean}
    MetronomeImage:
      type: object
      additionalProperties: false
      required: [id]
      properties:
        id: {type: string, description: The image's name.}
        kind: {type: string, enum: [docker]}
        forcePull: {type: boolean}
    MetronomePlacement:
      type: object
      additionalProperties: false
      properties:
        constraints: {type: array, items: {$ref: "#/components/schemas/MetronomeConstraint"}}
    MetronomeConstraint:
      type: object
      additionalProperties: false
      required: [attribute, operator, value]
      properties:
        attribute: {type: string, description: "`hostname`, or an attribute of the agents."}
        operator: {type: string, enum: [EQ, IS, LIKE, UNLIKE]}
        value: {type: string}
    MetronomeRestart:
      type: object
      additionalProperties: false
      properties:
        policy: {type: string, enum: [NEVER, ON_FAILURE], description: The default is NEVER.}
        activeDeadlineSeconds: {type: integer, minimum: 0, description: How long a run may take with all its attempts.}
    MetronomeSchedule:
      type: object
      additionalProperties: false
      required: [id, cron]
      properties:
        id: {type: string}
        cron: {type: string, description: "Minute, hour, day, month and weekday. Both the day and the weekday must fit."}
        timezone: {type: string, description: The default is UTC. A request may also spell the member `timeZone`.}
        startingDeadlineSeconds: {type: integer, description: How late a run may start.}
        concurrencyPolicy: {type: string, enum: [ALLOW, FORBID], description: Whether runs may overlap. The default is ALLOW.}
        enabled: {type: boolean, description: The default is true.}
        nextRunAt: {type: [string, "null"], description: "The server sets this time, and ignores it in requests."}
    MetronomeRun:
      type: object
      required: [id, jobId, status, createdAt, completedAt, tasks]
      properties:
        id: {type: string}
        jobId: {type: string}
        status: {type: string, enum: [INITIAL, STARTING, ACTIVE, SUCCESS, FAILED]}
        createdAt: {type: string, description: A time such as `2027-01-04T08:15:04.417+0000`.}
        completedAt: {type: [string, "null"]}
        tasks: {type: array, items: {$ref: "#/components/schemas/MetronomeAttempt"}, description: The task that has not ended.}
    MetronomeAttempt:
      type: object
      required: [id, startedAt, status]
      properties:
        id: {type: string}
        startedAt: {type: string}
        status: {type: string, enum: [TASK_STAGING, TASK_RUNNING]}
    MetronomeHistory:
      description: The runs that have ended. `historySummary` lacks the two lists.
      type: object
      required: [successCount, failureCount, lastSuccessAt, lastFailureAt]
      properties:
        successCount: {type: integer}
        failureCount: {type: integer}
        lastSuccessAt: {type: [string, "null"]}
        lastFailureAt: {type: [string, "null"]}
        successfulFinishedRuns: {type: array, items: {$ref: "#/components/schemas/MetronomeEndedRun"}}
        failedFinishedRuns: {type: array, items: {$ref: "#/components/schemas/MetronomeEndedRun"}}
    MetronomeEndedRun:
      type: object
      required: [id, createdAt, finishedAt, tasks]
      properties:
        id: {type: string}
        createdAt: {type: string}
        finishedAt: {type: string}
        tasks: {type: array, items: {type: string}, description: The ids of the run's tasks.}
    MetronomeQueueItem:
      type: object
      required: [jobId, runs]
      properties:
        jobId: {type: string}
        runs: {type: array, items: {type: object, required: [runId], properties: {runId: {type: string}}}}
    MetronomeInfo:
      type: object
      required: [version, libVersion]
      properties:
        version: {type: string}
        libVersion: {type: string, description: The version of Mesos whose API the cluster has.}
