# Terminals in running tasks.
x-ports: [8080]
tags: [{name: Terminals, description: Programs that run inside a task while a client is connected.}]
paths:
  /ekiden/v1/terminal:
    get:
      operationId: openTerminal
      x-role: deployer
      summary: Opens a WebSocket that carries a terminal in an instance.
      description: >-
        Binary messages carry the input and the output, and text messages are JSON. The client begins with
        `{"open": {"agent": "ID", "task": "ID", "command": "sh", "size": {"rows": 24, "columns": 80}}}`, and may later send
        `{"resize": {"rows": 40, "columns": 120}}`. The master answers `{"opened": {}}`, and its last message is
        `{"ended": {"reason": "exited", "status": 0, "message": "…"}}`. A caller whose role is too low is refused by such a last
        message too, because browsers hide the answer to a handshake that fails.
      responses:
        "101": {description: The WebSocket is open.}
