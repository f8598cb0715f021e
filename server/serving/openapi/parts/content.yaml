# The cluster's store of images and files, and the questions about images and folders that agents answer.
x-ports: [8080]
tags:
  - name: Images and files
    description: The images and trees of files that `ekiden deploy` uploads, and that the agents keep for the cluster.
paths:
  /ekiden/v1/content:
    get:
      operationId: listContent
      x-role: viewer
      summary: Lists the images and files in the cluster's store, and the data that ties apps to machines.
      parameters:
        - {name: group, in: query, schema: {type: string}, description: Lists only what this group has uploaded or uses.}
      responses:
        "200":
          description: What the store has.
          content: {application/json: {schema: {$ref: "#/components/schemas/ContentListing"}}}
  /ekiden/v1/content/{root}:
    parameters: [{$ref: "#/components/parameters/root"}]
    put:
      operationId: claimContent
      x-role: deployer
      summary: Claims an image or a tree of files for a group.
      description: While the answer is 202, upload the blobs that it names and repeat the claim.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/ContentClaim"}
            example: {group: /shop, name: ekiden.invalid/shop/web}
      responses:
        "200":
          description: Two agents hold the item, or all agents that can.
          content: {application/json: {schema: {$ref: "#/components/schemas/ContentItem"}}}
        "202":
          description: These blobs have to be uploaded first.
          content: {application/json: {schema: {$ref: "#/components/schemas/ContentLack"}}}
    delete:
      operationId: removeImage
      x-role: deployer
      summary: Removes a pushed image.
      parameters:
        - name: name
          in: query
          required: true
          schema: {type: string}
          example: "ekiden.invalid/shop/web:1.4"
          description: The image's name with its tag.
      responses:
        "204": {description: The name has been removed.}
  /ekiden/v1/content/{root}/blobs:
    parameters: [{$ref: "#/components/parameters/root"}]
    post:
      operationId: uploadBlobs
      x-role: deployer
      summary: Uploads blobs that a claim lacks.
      description: >-
        The body is a tar archive, which may be compressed with gzip. Each member is named by the 64 digits of its SHA-256.
        An interrupted request keeps what has arrived, and a member named `DIGITS.OFFSET` has the bytes from that offset on.
      parameters:
        - {name: group, in: query, required: true, schema: {type: string}, example: /shop, description: As in the claim.}
        - name: agent
          in: query
          required: true
          schema: {type: string}
          example: 5c1e7a52-8d0b-4f6e-9a37-2b4d6f8e0c19-S0
          description: As in the answer to the claim.
      requestBody:
        required: true
        content: {application/octet-stream: {schema: {type: string, format: binary}, example: "@blobs.tar"}}
      responses:
        "204": {description: The agent has the blobs.}
  /ekiden/v1/content/{root}/blobs/{blob}:
    parameters:
      - {$ref: "#/components/parameters/root"}
      - name: blob
        in: path
        required: true
        schema: {type: string}
        example: "sha256:3f2a91c03f2a91c03f2a91c03f2a91c03f2a91c03f2a91c03f2a91c03f2a91c0"
        description: The digest of one of the tree's files, or the root again for the list of files.
    get:
      operationId: getBlob
      x-role: deployer
      summary: Returns a file of a tree, or the tree's list of files.
      responses:
        "200":
          description: The bytes.
          content: {application/octet-stream: {schema: {type: string, format: binary}}}
  /ekiden/v1/images/lookup:
    post:
      operationId: lookUpImage
      x-role: deployer
      summary: Asks the agents what the name of an image means.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/ImageLookup"}
            example: {app: /shop/web, image: "nginx:1.27"}
      responses:
        "200":
          description: The image. If there is none, the answer is 404 with the message of the Docker Engine.
          content: {application/json: {schema: {$ref: "#/components/schemas/FoundImage"}}}
  /ekiden/v1/folders/compare:
    post:
      operationId: compareFolder
      x-role: deployer
      summary: Lists what a tree would change in a folder that a program has written to, and sets whether deploys may.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/FolderCompare"}
            example:
              {app: /shop/web,
               host_path: "volume:folder.html@sha256:3f2a91c03f2a91c03f2a91c03f2a91c03f2a91c03f2a91c03f2a91c03f2a91c0"}
      responses:
        "200":
          description: "The folder's policy, the changes and the conflicts."
          content: {application/json: {schema: {$ref: "#/components/schemas/FolderComparisons"}}}
