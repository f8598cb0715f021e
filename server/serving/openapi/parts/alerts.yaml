# Alerts, their mutes and their receivers.
x-ports: [8080]
tags: [{name: Alerts, description: "Concerns that have lasted, and who is told about them."}]
paths:
  /ekiden/v1/alerts:
    get:
      operationId: listAlerts
      x-role: viewer
      summary: Lists the open alerts, and then those that have ended.
      parameters:
        - {name: app, in: query, schema: {type: string}, description: "Selects the alerts that touch this app, job or group."}
        - {name: state, in: query, schema: {type: string, enum: [open, ended]}, description: Selects the alerts in this state.}
        - {name: since_ms, in: query, schema: {type: integer, minimum: 0},
           description: "Leaves out what had ended before this time, in milliseconds since 1970."}
        - {name: limit, in: query, schema: {type: integer, minimum: 0, maximum: 1000, default: 100},
           description: The most alerts to return.}
        - {name: cursor, in: query, schema: {type: string}, description: The value of `next` in the previous page.}
      responses:
        "200":
          description: One page. Open alerts are ordered by urgency, and the others by their end, the latest first.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/AlertList"}
              example: {alerts: [], open: 0, ringing: 0, next: null, problem: null}
  /ekiden/v1/alerts/{alert}:
    get:
      operationId: getAlert
      x-role: viewer
      summary: Shows one alert.
      parameters: [{name: alert, in: path, required: true, schema: {type: integer}, example: 1, description: The alert's id.}]
      responses:
        "200": {description: The alert., content: {application/json: {schema: {$ref: "#/components/schemas/Alert"}}}}
  /ekiden/v1/mutes:
    get:
      operationId: listMutes
      x-role: viewer
      summary: Lists the mutes that are in force.
      responses:
        "200":
          description: The mutes, the oldest first.
          content: {application/json: {schema: {$ref: "#/components/schemas/MuteList"}}}
    post:
      operationId: createMute
      x-role: deployer
      summary: Mutes an alert, an app, a group or a machine for a time.
      description: Deployers may mute their own apps. Everything else needs an operator.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/MuteRequest"}, example: {app: /shop/web, seconds: 3600}}
      responses:
        "200": {description: The mute., content: {application/json: {schema: {$ref: "#/components/schemas/Mute"}}}}
  /ekiden/v1/mutes/{mute}:
    delete:
      operationId: deleteMute
      x-role: deployer
      summary: Ends a mute.
      parameters: [{name: mute, in: path, required: true, schema: {type: integer}, example: 1, description: The mute's id.}]
      responses:
        "204": {description: The mute has ended.}
  /ekiden/v1/receivers:
    get:
      operationId: listReceivers
      x-role: operator
      summary: Lists the receivers of alerts, without their addresses.
      responses:
        "200":
          description: The receivers, by name.
          content: {application/json: {schema: {$ref: "#/components/schemas/ReceiverList"}}}
  /ekiden/v1/receivers/{name}:
    parameters: [{$ref: "#/components/parameters/receiver"}]
    put:
      operationId: putReceiver
      x-role: operator
      summary: Makes a receiver, or changes the settings that are given.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/ReceiverSettings"}
            example: {address: "https://hooks.example.com/alerts", severity: critical}
      responses:
        "200": {description: The receiver., content: {application/json: {schema: {$ref: "#/components/schemas/Receiver"}}}}
    delete:
      operationId: deleteReceiver
      x-role: operator
      summary: Removes a receiver.
      responses:
        "204": {description: The receiver has been removed.}
  /ekiden/v1/receivers/{name}/test:
    parameters: [{$ref: "#/components/parameters/receiver"}]
    post:
      operationId: testReceiver
      x-role: operator
      summary: Sends a test message to a receiver.
      description: Settings in the body are tried, but not stored.
      requestBody:
        content: {application/json: {schema: {$ref: "#/components/schemas/ReceiverSettings"}, example: {}}}
      responses:
        "200":
          description: What the receiver has answered, also if it has refused the message.
          content: {application/json: {schema: {$ref: "#/components/schemas/ReceiverAnswer"}}}
components:
  parameters:
    receiver: {name: name, in: path, required: true, schema: {type: string}, example: on-call, description: The receiver's name.}
  schemas:
    AlertList:
      type: object
      required: [alerts, open, ringing, next, problem]
      properties:
        alerts: {type: array, items: {$ref: "#/components/schemas/Alert"}}
        open: {type: integer, description: How many alerts are open on all pages.}
        ringing: {type: integer, description: How many of the open alerts are neither notices nor muted.}
        next: {type: [string, "null"], description: The `cursor` of the next page.}
        problem: {type: [string, "null"], description: Why alerts that have ended may be missing.}
    Alert:
      description: A concern that has lasted. The concern is as it was last seen, with the highest severity that it has had.
      type: object
      required: [id, concern, opened_ms, ended_ms, count, effects, sent, muted_until_ms]
      properties:
        id: {type: integer, description: Later alerts have higher ids.}
        concern: {$ref: "#/components/schemas/Concern"}
        opened_ms: {type: integer, description: "When the concern was first seen, in milliseconds since 1970."}
        ended_ms: {type: [integer, "null"], description: Since when the concern has been gone.}
        count: {type: integer, description: "How many tasks or runs have failed, or else how often the concern has come back."}
        effects:
          {type: array, items: {$ref: "#/components/schemas/AlertEffect"}, description: What a lost machine has taken with it.}
        sent: {type: array, items: {$ref: "#/components/schemas/AlertMessage"}, description: What each receiver was last told.}
        muted_until_ms: {type: [integer, "null"], description: "Until when the alert is muted, or was when it ended."}
    AlertEffect:
      description: An app, a master or a balancer that was on a lost machine.
      type: object
      required: [subject, cause, is_over]
      properties:
        subject: {$ref: "#/components/schemas/ConcernSubject"}
        cause:
          description: It is null for an app whose instances were simply replaced.
          oneOf: [{$ref: "#/components/schemas/ConcernCause"}, {type: "null"}]
        is_over: {type: boolean, description: Whether the subject has recovered.}
    AlertMessage:
      description: A message that a receiver has accepted.
      type: object
      required: [receiver, at_ms, severity, is_over]
      properties:
        receiver: {type: string}
        at_ms: {type: integer}
        severity: {$ref: "#/components/schemas/Severity"}
        is_over: {type: boolean, description: Whether the message said that the alert is over.}
    MuteRequest:
      description: Names exactly one of `alert`, `app` and `host`.
      type: object
      additionalProperties: false
      required: [seconds]
      properties:
        alert: {type: integer, description: The id of an open alert. The mute also holds if its concern ends and comes back.}
        app: {type: string, description: "An app, a job or a group. `/` mutes everything, machines too."}
        host: {type: string, description: The host name of a machine.}
        seconds: {type: integer, minimum: 1, maximum: 2592000, description: How long the mute lasts.}
    MuteList:
      type: object
      required: [mutes]
      properties:
        mutes: {type: array, items: {$ref: "#/components/schemas/Mute"}}
    Mute:
      description: A time in which no receiver hears of something new.
      type: object
      required: [id, target, until_ms, by]
      properties:
        id: {type: integer}
        target: {$ref: "#/components/schemas/MuteTarget"}
        until_ms: {type: integer, description: "When the mute ends, in milliseconds since 1970."}
        by: {type: [string, "null"], description: The user who has set the mute.}
    MuteTarget:
      description: What is muted. The type decides which other members are present.
      type: object
      required: [type]
      properties:
        type: {type: string, enum: [alert, app, host]}
        id: {type: [string, integer], description: "The id of the alert, or of the app, job or group."}
        subject: {$ref: "#/components/schemas/ConcernSubject"}
        key: {type: string, description: What all alerts of the muted concern have in common.}
        host: {type: string}
    ReceiverKind:
      description: How a receiver is told. A `heartbeat` gets no alerts, but a request every minute while the cluster works.
      type: string
      enum: [webhook, mail, slack, discord, telegram, teams, ntfy, gotify, dingtalk, feishu, wecom, heartbeat]
    ReceiverSettings:
      description: What is left out stays as it is, and an empty text or list clears a setting.
      type: object
      additionalProperties: false
      properties:
        address:
          description: A URL. For mail it is `smtp://USER:PASSWORD@HOST:PORT`, which requires STARTTLS, or the same with `smtps`.
          type: string
        kind: {$ref: "#/components/schemas/ReceiverKind"}
        secret:
          description: The key that signs requests, a token, or the SMTP password. It is dropped when the address gets another host.
          type: string
        headers:
          description: "Further headers of each request, as `Name: value`. They are dropped as the secret is."
          type: array
          items: {type: string}
        ca: {type: string, description: "The server's own certificate, or that of a private authority which has signed it, as PEM."}
        from: {type: string, description: The sender of mail. By default it is the SMTP user.}
        to: {type: array, items: {type: string}, description: The recipients of mail.}
        groups:
          description: Selects the alerts that touch these groups, apps or jobs. Without any, the receiver gets all alerts.
          type: array
          items: {type: string}
        severity: {$ref: "#/components/schemas/Severity"}
        language: {type: string, description: "`en` or `zh-CN`."}
        logs: {type: boolean, description: Whether messages have the last lines of a task. At first they do not.}
        console_url: {type: string, description: Where readers reach the application console. By default links go to the leader.}
    ReceiverList:
      type: object
      required: [receivers]
      properties:
        receivers: {type: array, items: {$ref: "#/components/schemas/Receiver"}}
    Receiver:
      description: A receiver without its secrets. It gets the alerts of at least its severity.
      type: object
      required:
        [name, kind, host, has_secret, has_ca, from, to, groups, severity, language, logs, console_url, created_ms,
         delivered_ms, problem, failing_since_ms]
      properties:
        name: {type: string}
        kind: {$ref: "#/components/schemas/ReceiverKind"}
        host: {type: string, description: The host of the address. The rest of the address is a secret.}
        has_secret: {type: boolean}
        has_ca: {type: boolean}
        headers: {type: array, items: {type: string}, description: "The names of its further headers, if it has any."}
        from: {type: [string, "null"]}
        to: {type: array, items: {type: string}}
        groups: {type: array, items: {type: string}}
        severity: {$ref: "#/components/schemas/Severity"}
        language: {type: string}
        logs: {type: boolean}
        console_url: {type: [string, "null"]}
        created_ms: {type: integer, description: When the receiver was made. It is told nothing that had ended by then.}
        delivered_ms: {type: [integer, "null"], description: When the receiver last accepted a message.}
        problem: {type: [string, "null"], description: "Why the latest message has not arrived, or not whole."}
        failing_since_ms: {type: [integer, "null"], description: Since when messages have failed more than once in a row.}
    ReceiverAnswer:
      type: object
      required: [is_delivered, answer]
      properties:
        is_delivered: {type: boolean}
        answer: {type: string, description: "What the receiver has answered, or why it could not be reached."}
        problem: {type: string, description: "What was refused of a message that has arrived: a recipient, or its whole length."}
