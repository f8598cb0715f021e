# Jobs and their runs in Ekiden's own API.
x-ports: [8080]
tags: [{name: Jobs, description: "A job runs a task to its end: on a schedule, after other jobs, or on request."}]
paths:
  /ekiden/v1/jobs:
    get:
      operationId: listJobs
      x-role: viewer
      summary: Lists the jobs, each with its latest runs.
      responses:
        "200":
          description: The jobs, without their definitions.
          content: {application/json: {schema: {$ref: "#/components/schemas/JobList"}}}
    post:
      operationId: createJob
      x-role: deployer
      summary: Creates a job.
      description: The body may also be a job of Metronome or of Chronos. Headers `Warning` name what has no effect.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/JobDefinition"}
            example: {id: /shop/export, schedules: [{cron: 30 2 * * *, timezone: Asia/Shanghai}], task: {cmd: ./export}}
      responses:
        "201": {$ref: "#/components/responses/Job"}
  /ekiden/v1/jobs/{job}:
    parameters: [{$ref: "#/components/parameters/job"}]
    get:
      operationId: getJob
      x-role: viewer
      summary: Shows a job with its definition, its runs and their attempts.
      responses:
        "200": {$ref: "#/components/responses/Job"}
    put:
      operationId: putJob
      x-role: deployer
      summary: Creates a job, or replaces its definition.
      description: The body may also be a job of Metronome or of Chronos. Headers `Warning` name what has no effect.
      parameters:
        - {name: version, in: query, schema: {type: string}, description: Refuses the change unless the job has this version.}
        - {name: dryRun, in: query, schema: {type: boolean, default: false}, description: Only checks the definition.}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/JobDefinition"}
            example: {schedules: [{cron: 30 2 * * *, timezone: Asia/Shanghai}], task: {cmd: ./export}}
      responses:
        "200": {$ref: "#/components/responses/Job"}
        "204": {description: "The request had `dryRun`, and the definition would be accepted."}
    patch:
      operationId: patchJob
      x-role: deployer
      summary: Replaces some members of a job's definition.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/JobChange"}
            example: {paused: true}
      responses:
        "200": {$ref: "#/components/responses/Job"}
    delete:
      operationId: deleteJob
      x-role: deployer
      summary: Deletes a job.
      parameters:
        - {name: stopRuns, in: query, schema: {type: boolean, default: false},
           description: "Stops the active runs. Without this parameter, a job with active runs is not deleted."}
      responses:
        "204": {description: The job is deleted.}
  /ekiden/v1/runs/{job}:
    parameters: [{$ref: "#/components/parameters/job"}]
    post:
      operationId: runJob
      x-role: deployer
      summary: Runs a job now.
      responses:
        "201":
          description: The new run. The job shows how the run goes on.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/JobRun"}
              example:
                {number: 7, id: 20270104081504k3x9q, trigger: user, by: ann, state: waiting, dueMs: 1799050504417,
                 startedMs: null, endedMs: null}
    delete:
      operationId: stopJobRuns
      x-role: deployer
      summary: Stops the active runs of a job.
      parameters: [{name: run, in: query, schema: {type: string}, description: The number or the id of the only run to stop.}]
      responses:
        "200": {$ref: "#/components/responses/Job"}
  /ekiden/v1/one-offs/{app}:
    parameters: [{$ref: "#/components/parameters/app"}]
    post:
      operationId: createOneOff
      x-role: deployer
      summary: Makes a one-off container of an app or a job, as `ekiden run` does.
      description: >-
        The app or the job must have an image. The container is a job with one run. The container starts when a session attaches
        to its task, and the job is removed when the run has ended.
      requestBody:
        content:
          application/json:
            schema: {$ref: "#/components/schemas/OneOff"}
            example: {command: [ls, /data], env: {LANG: C}}
      responses:
        "201":
          description: The container's job, without its definition.
          content: {application/json: {schema: {$ref: "#/components/schemas/Job"}}}
        "422": {$ref: "#/components/responses/Error"}
  /ekiden/v1/status/jobs:
    get:
      operationId: listJobStatuses
      x-role: viewer
      summary: Lists the jobs page by page.
      description: Passwords are masked in the jobs that the caller may not deploy.
      parameters:
        - {name: q, in: query, schema: {type: string}, description: Lists only the jobs that have this text.}
        - {name: state, in: query, schema: {$ref: "#/components/schemas/JobStanding"}, description: Lists only such jobs.}
        - {name: page, in: query, schema: {type: integer, minimum: 1, default: 1}, description: The number of the page.}
        - {name: size, in: query, schema: {type: integer, minimum: 1, maximum: 500, default: 50},
           description: How many jobs a page has.}
        - {name: job, in: query, schema: {type: string}, description: "Lists only this job, with its definition and all runs."}
      responses:
        "200":
          description: One page.
          content: {application/json: {schema: {$ref: "#/components/schemas/JobStatusList"}}}
  /ui/api/v1/jobs/upcoming:
    get:
      operationId: listCronTimes
      x-role: viewer
      summary: Lists the next three times of a cron line.
      parameters:
        - {name: cron, in: query, required: true, schema: {type: string}, example: 30 2 * * *, description: The cron line.}
        - {name: timezone, in: query, schema: {type: string}, description: The line's time zone. The default is UTC.}
        - {name: after, in: query, schema: {type: string, format: date-time}, description: Counts from this time instead of now.}
      responses:
        "200":
          description: The times, or null if a parameter is not valid.
          content: {application/json: {schema: {type: [array, "null"], maxItems: 3, items: {type: string, format: date-time}}}}
components:
  parameters:
    job:
      {name: job, in: path, required: true, schema: {type: string}, example: shop/export,
       description: The job's id. Its slashes may be escaped or not.}
  responses:
    Job:
      description: The job with its definition and all runs that are kept.
      content: {application/json: {schema: {$ref: "#/components/schemas/Job"}}}
  schemas:
    JobDefinition:
      type: object
      additionalProperties: false
      required: [task]
      properties:
        id:
          {type: string, description: An id like an app's but without dots. A PUT takes a missing id from the request's path.}
        description: {type: string}
        labels: {$ref: "#/components/schemas/TextMap"}
        task: {$ref: "#/components/schemas/JobTask"}
        schedules: {type: array, items: {$ref: "#/components/schemas/JobSchedule"}, maxItems: 32}
        after: {type: array, items: {type: string}, description: The job runs whenever all these jobs have succeeded.}
        dependencies:
          {type: array, items: {type: string}, description: "The apps, groups and jobs that are deployed first."}
        paused: {type: boolean, description: "Suspends `schedules` and `after`. Without this member, the job stays as it is."}
        overlap: {$ref: "#/components/schemas/JobOverlap"}
        retries: {type: integer, minimum: -1, description: How many attempts may follow the first. -1 sets no limit.}
        retryDelaySeconds: {type: integer, minimum: 1, description: The pause before the second attempt. The default is 10.}
        maxRetryDelaySeconds: {type: integer, minimum: 1, description: The pause doubles until it is this long.}
        deadlineSeconds: {type: integer, minimum: 1, description: How long a run may take with all its attempts.}
        softError: {type: boolean, description: Whether the jobs after this job run even if this job fails.}
        highPriority: {type: boolean, description: Whether the job gets free resources before other jobs.}
        oneOff: {type: string, description: The app or job of which this job is a one-off container.}
    JobChange:
      description: Members of a `JobDefinition`. Each member replaces the stored one as a whole, and `null` removes the member.
      type: object
      additionalProperties: false
      properties:
        description: {type: [string, "null"]}
        labels: {oneOf: [{$ref: "#/components/schemas/TextMap"}, {type: "null"}]}
        task: {$ref: "#/components/schemas/JobTask"}
        schedules: {type: [array, "null"], items: {$ref: "#/components/schemas/JobSchedule"}, maxItems: 32}
        after: {type: [array, "null"], items: {type: string}}
        dependencies: {type: [array, "null"], items: {type: string}}
        paused: {type: boolean}
        overlap: {oneOf: [{$ref: "#/components/schemas/JobOverlap"}, {type: "null"}]}
        retries: {type: [integer, "null"], minimum: -1}
        retryDelaySeconds: {type: [integer, "null"], minimum: 1}
        maxRetryDelaySeconds: {type: [integer, "null"], minimum: 1}
        deadlineSeconds: {type: [integer, "null"], minimum: 1}
        softError: {type: [boolean, "null"]}
        highPriority: {type: [boolean, "null"]}
    JobTask:
      description: >-
        What runs, and where. `AppDefinition` explains the members. A job has no persistent volumes.
        Only an operator may define a task that can reach its agent, such as a command outside Docker, unless the masters
        have `--trust_deployers`.
      type: object
      additionalProperties: false
      properties:
        cmd: {type: string}
        args: {type: array, items: {type: string}}
        container: {$ref: "#/components/schemas/AppContainer"}
        cpus: {type: number}
        mem: {type: number, description: The memory in MiB.}
        disk: {type: number, description: The disk in MiB.}
        gpus: {type: integer}
        resourceLimits: {$ref: "#/components/schemas/UsageLimits"}
        env: {$ref: "#/components/schemas/Environment"}
        secrets: {$ref: "#/components/schemas/SecretSources"}
        configFiles: {$ref: "#/components/schemas/ConfigFiles"}
        filePermissions: {$ref: "#/components/schemas/FilePermissions"}
        service: {$ref: "#/components/schemas/ServiceOptions"}
        fetch: {type: array, items: {$ref: "#/components/schemas/FetchedFile"}}
        networks: {type: array, items: {$ref: "#/components/schemas/AppNetwork"}}
        portDefinitions: {type: array, items: {$ref: "#/components/schemas/PortDefinition"}}
        requirePorts: {type: boolean}
        constraints: {$ref: "#/components/schemas/Constraints"}
        role: {type: string}
        acceptedResourceRoles: {type: array, items: {type: string}}
        user: {type: string}
        tty: {type: boolean}
        taskKillGracePeriodSeconds: {type: integer}
    JobSchedule:
      description: A schedule has `cron`, or `at`, or `every` and perhaps `at`.
      type: object
      additionalProperties: false
      properties:
        id: {type: string, description: The schedule's name in Metronome's API.}
        cron: {type: string, description: "Minute, hour, day, month, weekday, and perhaps the year."}
        at: {type: string, description: "The only time, or with `every` the first time."}
        every: {type: string, description: "A period, such as `90m` or `P1D`."}
        times: {type: integer, minimum: 0, description: How many runs `every` makes in all.}
        timezone: {type: string, description: "The default is the zone of `at`, or else UTC."}
        startingDeadlineSeconds: {type: integer, description: How late a run may start.}
        overlap: {$ref: "#/components/schemas/JobOverlap"}
        enabled: {type: boolean, description: The default is true.}
    JobOverlap:
      description: What becomes of a run while another run is active. The default is `skip`.
      type: string
      enum: [skip, queue, replace, allow]
    OneOff:
      description: How a one-off container differs from the containers of its app.
      type: object
      additionalProperties: false
      properties:
        command: {type: array, items: {type: string}, description: The arguments of the entry point. The default is the app's.}
        entrypoint: {type: array, items: {type: string}, description: Replaces the app's entry point and command.}
        env: {$ref: "#/components/schemas/TextMap"}
        user: {type: string, description: "The user, as for `docker run --user`."}
        workdir: {type: string, description: The folder in which the command starts.}
        tty: {type: boolean, description: Whether the container has a terminal.}

    JobList:
      type: object
      required: [jobs]
      properties:
        jobs: {type: array, items: {$ref: "#/components/schemas/Job"}}
    JobStatusList:
      type: object
      required: [rows, total, matching, page, size, states]
      properties:
        rows: {type: array, items: {$ref: "#/components/schemas/Job"}}
        total: {type: integer, description: How many jobs the caller may see.}
        matching: {type: integer, description: How many jobs pass the filters.}
        page: {type: integer}
        size: {type: integer}
        states: {type: array, items: {$ref: "#/components/schemas/JobCount"}, description: The counts ignore the filters.}
    JobStanding: {type: string, enum: [failed, active, paused, idle], description: A job has the first state that applies.}
    JobCount:
      type: object
      required: [state, count]
      properties:
        state: {$ref: "#/components/schemas/JobStanding"}
        count: {type: integer}
    Job:
      description: A job in a list has no `definition`, only its latest 20 runs, and no attempts.
      type: object
      required: [id, version, command, schedules, after, paused, nextRunMs, active, successes, failures, runs]
      properties:
        id: {type: string}
        version: {type: string, description: When the definition last changed.}
        command: {type: string, description: "The beginning of the command, or else the image."}
        schedules: {type: array, items: {$ref: "#/components/schemas/JobSchedule"}, description: The schedules that are enabled.}
        after: {type: array, items: {type: string}, description: The absolute ids of the jobs before this job.}
        paused: {type: boolean}
        rescheduled:
          {type: boolean, description: Whether an upgrade has changed the meaning of a schedule since the job was stored.}
        oneOff: {type: boolean, description: Whether the job is a one-off container.}
        nextRunMs: {type: [integer, "null"], description: "When the next run is due, in milliseconds since 1970."}
        active: {type: integer, description: How many runs have not ended.}
        successes: {type: integer, description: How many runs have ever succeeded.}
        failures: {type: integer, description: "How many runs have ever failed, timed out or been missed."}
        runs: {type: array, items: {$ref: "#/components/schemas/JobRun"}, description: The newest run comes first.}
        definition: {$ref: "#/components/schemas/JobDefinition"}
    JobRun:
      description: One run of a job. Its times are in milliseconds since 1970.
      type: object
      required: [number, id, trigger, state, dueMs, startedMs, endedMs]
      properties:
        number: {type: integer, description: Counts the runs of the job from 1.}
        id: {type: string}
        trigger: {type: string, enum: [schedule, user, job, deployment], description: Why the run exists.}
        by: {type: string, description: "The user, the job or the deployment that has asked for the run."}
        state:
          description: The first six states are those of an active run.
          type: string
          enum: [queued, waiting, starting, running, retrying, stopping, succeeded, failed, timedOut, missed, skipped, stopped]
        dueMs: {type: integer, description: "When the run was due, or was asked for."}
        startedMs: {type: [integer, "null"], description: When the first attempt was launched.}
        endedMs: {type: [integer, "null"]}
        obstacle: {type: string, description: "What holds the run up: a reason as in `/v2/queue`, or `AgentUnreachable`."}
        reason: {type: string, description: "Why the run waits or has not succeeded, in words."}
        exitStatus: {type: integer, description: The status with which the last attempt has failed.}
        attempts: {type: array, items: {$ref: "#/components/schemas/JobAttempt"}, description: The oldest attempt comes first.}
    JobAttempt:
      description: One task of a run. Its times are in milliseconds since 1970.
      type: object
      required: [number, task, host, launchedMs, endedMs, message]
      properties:
        number: {type: integer, description: Counts the attempts of the run from 1.}
        task: {type: string, description: The task's id.}
        agent: {type: string, description: "The agent's id, until the attempt has ended."}
        host: {type: string}
        launchedMs: {type: integer}
        endedMs: {type: [integer, "null"]}
        message: {type: [string, "null"], description: What Mesos said about the end.}
