//! Initial definitions for new apps.

const BLANK: &str = "{\n  \"id\": \"\",\n  \"cpus\": 1,\n  \"mem\": 128,\n  \"instances\": 1\n}\n";
const NGINX: &str = r#"{
  "id": "nginx",
  "cpus": 0.2,
  "mem": 32,
  "instances": 1,
  "constraints": [["hostname", "UNIQUE"]],
  "container": {
    "type": "DOCKER",
    "docker": {
      "image": "docker.io/nginx"
    },
    "portMappings": [
      { "containerPort": 80, "hostPort": 0, "protocol": "tcp" }
    ]
  },
  "networks": [{ "mode": "container/bridge" }]
}
"#;
const TOMCAT: &str = r#"{
  "id": "tomcat",
  "cpus": 1,
  "mem": 128,
  "instances": 1,
  "container": {
    "type": "DOCKER",
    "docker": {
      "image": "docker.io/tomcat"
    },
    "portMappings": [
      { "containerPort": 8080, "hostPort": 0, "protocol": "tcp" }
    ]
  },
  "networks": [{ "mode": "container/bridge" }]
}
"#;

const JOB: &str =
    "{\n  \"id\": \"\",\n  \"task\": {\n    \"cpus\": 0.1,\n    \"mem\": 128\n  }\n}\n";

/// For a group whose members find each other by name.
const ATTACHED: &str = r#"{
  "id": "",
  "cpus": 1,
  "mem": 128,
  "instances": 1,
  "networks": [{ "mode": "container", "name": "ekiden" }]
}
"#;
const ATTACHED_JOB: &str = r#"{
  "id": "",
  "task": {
    "cpus": 0.1,
    "mem": 128,
    "networks": [{ "mode": "container", "name": "ekiden" }]
  }
}
"#;

const POD: &str = r#"{
  "id": "site",
  "scaling": { "kind": "fixed", "instances": 1 },
  "containers": [
    {
      "name": "web",
      "image": { "kind": "DOCKER", "id": "docker.io/nginx" },
      "resources": { "cpus": 0.2, "mem": 32 },
      "endpoints": [{ "name": "http", "containerPort": 80, "hostPort": 0 }],
      "volumeMounts": [{ "name": "pages", "mountPath": "/usr/share/nginx/html" }]
    },
    {
      "name": "clock",
      "image": { "kind": "DOCKER", "id": "docker.io/busybox" },
      "exec": { "command": { "shell": "while date | tee /pages/index.html; do sleep 5; done" } },
      "resources": { "cpus": 0.1, "mem": 32 },
      "volumeMounts": [{ "name": "pages", "mountPath": "/pages" }]
    }
  ],
  "volumes": [{ "name": "pages" }],
  "networks": [{ "mode": "container/bridge" }]
}
"#;

/// Returns the named template, or a minimal definition if the name is unknown.
pub fn template(name: &str) -> &'static str {
    match name {
        "nginx" => NGINX,
        "tomcat" => TOMCAT,
        "pod" => POD,
        "job" => JOB,
        "attached" => ATTACHED,
        "attached-job" => ATTACHED_JOB,
        _ => BLANK,
    }
}
