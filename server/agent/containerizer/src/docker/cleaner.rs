//! Deletes the files that containers have made as root, for a user who may only use the engine.

use std::path::Path;

use agent_core::container::HOLDER_PROGRAM;
use http::Method;
use serde_json::{Value, json};

use super::Docker;
use crate::{Containerizer as _, Error};

/// Made from the executor's program, like the holder's.
const IMAGE: &str = "localhost/ekiden-cleaner:1";

impl Docker {
    /// Deletes as much as it can of what is in `folder`, which must be absolute.
    ///
    /// # Errors
    /// When the engine does not answer or refuses.
    pub async fn empty_folder(&self, folder: &Path) -> Result<(), Error> {
        self.provide_own_image(IMAGE).await?;
        let operation = format!("empty `{}`", folder.display());
        let post = async |path: String, body: String| {
            let (status, answer) =
                self.send_versioned(&operation, Method::POST, &path, body.into()).await?;
            if status.is_success() {
                Ok(answer)
            } else {
                Err(self.refused(&operation, status, &answer))
            }
        };
        let mounts =
            json!([{"Type": "bind", "Source": folder.to_string_lossy(), "Target": "/folder"}]);
        let body = json!({
            "Image": IMAGE, "Cmd": [HOLDER_PROGRAM, "empty", "/folder"],
            "HostConfig": {"Mounts": mounts, "NetworkMode": "none"},
        });
        let created = post("/containers/create".to_owned(), body.to_string()).await?;
        let created: Value = serde_json::from_slice(&created).unwrap_or_default();
        let id = created["Id"].as_str().unwrap_or_default();
        let started = post(format!("/containers/{id}/start"), String::new()).await;
        if started.is_ok() {
            self.wait(id).await;
        }
        started.and(self.remove(id).await)
    }
}
