# The jobs as the API of Chronos 2 and 3 has them.
x-ports: [8080]
tags:
  - name: Chronos
    description: Chronos' API shows and changes the same jobs, and answers with 400 for an unknown job or a wrong definition.
paths:
  /v1/scheduler/jobs:
    get:
      operationId: listChronosJobs
      x-role: viewer
      summary: Lists the jobs.
      responses:
        "200": {$ref: "#/components/responses/ChronosJobs"}
  /scheduler/jobs:
    get:
      operationId: listChronos2Jobs
      x-role: viewer
      summary: Lists the jobs at the path of Chronos 2.
      description: Every other path of Chronos also works without `/v1`.
      responses:
        "200": {$ref: "#/components/responses/ChronosJobs"}
  /v1/scheduler/jobs/summary:
    get:
      operationId: summarizeChronosJobs
      x-role: viewer
      summary: Shows the state of each job.
      responses:
        "200":
          description: The jobs in brief.
          content: {application/json: {schema: {$ref: "#/components/schemas/ChronosSummary"}}}
  /v1/scheduler/jobs/search:
    get:
      operationId: searchChronosJobs
      x-role: viewer
      summary: Finds jobs by their names and commands.
      parameters:
        - {name: name, in: query, schema: {type: string}, description: The name must contain this text.}
        - {name: command, in: query, schema: {type: string}, description: The command must contain this text.}
        - {name: any, in: query, schema: {type: string}, description: The name or the command must contain this text.}
        - {name: limit, in: query, schema: {type: integer, minimum: 0, default: 10}, description: The most jobs to list.}
        - {name: offset, in: query, schema: {type: integer, minimum: 0, default: 0}, description: How many jobs to leave out.}
      responses:
        "200": {$ref: "#/components/responses/ChronosJobs"}
  /v1/scheduler/iso8601:
    post:
      operationId: postChronosTimedJob
      x-role: deployer
      summary: Creates or changes a job that has a schedule.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/ChronosJob"}
            example: {name: shop.export, command: ./export, schedule: "R/2030-01-01T02:30:00Z/P1D"}
      responses:
        "204": {$ref: "#/components/responses/ChronosStored"}
    put:
      operationId: putChronosTimedJob
      x-role: deployer
      summary: Creates or changes a job that has a schedule, as POST does.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/ChronosJob"}
            example: {name: shop.export, command: ./export, schedule: "R/2030-01-01T02:30:00Z/PT1H"}
      responses:
        "204": {$ref: "#/components/responses/ChronosStored"}
  /v1/scheduler/dependency:
    post:
      operationId: postChronosChildJob
      x-role: deployer
      summary: Creates or changes a job that has parents.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/ChronosJob"}
            example: {name: shop.report, command: ./report, parents: [shop.export]}
      responses:
        "204": {$ref: "#/components/responses/ChronosStored"}
    put:
      operationId: putChronosChildJob
      x-role: deployer
      summary: Creates or changes a job that has parents, as POST does.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/ChronosJob"}
            example: {name: shop.report, command: ./report, parents: [shop.export], retries: 0}
      responses:
        "204": {$ref: "#/components/responses/ChronosStored"}
  /v1/scheduler/job/{jobName}:
    parameters: [{$ref: "#/components/parameters/jobName"}]
    get:
      operationId: getChronosJob
      x-role: viewer
      summary: Shows a job.
      responses:
        "200":
          description: The job.
          content: {application/json: {schema: {$ref: "#/components/schemas/ChronosJob"}}}
    put:
      operationId: runChronosJob
      x-role: deployer
      summary: Runs a job now.
      parameters: [{name: arguments, in: query, schema: {type: string}, description: This text is appended to the command.}]
      responses:
        "204": {description: The run is stored.}
    delete:
      operationId: deleteChronosJob
      x-role: deployer
      summary: Stops the runs of a job, and deletes the job.
      responses:
        "204": {description: The job is deleted.}
  /v1/scheduler/job/stat/{jobName}:
    parameters: [{$ref: "#/components/parameters/jobName"}]
    get:
      operationId: getChronosJobStats
      x-role: viewer
      summary: Shows how long the runs of a job took.
      responses:
        "200":
          description: The durations, and the latest five tasks.
          content: {application/json: {schema: {$ref: "#/components/schemas/ChronosStats"}}}
  /v1/scheduler/job/success/{jobName}:
    parameters: [{$ref: "#/components/parameters/jobName"}]
    put:
      operationId: markChronosSuccess
      x-role: deployer
      summary: Records a success of a job without running anything.
      responses:
        "204": {description: The success is stored.}
  /v1/scheduler/task/kill/{jobName}:
    parameters: [{$ref: "#/components/parameters/jobName"}]
    delete:
      operationId: killChronosTasks
      x-role: deployer
      summary: Stops the active runs of a job.
      responses:
        "204": {description: The runs are being stopped.}
  /v1/scheduler/stats/{statistic}:
    parameters: [{$ref: "#/components/parameters/statistic"}]
    get:
      operationId: rankChronosJobs
      x-role: viewer
      summary: Ranks the jobs by how long their runs take.
      responses:
        "200":
          description: The slowest job comes first.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/ChronosRank"}}}}
  /v1/scheduler/graph/csv:
    get:
      operationId: getChronosGraphCsv
      x-role: viewer
      summary: Lists the jobs and their parents as CSV.
      responses:
        "200":
          description: A line `node,NAME,STATUS,STATE` for each job, and a line `link,PARENT,CHILD` for each dependency.
          content: {text/plain: {schema: {type: string}}}
  /v1/scheduler/graph/dot:
    get:
      operationId: getChronosGraphDot
      x-role: viewer
      summary: Lists the jobs and their parents for Graphviz.
      responses:
        "200": {description: A directed graph., content: {text/plain: {schema: {type: string}}}}
  /v1/scheduler/leader:
    get:
      operationId: getChronosLeader
      x-role: viewer
      summary: Names the leader.
      responses:
        "200": {$ref: "#/components/responses/MarathonLeader"}
