# What several parts refer to.
components:
  securitySchemes:
    token: {type: http, scheme: bearer, description: A token of a user.}
    password: {type: http, scheme: basic, description: "A user, or a principal from the server's flags."}
    session:
      {type: apiKey, in: cookie, name: ekiden_session,
       description: "Set by the sign-in page, for the consoles. Over HTTPS its name is __Host-ekiden_session."}
  parameters:
    app:
      {name: app, in: path, required: true, schema: {type: string}, example: shop/web,
       description: "The app's id. Its slashes may be escaped or not."}
    force:
      {name: force, in: query, schema: {type: boolean, default: false},
       description: Replaces a running deployment that has locked the same apps.}
  responses:
    Error:
      description: The request was refused, and nothing has changed.
      content:
        application/json: {schema: {$ref: "#/components/schemas/Error"}}
        text/plain: {schema: {type: string}}
  schemas:
    Error:
      type: object
      required: [message]
      properties:
        message: {type: string}
        code: {type: string, description: "The reason for programs, such as `app_exists:/web`. Only some errors have it."}
        details:
          description: What is wrong with each member of the body.
          type: [array, string]
          items:
            type: object
            properties:
              path: {type: string}
              errors: {type: array, items: {type: string}}
              explanations: {type: array, items: {type: string}}
              codes: {type: array, items: {type: string}}
        deployments:
          description: The deployments that hold a lock.
          type: array
          items: {type: object, properties: {id: {type: string}}}
