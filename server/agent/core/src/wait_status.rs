//! How a task's process ended, in the encoding of wait(2).
//!
//! The journal keeps it in a label of the task's last status update.

use model::protocol::OwnLabel;
use proto::mesos::v1;

use crate::process_task::signal_name;

/// The exit code times 256, or the number of the signal that ended the command; `None` if neither is known.
pub(crate) fn of(status: &v1::TaskStatus) -> Option<i32> {
    match &status.labels {
        Some(labels) => OwnLabel::WaitStatus.value_in(Some(labels))?.parse().ok(),
        None => of_message(status.message()),
    }
}

/// Compat: the updates that versions before 0.29.0 have written have no labels.
fn of_message(message: &str) -> Option<i32> {
    let clause = message.split([':', ';']).next()?;
    if let Some(name) = clause.strip_prefix("Command terminated with signal ") {
        return (1..=64).find(|signal| signal_name(*signal) == name);
    }
    let code: u8 = clause.split_once(" exited with status ")?.1.parse().ok()?;
    Some(i32::from(code) << 8)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::container::ProcessExit;
    use crate::process_task::ending;

    #[test]
    fn the_label_of_an_exit_or_else_its_message_gives_its_wait_status() {
        let status = |exit: ProcessExit| {
            let change = ending(&exit, false);
            let labelled = v1::TaskStatus { labels: change.labels(), ..Default::default() };
            let earlier = v1::TaskStatus { message: change.message, ..Default::default() };
            assert_eq!(of(&labelled), of(&earlier));
            of(&labelled)
        };
        for number in 1..=64 {
            assert_eq!(status(ProcessExit::Signaled(number)), Some(number));
            assert_eq!(status(ProcessExit::Exited(number)), Some(number << 8));
        }
        let end = Box::new(ProcessExit::Exited(0));
        assert_eq!(status(ProcessExit::OutOfProcesses { end, limit: 1, refused: 1 }), Some(0));
        assert_eq!(status(ProcessExit::Failed("tar exited with status 2".to_owned())), None);
    }
}
