//! A one-off container belongs to the client that attaches to it. Its output goes nowhere else, and nothing of it stays.

use model::protocol::OwnLabel;
use proto::mesos::v1::TaskInfo;

use crate::launch::{Launch, Spec};

pub(crate) fn is_marked(task: &TaskInfo) -> bool {
    OwnLabel::OneOff.value_in(task.labels.as_ref()).is_some()
}

/// Changes the container of `task`, if that is a one-off.
pub(crate) fn apply(task: &TaskInfo, spec: &mut Spec) {
    if let Spec::Docker(spec) = spec
        && is_marked(task)
    {
        let options = &mut spec.options;
        (options.is_one_off, options.has_stdin) = (true, true);
        // The output may be a dump of gigabytes, or echo a password.
        options.log_driver = Some("none".to_owned());
        options.log_options.clear();
    }
}

impl Launch {
    /// Whether its start waits for a client.
    pub(crate) fn is_one_off(&self) -> bool {
        matches!(&self.spec, Spec::Docker(it) if it.options.is_one_off)
    }
}
