//! Whether an agent is the right kind of machine for a definition, whatever it has free.

use model::lacks::Lack;
use model::{Attributes, Resources, Scalar};
use run_spec::RunSpec;

use crate::RejectReason;
use crate::offer::{DETACHED, REGION, REMOTE};

/// With this label set to `restricted`, what needs no GPU stays off the agents that have a free one.
const GPU_LABEL: &str = "GPU_SCHEDULING_BEHAVIOR";

/// Why the agent cannot run `spec`, or should not.
pub(crate) fn objection(spec: &RunSpec, attributes: &Attributes) -> Option<RejectReason> {
    let lacks = |lack: Lack| lack.is_in(attributes);
    let has_command = || spec.workloads().iter().any(|it| it.image().is_none());
    let names_region = || spec.constraints().iter().any(|it| it.field == REGION);
    if lacks(Lack::Docker) && spec.needs_engine() {
        Some(RejectReason::NoDockerEngine)
    } else if lacks(Lack::Commands) && has_command() {
        Some(RejectReason::NoMesosContainerizer)
    } else if lacks(Lack::Upgrade) {
        Some(RejectReason::AgentTooOld)
    } else if spec.is_attached() && attributes.get(DETACHED).is_some() {
        Some(RejectReason::NoClusterNetwork)
    } else if attributes.get(REMOTE).is_some() && !names_region() {
        Some(RejectReason::RemoteRegion)
    } else {
        None
    }
}

pub(crate) fn wastes_gpus(spec: &RunSpec, free: &Resources) -> bool {
    free.gpus() > Scalar::ZERO
        && spec.gpus() == Scalar::ZERO
        && spec.labels().get(GPU_LABEL).is_some_and(|it| it == "restricted")
}
