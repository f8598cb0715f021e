//! The engines that answer like Docker's, and then only half work.

use std::fmt;

use bytes::Bytes;
use http::Method;
use serde_json::Value;

use super::Docker;

/// What is not supported about an engine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Caveat {
    /// What will go wrong.
    pub problem: &'static str,
    /// What to do.
    pub cure: &'static str,
}

impl fmt::Display for Caveat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}; {}", self.problem, self.cure)
    }
}

impl Docker {
    /// `None` if the engine is supported, or does not answer.
    pub async fn caveat(&self) -> Option<Caveat> {
        let read = async |path: &str| {
            let (_, body) = self
                .send_versioned("describe itself", Method::GET, path, Bytes::new())
                .await
                .ok()?;
            serde_json::from_slice::<Value>(&body).ok()
        };
        of(&read("/version").await?, &read("/info").await?)
    }
}

fn of(version: &Value, info: &Value) -> Option<Caveat> {
    let has = |option: &str| {
        info["SecurityOptions"].as_array().is_some_and(|all| all.iter().any(|it| it == option))
    };
    let (problem, cure) = if version["Components"][0]["Name"] == "Podman Engine" {
        (
            "Podman is not supported: exec, compose files and the filling of volumes fail with it",
            "run `apt install docker.io`, or install `docker-ce` on the RHEL family",
        )
    } else if has("name=rootless") {
        (
            "a rootless Docker Engine is not supported: the cluster's network and the owners of files in volumes need root",
            "name the system's engine with --docker_socket",
        )
    } else if has("name=selinux") {
        (
            "a Docker Engine with SELinux is not supported: containers may not open their sandboxes and volumes",
            "start dockerd without --selinux-enabled",
        )
    } else {
        return None;
    };
    Some(Caveat { problem, cure })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn podman_a_rootless_engine_and_selinux_are_named() {
        let said = |name, option| {
            of(&json!({"Components": [{"Name": name}]}), &json!({"SecurityOptions": [option]}))
        };
        assert_eq!(said("Engine", "name=apparmor"), None);
        for (name, option, word) in [
            ("Podman Engine", "", "Podman"),
            ("Engine", "name=rootless", "rootless"),
            ("Engine", "name=selinux", "SELinux"),
        ] {
            assert!(said(name, option).unwrap().problem.contains(word));
        }
    }
}
