# Marathon's events, as a stream and as webhooks.
x-ports: [8080]
tags: [{name: Events, description: "Marathon reports each change of apps, deployments, tasks and their health as an event."}]
paths:
  /v2/events:
    get:
      operationId: streamEvents
      x-role: viewer
      summary: Streams the events from now on.
      description: "The request needs the header `Accept: text/event-stream`. A reader that falls behind is disconnected."
      parameters:
        - name: event_type
          in: query
          description: Sends only the events of these types.
          schema: {type: array, items: {$ref: "#/components/schemas/MarathonEventType"}}
        - {name: plan-format, in: query, schema: {type: string, enum: [light]},
           description: Leaves the groups before and after the change out of the events of deployments.}
      responses:
        "200":
          description: Server-sent events. The data of each event is a JSON object with `eventType` and `timestamp`.
          content: {text/event-stream: {schema: {type: string}}}
        "302": {description: This master does not lead. The header `Location` names the leader's stream.}
  /v2/eventSubscriptions:
    get:
      operationId: listWebhooks
      x-role: operator
      summary: Lists the addresses to which events are posted.
      description: The masters need the flag `--event_subscriber http_callback`.
      responses:
        "200":
          description: The addresses, with their passwords masked.
          content: {application/json: {schema: {$ref: "#/components/schemas/WebhookList"}}}
    post:
      operationId: addWebhook
      x-role: operator
      summary: Registers an address to which every event is posted.
      description: The masters need the flag `--event_subscriber http_callback`.
      parameters: [{$ref: "#/components/parameters/callbackUrl"}]
      responses:
        "200":
          description: The address is registered.
          content: {application/json: {schema: {$ref: "#/components/schemas/WebhookEvent"}}}
    delete:
      operationId: removeWebhook
      x-role: operator
      summary: Removes an address to which events are posted.
      description: The masters need the flag `--event_subscriber http_callback`.
      parameters: [{$ref: "#/components/parameters/callbackUrl"}]
      responses:
        "200":
          description: The address is not registered any more.
          content: {application/json: {schema: {$ref: "#/components/schemas/WebhookEvent"}}}
components:
  parameters:
    callbackUrl:
      {name: callbackUrl, in: query, required: true, schema: {type: string, maxLength: 2048},
       example: "https://hooks.example.com/marathon", description: An address with `http` or `https`.}
  schemas:
    MarathonEventType:
      type: string
      enum:
        [api_post_event, pod_created_event, pod_updated_event, pod_deleted_event, app_terminated_event, status_update_event,
         instance_changed_event, unknown_instance_terminated_event, instance_health_changed_event, add_health_check_event,
         remove_health_check_event, failed_health_check_event, health_status_changed_event, unhealthy_instance_kill_event,
         group_change_success, group_change_failed, deployment_info, deployment_step_success, deployment_step_failure,
         deployment_success, deployment_failed, scheduler_registered_event, scheduler_reregistered_event,
         scheduler_disconnected_event, event_stream_attached, event_stream_detached, subscribe_event, unsubscribe_event,
         framework_message_event]
    WebhookList:
      type: object
      required: [callbackUrls]
      properties:
        callbackUrls: {type: array, items: {type: string}}
    WebhookEvent:
      type: object
      required: [eventType, callbackUrl, clientIp, timestamp]
      properties:
        eventType: {type: string, enum: [subscribe_event, unsubscribe_event]}
        callbackUrl: {type: string}
        clientIp: {type: string, description: The caller's address.}
        timestamp: {type: string}