components:
  parameters:
    root:
      name: root
      in: path
      required: true
      schema: {type: string}
      example: "sha256:3f2a91c03f2a91c03f2a91c03f2a91c03f2a91c03f2a91c03f2a91c03f2a91c0"
      description: The digest of an image's manifest, or of a tree's list of files.
  schemas:
    ContentListing:
      type: object
      required: [unavailable, items, ties, platforms]
      properties:
        unavailable: {type: [string, "null"], description: Why the store takes no upload now.}
        items: {type: array, items: {$ref: "#/components/schemas/ContentItem"}, description: The newest item comes first.}
        ties: {type: array, items: {$ref: "#/components/schemas/Tie"}}
        platforms: {type: array, items: {type: string}, description: "What the agents' engines run, such as `linux/amd64`."}
    ContentItem:
      description: An image, or a tree of files.
      type: object
      required: [digest, bytes, image, names, hosts, is_offsite, used_by, problem]
      properties:
        digest: {type: string, description: The digest of the item's root.}
        bytes: {type: integer}
        image: {oneOf: [{$ref: "#/components/schemas/ImageFacts"}, {type: "null"}], description: Null for a tree.}
        names:
          description: Empty if the item was found on an agent, and nobody has uploaded it since.
          type: array
          items: {$ref: "#/components/schemas/ContentName"}
        hosts: {type: array, items: {type: string}, description: The agents that hold the item and can be reached.}
        is_offsite: {type: boolean, description: Whether the off-site repository has the item.}
        used_by: {type: array, items: {type: string}, description: The apps and jobs whose present definitions name the item.}
        problem: {type: [string, "null"], description: Why a copy could not be made.}
    ImageFacts:
      type: object
      required: [platform, volumes]
      properties:
        platform: {type: string, description: Such as `linux/amd64`.}
        volumes: {type: array, items: {type: string}, description: The paths of the image's `VOLUME`s.}
    ContentName:
      description: The name under which a group has uploaded an item.
      type: object
      required: [group, name, is_pushed, source, at_ms]
      properties:
        group: {type: string}
        name: {type: string}
        is_pushed: {type: boolean, description: Whether the item stays until somebody removes it.}
        source: {type: [string, "null"], description: As in the claim.}
        at_ms: {type: integer, description: "When the item was claimed, in milliseconds since 1970."}
    ContentClaim:
      type: object
      required: [group, name]
      additionalProperties: false
      properties:
        group: {type: string, description: "A group, or the id of an app that is in no group."}
        name:
          description: >-
            The name of an image begins with `ekiden.invalid/` and lies within the group. A tree may have any other name.
          type: string
        is_pushed: {type: boolean, default: false, description: Whether an image stays until somebody removes it.}
        platform:
          description: The platform of an image, so that an image for other processors is refused before its upload.
          type: [string, "null"]
        source: {type: [string, "null"], description: The id that the uploader's Docker Engine has for an image.}
    ContentLack:
      type: object
      required: [agent, blobs]
      properties:
        agent: {type: string, description: The id of the agent that takes the upload.}
        blobs: {type: array, items: {$ref: "#/components/schemas/MissingBlob"}}
    MissingBlob:
      type: object
      required: [digest, offset]
      properties:
        digest: {type: string}
        offset: {type: integer, description: How many of the blob's bytes have arrived.}
    Tie:
      description: Data that a writable folder or an image's `VOLUME` has left on one machine, and that keeps an app there.
      type: object
      required: [app, host, volume, folder]
      properties:
        app: {type: string}
        host: {type: string}
        volume:
          description: The path of the named volume that has the data, or null if each instance has its own.
          type: [string, "null"]
        folder: {type: [string, "null"], description: "Where the folders of instances are on the machine, if they are from before 0.33.0 and have yet to become volumes."}
    ImageLookup:
      type: object
      required: [app, image]
      additionalProperties: false
      properties:
        app: {type: string, description: The app or job that needs the image. Its agents are asked first.}
        image: {type: string}
        platform: {type: [string, "null"]}
        pull: {type: string, enum: [never, missing, always], default: missing, description: When a registry is asked.}
    FoundImage:
      type: object
      required: [digest, image, healthcheck]
      properties:
        digest:
          {type: [string, "null"], description: "What the image's registry calls it, or null if it has come from no registry."}
        image: {$ref: "#/components/schemas/ImageFacts"}
        healthcheck:
          description: The member `Healthcheck` of the image's configuration, in Docker's format, or null if no agent has told.
          type: [object, "null"]
          x-free-form: true
    FolderCompare:
      type: object
      required: [app, host_path]
      additionalProperties: false
      properties:
        app: {type: string, description: "An app or a job that mounts the folder, or is going to."}
        host_path: {type: string, description: "`volume:NAME@DIGEST` or `copy:NAME@DIGEST`, as in the definition."}
        policy:
          description: Is stored first. With `keep`, no deploy changes the written folder. With `sync`, each brings its changes.
          type: string
          enum: [keep, sync]
        overwrite: {type: boolean, default: false, description: Whether the tree's files replace the conflicts now. Needs `sync`.}
    FolderComparisons:
      type: object
      required: [policy, written]
      properties:
        policy: {type: [string, "null"], enum: [keep, sync, null], description: Null until somebody has chosen.}
        written:
          description: One entry for each machine on which a program has written to the folder.
          type: array
          items: {$ref: "#/components/schemas/FolderComparison"}
    FolderComparison:
      type: object
      required: [host, changes, change_count, conflicts, count]
      properties:
        host: {type: string}
        changes: {type: array, items: {type: string}, description: "The first 100 paths that the tree would add, replace or remove."}
        change_count: {type: integer, description: How many changes there are in all.}
        conflicts: {type: array, items: {type: string}, description: The first 100 paths that both a program and the tree have changed.}
        count: {type: integer, description: How many conflicts there are in all.}
