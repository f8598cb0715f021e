//! What the task of a job has beyond that of an app.

use model::FrameworkId;
use model::protocol::OwnLabel;
use proto::mesos::v1;

use crate::dialect::{chronos, dotted};
use crate::{Attempt, Definition, Run, Trigger};

pub(crate) fn complete(
    info: &mut v1::TaskInfo,
    job: &Definition,
    (run, attempt): (&Run, &Attempt),
    keeper: Option<&FrameworkId>,
) {
    let labels = &mut info.labels.get_or_insert_default().labels;
    labels.retain(|it| it.key != OwnLabel::NetworkKeeper.key());
    let label = |id: &FrameworkId| v1::Label {
        key: OwnLabel::NetworkKeeper.key().to_owned(),
        value: Some(id.to_string()),
    };
    labels.extend(keeper.filter(|_| attempt.is_attached).map(label));

    labels.extend(job.is_one_off().then(|| v1::Label {
        key: OwnLabel::OneOff.key().to_owned(),
        value: Some("true".to_owned()),
    }));

    let command = info.command.get_or_insert_default();
    if let Trigger::User { arguments: Some(text), .. } = &run.trigger {
        match &mut command.value {
            Some(line) if command.shell == Some(true) => *line = format!("{line} {text}"),
            Some(_) | None => command.arguments.extend(text.split_whitespace().map(str::to_owned)),
        }
    }

    let own = [
        ("EKIDEN_JOB_ID", job.id().to_string()),
        ("EKIDEN_RUN_ID", run.id.clone()),
        ("EKIDEN_RUN_NUMBER", run.number.to_string()),
        ("EKIDEN_RUN_DUE", run.due_at.to_string()),
        ("EKIDEN_RUN_ATTEMPT", attempt.number.to_string()),
        ("METRONOME_JOB_ID", dotted(job.id())),
        ("METRONOME_JOB_RUN_ID", run.id.clone()),
    ];
    let variables = &mut command.environment.get_or_insert_default().variables;
    for (name, value) in own.into_iter().chain(chronos::variables(job, run, attempt)) {
        if variables.iter().all(|it| it.name != name) {
            variables.push(v1::environment::Variable {
                name: name.to_owned(),
                value: Some(value),
                ..Default::default()
            });
        }
    }
}
