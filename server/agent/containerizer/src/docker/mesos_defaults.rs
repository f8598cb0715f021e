//! Settles what the specification of a MESOS image leaves open, from the image and the host.
//!
//! Source: apache/mesos: src/slave/containerizer/mesos/isolators/docker/runtime.cpp.

use agent_core::container::ContainerSpec;
use bollard::models::ImageConfig;
use bollard::query_parameters::InspectImageOptions;

use super::Docker;
use crate::{Error, account};

impl Docker {
    pub(super) async fn with_mesos_defaults(
        &self,
        spec: &ContainerSpec,
    ) -> Result<ContainerSpec, Error> {
        let (mut spec, limit) = (spec.clone(), self.config.call_timeout);
        let operation = format!("create container `{}`", spec.name);
        let image = self
            .call(&operation, limit, async |it| {
                it.inspect_image(&spec.image, None::<InspectImageOptions>).await
            })
            .await?;
        follow_image(&mut spec, image.config.unwrap_or_default());
        if let Some(user) = &spec.options.user {
            let failed = |error| Error::Launch {
                message: format!("could not look up user `{user}`: {error}"),
            };
            // Compat: Mesos fails if the host has no such user. Here the engine then looks in the image.
            if let Some(found) = account::find(user).await.map_err(failed)? {
                spec.options.user = Some(format!("{}:{}", found.user, found.group));
                spec.options.groups.extend(found.groups.iter().skip(1).map(u32::to_string));
            }
        }
        Ok(spec)
    }
}

fn follow_image(spec: &mut ContainerSpec, image: ImageConfig) {
    if image.working_dir.unwrap_or_default().is_empty() {
        spec.options.working_directory = Some(spec.sandbox_mount.clone());
    }
    let has_entry_point =
        spec.entrypoint.is_some() || !image.entrypoint.unwrap_or_default().is_empty();
    if !has_entry_point && !spec.arguments.is_empty() {
        spec.arguments.splice(..0, image.cmd.into_iter().flatten().take(1));
    }
}
