# The head of each port's document. `tags` names the topics that come first; the others follow in the order of their names.
8080:
  openapi: 3.1.0
  info:
    title: Ekiden's API for apps
    description: >-
      Port 8080 of the masters has the API of Marathon 1.11, those of Metronome and Chronos, and Ekiden's own below
      `/ekiden/v1`. Every master answers, and passes the request on to the leader. Every GET of Marathon but the event
      stream also answers HEAD, and `?pretty` indents its JSON. Once there are accounts, a request without credentials
      gets 401, and a request that the user's role does not allow gets 403.
  security: [{token: []}, {password: []}, {session: []}, {}]
  tags: [Apps, Tasks of apps, Deployments, Logs, Projects, Groups, Pods, Jobs, Secrets, Domains, Volumes, Alerts]
5050:
  openapi: 3.1.0
  info:
    title: Ekiden's API for the cluster
    description: >-
      Port 5050 of the masters has the API of the Mesos 1.11 master, and Ekiden's own below `/ekiden/v1`. A master that
      does not lead redirects the requests of Mesos to the leader with 307. Once there are accounts, a request without
      credentials gets 401, and a request that the user's role does not allow gets 403.
  security: [{token: []}, {password: []}, {session: []}, {}]
  x-redirects: true
  tags: [Users, Machines, Masters, Maintenance, Backups]
