# One master's health, version, metrics and log.
x-ports: [5050]
tags: [{name: Master process, description: "The health, version, metrics and log of the master that answers."}]
paths:
  /health:
    get:
      operationId: getMasterHealth
      x-role: anyone
      summary: Tells whether this master is in service.
      responses:
        "200": {description: The master is in service.}
        "503": {description: Why the master is out of service., content: {text/plain: {schema: {type: string}}}}
  /ekiden/v1/version:
    get:
      operationId: getEkidenVersion
      x-role: anyone
      summary: Shows the version of Ekiden.
      responses:
        "200": {description: The version., content: {application/json: {schema: {$ref: "#/components/schemas/EkidenVersion"}}}}
  /version:
    get:
      operationId: getMesosVersion
      x-role: anyone
      summary: Shows the version of Mesos that this master reports to clients.
      parameters: [{$ref: "#/components/parameters/jsonp"}]
      responses:
        "200": {description: The version., content: {application/json: {schema: {$ref: "#/components/schemas/MesosVersion"}}}}
  /flags:
    get:
      operationId: getMasterFlags
      x-role: viewer
      summary: Shows the flags of this master.
      parameters: [{$ref: "#/components/parameters/jsonp"}]
      responses:
        "200": {description: The flags., content: {application/json: {schema: {$ref: "#/components/schemas/MasterFlags"}}}}
  /metrics/snapshot:
    get:
      operationId: getMasterMetrics
      x-role: viewer
      summary: Shows this master's metrics under the names that Mesos gives them.
      parameters:
        - {name: timeout, in: query, schema: {type: string},
           description: "A duration such as `5secs`. It has no effect, because the metrics are available at once."}
        - {$ref: "#/components/parameters/jsonp"}
      responses:
        "200":
          description: The values, by name.
          content:
            application/json:
              schema: {type: object, additionalProperties: {type: number}}
              example: {master/elected: 1, master/slaves_active: 3, master/tasks_running: 12}
  /metrics:
    get:
      operationId: scrapeMaster
      x-role: viewer
      summary: Shows this master's metrics for Prometheus.
      responses:
        "200": {description: The metrics in Prometheus' text format., content: {text/plain: {schema: {type: string}}}}
  /system/stats.json:
    get:
      operationId: getSystemStats
      x-role: viewer
      summary: Shows the load and the memory of this master's machine.
      parameters: [{$ref: "#/components/parameters/jsonp"}]
      responses:
        "200": {description: The figures., content: {application/json: {schema: {$ref: "#/components/schemas/SystemStats"}}}}
  /logging/toggle:
    get:
      operationId: getMasterLogLevel
      x-role: viewer
      summary: Shows how verbose this master's log is.
      description: As in Mesos, an operator may also send the parameters of `POST` here, but not from a browser.
      responses:
        "200": {description: "The level, which is normally 0.", content: {text/plain: {schema: {type: string}}}}
    post:
      operationId: setMasterLogLevel
      x-role: operator
      summary: Makes this master's log more verbose for a time.
      parameters:
        - {name: level, in: query, required: true, schema: {type: integer, minimum: 0}, example: 1,
           description: A higher level logs more.}
        - {name: duration, in: query, required: true, schema: {type: string}, example: 5mins,
           description: After this time the level returns to 0.}
      responses:
        "200": {description: The level has been set.}
  /files/debug:
    get:
      operationId: listMasterFiles
      x-role: viewer
      summary: Lists the files that this master serves.
      description: The only such file is `/master/log`, which a master has if it runs with `--log_dir`.
      parameters: [{$ref: "#/components/parameters/jsonp"}]
      responses:
        "200":
          description: The path on the master's disk, by the path in this API.
          content: {application/json: {schema: {type: object, additionalProperties: {type: string}}}}
  /files/browse:
    get:
      operationId: browseMasterFiles
      x-role: operator
      summary: Lists a folder, as an agent does for a sandbox.
      description: A master serves no folder, so the list is empty for its log file.
      parameters: [{$ref: "#/components/parameters/masterFile"}, {$ref: "#/components/parameters/jsonp"}]
      responses:
        "200":
          description: The entries at the path.
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/MesosFileEntry"}}}}
  /files/read:
    get:
      operationId: readMasterFile
      x-role: operator
      summary: Reads a part of this master's log file.
      parameters:
        - {$ref: "#/components/parameters/masterFile"}
        - {name: offset, in: query, schema: {type: integer, minimum: -1, default: -1},
           description: "The first byte to read. With -1, the answer has only the size of the file, as its `offset`."}
        - {name: length, in: query, schema: {type: integer, minimum: -1, default: -1},
           description: "The most bytes to read, or -1 for as many as one answer holds."}
        - {$ref: "#/components/parameters/jsonp"}
      responses:
        "200": {description: The part., content: {application/json: {schema: {$ref: "#/components/schemas/MesosFileChunk"}}}}
  /files/download:
    get:
      operationId: downloadMasterFile
      x-role: operator
      summary: Downloads this master's log file.
      parameters:
        - {$ref: "#/components/parameters/masterFile"}
        - {name: Range, in: header, schema: {type: string}, description: "Asks for a part, such as `bytes=-4096`."}
      responses:
        "200": {description: The file., content: {application/octet-stream: {schema: {type: string, format: binary}}}}
        "206": {description: The part., content: {application/octet-stream: {schema: {type: string, format: binary}}}}
  /help:
    get:
      operationId: getMasterHelp
      x-role: viewer
      summary: Lists the endpoints that Mesos has too, as Mesos does.
      parameters: [{$ref: "#/components/parameters/helpFormat"}, {$ref: "#/components/parameters/jsonp"}]
      responses:
        "200": {$ref: "#/components/responses/MasterHelp"}
  /help/{topic}:
    get:
      operationId: getMasterHelpTopic
      x-role: viewer
      summary: Explains one of the endpoints that Mesos has too.
      parameters:
        - {name: topic, in: path, required: true, schema: {type: string}, example: master/state,
           description: "The path of an endpoint, or the beginning of several."}
        - {$ref: "#/components/parameters/helpFormat"}
        - {$ref: "#/components/parameters/jsonp"}
      responses:
        "200": {$ref: "#/components/responses/MasterHelp"}
components:
  parameters:
    masterFile:
      {name: path, in: query, required: true, schema: {type: string}, example: /master/log,
       description: A path that `/files/debug` lists.}
    helpFormat: {name: format, in: query, schema: {type: string, enum: [json]}, description: Asks for JSON instead of text.}
  responses:
    MasterHelp:
      description: The help as Markdown, as HTML for browsers, or as JSON.
      content:
        text/plain: {schema: {type: string}}
        text/html: {schema: {type: string}}
        application/json: {schema: {$ref: "#/components/schemas/MesosHelp"}}
  schemas:
    EkidenVersion:
      type: object
      required: [name, version, mesos, git_sha, build_date]
      properties:
        name: {type: string, enum: [ekiden]}
        version: {type: string}
        mesos: {type: string, description: The version of Mesos that Ekiden reports to clients.}
        git_sha: {type: [string, "null"]}
        build_date: {type: string}
    MesosVersion:
      type: object
      required: [version, build_date, build_time, build_user]
      properties:
        version: {type: string}
        git_sha: {type: string}
        git_branch: {type: string}
        git_tag: {type: string}
        build_date: {type: string}
        build_time: {type: number, description: In seconds since 1970.}
        build_user: {type: string}
    MasterFlags:
      type: object
      required: [flags]
      properties:
        flags: {type: object, additionalProperties: {type: string}}
    SystemStats:
      description: A figure that cannot be read is left out.
      type: object
      properties:
        avg_load_1min: {type: number}
        avg_load_5min: {type: number}
        avg_load_15min: {type: number}
        cpus_total: {type: integer}
        mem_total_bytes: {type: integer}
        mem_free_bytes: {type: integer}
    MesosFileEntry:
      type: object
      required: [path, nlink, size, mtime, mode, uid, gid]
      properties:
        path: {type: string}
        nlink: {type: integer, description: The number of hard links.}
        size: {type: integer, description: In bytes.}
        mtime: {type: number, description: "The time of the last change, in seconds since 1970."}
        mode: {type: string, description: "The type and the permissions, such as `-rw-r--r--`."}
        uid: {type: string, description: The name of the owner.}
        gid: {type: string, description: The name of the group.}
    MesosFileChunk:
      type: object
      required: [offset, data]
      properties:
        offset: {type: integer}
        data: {type: string, description: The content. Bytes that are not UTF-8 are replaced.}
    MesosHelp:
      type: object
      required: [processes]
      properties:
        processes: {type: array, items: {$ref: "#/components/schemas/MesosHelpSection"}}
    MesosHelpSection:
      type: object
      required: [id, endpoints]
      properties:
        id: {type: string, description: The first segment of the endpoints' paths.}
        endpoints: {type: array, items: {$ref: "#/components/schemas/MesosHelpPage"}}
    MesosHelpPage:
      type: object
      required: [name, text]
      properties:
        name: {type: string, description: The rest of the endpoint's path.}
        text: {type: string, description: In Markdown.}