components:
  parameters:
    statistic:
      name: statistic
      in: path
      required: true
      description: The figure by which the jobs are ranked.
      schema: {type: string, enum: [mean, median, 75thPercentile, 95thPercentile, 98thPercentile, 99thPercentile]}
      example: median
  responses:
    ChronosJobs:
      description: The jobs.
      content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/ChronosJob"}}}}
    ChronosStored: {description: The job is stored. Headers `Warning` name the members that have no effect.}
  schemas:
    ChronosJob:
      description: >-
        A job has either `schedule` or `parents`. An empty text stands for a missing member. The server ignores the counters and
        unknown members in requests.
      type: object
      required: [name]
      properties:
        name: {type: string, description: "Letters, digits, `_` and `-`, with dots between groups."}
        description: {type: string}
        owner: {type: string}
        ownerName: {type: string}
        command: {type: string}
        shell: {type: boolean, description: Whether a shell runs the command. The default is true.}
        arguments: {type: array, items: {type: string}}
        cpus: {type: number, description: The default is 0.1.}
        mem: {type: number, description: The memory in MiB. The default is 128.}
        disk: {type: number, description: The disk in MiB. The default is 256.}
        runAsUser: {type: string}
        environmentVariables: {type: array, items: {$ref: "#/components/schemas/ChronosVariable"}}
        fetch: {type: array, items: {$ref: "#/components/schemas/FetchedFile"}}
        uris: {type: array, items: {type: string}, description: The older form of `fetch`.}
        constraints:
          description: Each rule has an attribute, an operator (EQUALS, LIKE or UNLIKE) and a value.
          type: array
          items: {type: array, items: {type: string}, minItems: 3, maxItems: 3}
        container: {$ref: "#/components/schemas/ChronosContainer"}
        schedule:
          {type: string, description: "The repetitions, the start and the period, such as `R5/2030-01-01T00:00:00Z/PT1H`."}
        scheduleTimeZone: {type: string}
        epsilon: {type: string, description: "How late a run may start, such as `PT15M`."}
        parents: {type: array, items: {type: string}, description: The job runs whenever all these jobs have succeeded.}
        retries: {type: integer, description: How many attempts may follow the first. The default is 2.}
        maxCompletionTime: {type: integer, minimum: 0, description: How many seconds a run may take. 0 sets no limit.}
        disabled: {type: boolean, description: Whether the job is paused.}
        concurrent: {type: boolean, description: Whether runs may overlap.}
        softError: {type: boolean, description: Whether the children run even if this job fails.}
        highPriority: {type: boolean, description: Whether the job gets free resources before other jobs.}
        executor: {type: string, maxLength: 0, description: Custom executors are not supported.}
        executorFlags: {type: string, maxLength: 0}
        successCount: {type: integer}
        errorCount: {type: integer}
        errorsSinceLastSuccess: {type: integer}
        lastSuccess: {type: string, description: The time of the last success.}
        lastError: {type: string, description: The time of the last failure.}
    ChronosVariable:
      type: object
      required: [name, value]
      properties:
        name: {type: string}
        value: {type: string}
    ChronosContainer:
      type: object
      properties:
        type: {type: string, enum: [DOCKER, MESOS], description: The default is DOCKER.}
        image: {type: string}
        network: {type: string, enum: [HOST, BRIDGE, USER], description: The default is HOST. USER needs `networkName`.}
        networkName: {type: string}
        volumes: {type: array, items: {$ref: "#/components/schemas/AppVolume"}}
        parameters: {type: array, items: {$ref: "#/components/schemas/DockerParameter"}}
        forcePullImage: {type: boolean}
    ChronosSummary:
      type: object
      required: [jobs]
      properties:
        jobs: {type: array, items: {$ref: "#/components/schemas/ChronosStanding"}}
    ChronosStanding:
      type: object
      required: [name, status, state, disabled, schedule, parents]
      properties:
        name: {type: string}
        status: {type: string, enum: [fresh, success, failure], description: How the last run has ended.}
        state: {type: string, enum: [idle, queued, running]}
        disabled: {type: boolean}
        schedule: {type: string}
        parents: {type: array, items: {type: string}}
    ChronosStats:
      type: object
      required: [histogram, taskStatHistory]
      properties:
        histogram: {$ref: "#/components/schemas/ChronosDurations"}
        taskStatHistory: {type: array, items: {$ref: "#/components/schemas/ChronosTask"}}
    ChronosDurations:
      description: How many milliseconds the successful runs took, as far as they are kept.
      type: object
      required: [count, mean, median, 75thPercentile, 95thPercentile, 98thPercentile, 99thPercentile]
      properties:
        count: {type: integer, description: The number of runs.}
        mean: {type: integer}
        median: {type: integer}
        75thPercentile: {type: integer}
        95thPercentile: {type: integer}
        98thPercentile: {type: integer}
        99thPercentile: {type: integer}
    ChronosTask:
      type: object
      required: [taskId, jobName, slaveId, status, startTime, endTime]
      properties:
        taskId: {type: string}
        jobName: {type: string}
        slaveId: {type: string, description: The agent's id.}
        status: {type: string, enum: [Running, Success, Fail]}
        startTime: {type: string}
        endTime: {type: [string, "null"]}
    ChronosRank:
      type: object
      required: [jobNameLabel, time]
      properties:
        jobNameLabel: {type: string, description: The job's name.}
        time: {type: number, description: The figure in seconds.}
