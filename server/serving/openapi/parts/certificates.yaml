# The certificates with which load balancers serve HTTPS.
x-ports: [8080]
tags: [{name: Certificates, description: The certificates with which load balancers serve HTTPS.}]
paths:
  /ekiden/v1/certificates:
    get:
      operationId: listCertificates
      x-role: operator
      summary: Lists the certificates, including those that are still being ordered.
      responses:
        "200":
          description: The certificates, ordered by their names.
          content: {application/json: {schema: {$ref: "#/components/schemas/CertificateList"}}}
  /ekiden/v1/certificates/{name}:
    parameters:
      - name: name
        in: path
        required: true
        schema: {type: string}
        example: shop
        description: The certificate's name, of letters, digits, dots, hyphens and underscores.
    get:
      operationId: getCertificate
      x-role: operator
      summary: Describes a certificate.
      responses:
        "200":
          description: The certificate, without its key.
          content: {application/json: {schema: {$ref: "#/components/schemas/Certificate"}}}
    put:
      operationId: uploadCertificate
      x-role: operator
      summary: Stores a certificate with its chain and its private key.
      description: The body is PEM text. Its content type does not matter.
      requestBody:
        required: true
        content: {application/octet-stream: {schema: {type: string, format: binary}, example: "@shop.pem"}}
      responses:
        "200":
          description: The certificate is stored.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Certificate"}
              example:
                {name: shop, source: upload, hosts: [www.example.com], expires_at: "2027-04-04T08:15:04.000Z",
                 last_error: null, next_order_at: null}
    delete:
      operationId: deleteCertificate
      x-role: operator
      summary: Deletes a certificate.
      responses:
        "204": {description: The certificate has been deleted.}
  /ekiden/v1/certificate_store:
    get:
      operationId: readCertificateStore
      x-role: balancer
      summary: Gives a load balancer all certificates and their keys, encrypted.
      description: Only balancers and operators may call this.
      parameters:
        - {name: known, in: query, schema: {type: string}, description: The tag that was inside an earlier answer.}
      responses:
        "200":
          description: The whole store.
          content: {application/json: {schema: {$ref: "#/components/schemas/SealedMessage"}}}
        "204": {description: The store still has the known tag.}
    post:
      operationId: writeCertificateStore
      x-role: balancer
      summary: Stores a certificate or the state of an order for a load balancer.
      description: >-
        Only balancers and operators may call this. The body must be encrypted with the cluster secret, or with the key that
        the balancer got when it joined.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/SealedMessage"}, example: {sealed: c2VhbGVk}}}
      responses:
        "204": {description: The record is stored.}
components:
  schemas:
    CertificateList:
      type: object
      required: [certificates]
      properties:
        certificates: {type: array, items: {$ref: "#/components/schemas/Certificate"}}
    Certificate:
      type: object
      required: [name, source, hosts, expires_at, last_error, next_order_at]
      properties:
        name: {type: string}
        source: {$ref: "#/components/schemas/CertificateSource"}
        hosts: {type: array, items: {type: string}, description: The host names that the certificate covers.}
        expires_at: {type: [string, "null"], description: "In RFC 3339, or null until the certificate has been issued."}
        last_error: {type: [string, "null"], description: "Why the last order has failed, or why the certificate cannot be read."}
        next_order_at: {type: [string, "null"], description: "The earliest time of the next order, in RFC 3339."}
    CertificateSource:
      description: A certificate was uploaded, read from a balancer's `--ssl_certs`, or issued by an ACME authority.
      type: string
      enum: [upload, file, acme]
    SealedMessage:
      type: object
      required: [sealed]
      properties:
        sealed: {type: string, description: "An encrypted and authenticated message, in Base64."}
