# The output of tasks.
x-ports: [8080]
tags: [{name: Logs, description: What the tasks have written to stdout and stderr.}]
paths:
  /ekiden/v1/logs:
    get:
      operationId: getLogs
      x-role: viewer
      summary: Reads or follows the output of all instances of an app, a job or a group, in order of time.
      description: >-
        The answer is a page with the newest lines. With `follow=true` it is a stream of server-sent events, each of which has
        one line as its data. The events `unanswered`, `answered` and `tasks_omitted` tell of gaps, and the header
        `Last-Event-ID` resumes a stream. With `format=text` the answer is plain text, and has all lines unless `limit` is given.
      parameters:
        - {name: app, in: query, required: true, schema: {type: string}, example: /shop/web,
           description: "The id of an app, a job or a group."}
        - {name: q, in: query, schema: {type: string}, description: Selects the lines that contain this text.}
        - {name: stream, in: query, schema: {$ref: "#/components/schemas/LogStream"}, description: Selects one of the streams.}
        - {name: task, in: query, schema: {type: array, maxItems: 100, items: {type: string}},
           description: Selects the tasks with these ids.}
        - name: since
          in: query
          schema: {type: string}
          description: >-
            A time such as `2026-12-24T18:00:00Z`, an age such as `30s`, `15m`, `2h` or `7d`, or `deployment` for the app's latest
            change.
        - {name: until, in: query, schema: {type: string}, description: "A time or an age, written as for `since`."}
        - {name: before, in: query, schema: {type: string}, description: Selects the lines before the line with this id.}
        - {name: after, in: query, schema: {type: string}, description: Selects the lines after the line with this id.}
        - {name: line, in: query, schema: {type: string}, description: Selects the lines around the line with this id.}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 5000},
           description: The most lines to return. A page has 200 by default.}
        - {name: follow, in: query, schema: {type: boolean, default: false},
           description: "Keeps sending new lines. It does not go with `until`, `before` or `line`."}
        - {name: format, in: query, schema: {type: string, enum: [json, text], default: json},
           description: Chooses between JSON and plain text.}
      responses:
        "200":
          description: The lines, oldest first.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/LogPage"}
              example:
                lines:
                  - {id: 1798135200000000-5d1c0a7e93b2f644-0, time: "2026-12-24T18:00:00.000Z", host: agent-1, stream: stdout,
                     task: shop_web.instance-0b6e3c52-c1f4-11f1-8a0e-0242ac110002._app.1, text: listening on port 8000}
                older: null
                newer: null
                resume: "2026-12-24T18:00:07.000Z"
                unanswered: []
                tasks_omitted: false
            text/event-stream: {schema: {type: string}}
            text/plain: {schema: {type: string}}
components:
  schemas:
    LogStream: {type: string, enum: [stdout, stderr]}
    LogPage:
      type: object
      required: [lines, older, newer, resume, unanswered, tasks_omitted]
      properties:
        lines: {type: array, items: {$ref: "#/components/schemas/LogLine"}}
        older: {type: [string, "null"], description: "The value of `before` for the previous page, if there may be one."}
        newer: {type: [string, "null"], description: "The value of `after` for the next page, if there may be one."}
        resume: {type: string, description: "A value of `since` that finds all later lines, and repeats a few."}
        unanswered:
          description: The agents whose lines are missing.
          type: array
          items: {$ref: "#/components/schemas/UnansweredAgent"}
        tasks_omitted:
          {type: boolean, description: "Whether tasks were left out, because there are too many or the history cannot be read."}
    LogLine:
      type: object
      required: [id, time, task, host, stream, text]
      properties:
        id: {type: string, description: "Names the line for `before`, `after` and `line`."}
        time: {type: string, description: "In RFC 3339, by the agent's clock."}
        task: {type: string}
        host: {type: string}
        stream: {$ref: "#/components/schemas/LogStream"}
        text: {type: string, description: The line without its line feed. Escape sequences are kept.}
        partial:
          description: A `split` line is very long and goes on in the next line. The task is still writing an `unfinished` line.
          type: string
          enum: [split, unfinished]
    UnansweredAgent:
      type: object
      required: [agent, host, reason]
      properties:
        agent: {type: string}
        host: {type: string}
        reason: {type: string}
