//! App fields that are not supported yet. Setting such a field to a non-blank value causes an error that names the
//! field.
//!
//! Silently accepting these fields would suggest that they take effect. Where the original Marathon also rejects the
//! input, its error message is used.

use serde_json::Value;
use wire::marathon::PostedApp;

use super::container::is_docker;
use super::is_blank;
use crate::Violations;

/// The message for something that is not supported yet.
pub(super) fn text(what: &str) -> String {
    format!("{what} is not supported yet")
}

/// Reports every field that asks for something unsupported.
pub(super) fn check(posted: &PostedApp, errors: &mut Violations) {
    errors.forbid(posted.tty == Some(true), "/tty", text("tty"));
    check_gpus(posted, errors);
    check_container(posted, errors);
}

/// Reports an error if the app requests GPUs, which are not supported yet.
///
/// Compat: Marathon also refuses `gpus` for Docker containers, which have to request GPUs through Docker options.
fn check_gpus(posted: &PostedApp, errors: &mut Violations) {
    if posted.gpus.is_none_or(|count| count == 0) {
        return;
    }
    if posted.container.as_ref().is_some_and(is_docker) {
        errors.add("/", "GPU resources only work with the Mesos containerizer");
    } else {
        errors.add("/gpus", "GPUs are not supported yet: agents do not offer any");
    }
}

fn refuse(errors: &mut Violations, path: &str, name: &str, value: Option<&Value>) {
    errors.forbid(value.is_some_and(|value| !is_blank(value)), path, text(name));
}

fn check_container(posted: &PostedApp, errors: &mut Violations) {
    let Some(container) = &posted.container else { return };
    refuse(errors, "/container/linuxInfo", "linuxInfo", container.linux_info.as_ref());
    let Some(docker) = &container.docker else { return };
    refuse(errors, "/container/docker/credential", "credential", docker.credential.as_ref());
    let has_config = docker.pull_config.is_some();
    let error = if is_docker(container) {
        "pullConfig is not supported with Docker containerizer".to_owned()
    } else {
        text("pullConfig, like any image in the MESOS containerizer,")
    };
    errors.forbid(has_config, "/container/docker/pullConfig", error);
}
