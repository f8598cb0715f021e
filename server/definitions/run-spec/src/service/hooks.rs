//! `service.hooks`: commands that run in the container after its start and before its stop.

use model::hooks::Hooks;

use super::is_default;
use super::mounts::runs_in_engine;
use crate::{RunSpec, Violations};

/// They travel in a label of each task.
const MAX_BYTES: usize = 65_536;

pub(super) fn check(hooks: &Hooks, spec: &RunSpec, errors: &mut Violations) {
    if is_default(hooks) {
        return;
    }
    errors.forbid(
        !runs_in_engine(spec),
        "/service/hooks",
        "needs a container of the type DOCKER, without a custom executor",
    );
    let bytes = model::copying::encode(hooks).len();
    errors.forbid(
        bytes > MAX_BYTES,
        "/service/hooks",
        format!("may have {MAX_BYTES} bytes, got {bytes}; put long scripts into `configFiles`"),
    );
    for (name, list) in [("postStart", &hooks.post_start), ("preStop", &hooks.pre_stop)] {
        errors.forbid(
            list.iter().any(|it| it.program().is_empty()),
            format!("/service/hooks/{name}"),
            "each `command` needs a program",
        );
    }
}
