//! A job in the form of an app. Its `task` has an app's members, so the form reads the two as one flat definition.

use crate::Field;
use crate::json::{parse, remove, set, text_at};

const TASK: &str = "task";
/// The members that the form shows of the job itself.
const OWN: [&str; 7] =
    ["id", "labels", "schedules", "after", "overlap", "retries", "deadlineSeconds"];

/// Whether this is a job in Ekiden's own notation. Those of Metronome and Chronos have no form.
pub fn is_job(text: &str) -> bool {
    task(text).is_some()
}

/// An app that needs the same room as one run of the job.
pub fn as_app(text: &str) -> Option<String> {
    set(task(text)?, &["id"], text_at(text, &["id"]).unwrap_or("\"\""))
}

fn task(text: &str) -> Option<&str> {
    parse(text)?.at(&[TASK]).filter(|it| it.is_object()).map(|it| &text[it.span.clone()])
}

pub(super) fn has_field(is_job: bool, field: Field) -> bool {
    match field {
        Field::After | Field::Overlap | Field::Retries | Field::Deadline => is_job,
        Field::Instances
        | Field::OnEveryAgent
        | Field::Executor
        | Field::MinimumHealthCapacity
        | Field::MaximumOverCapacity => !is_job,
        _ => true,
    }
}

/// The task, with the job's own members among its. `None` if this is no job.
pub(super) fn flattened(text: &str) -> Option<String> {
    Some(OWN.iter().fold(task(text)?.to_owned(), |flat, name| copied(text, name, flat)))
}

/// The job `text`, with what has been changed in its flattened form.
pub(super) fn nested(text: &str, flat: &str) -> String {
    let (Some(old_task), Some(old_flat)) = (task(text), flattened(text)) else {
        return text.to_owned();
    };
    let changed = OWN.iter().filter(|it| text_at(flat, &[it]) != text_at(&old_flat, &[it]));
    let job = changed.fold(text.to_owned(), |job, name| copied(flat, name, job));
    // What the task itself had under such a name stays, for the cluster to refuse.
    let task_of =
        |flat: &str| OWN.iter().fold(flat.to_owned(), |it, name| copied(old_task, name, it));
    match task_of(flat) {
        task if task == task_of(&old_flat) => job,
        task => set(&job, &[TASK], &task).unwrap_or(job),
    }
}

/// The path in a job, for one in its flattened form.
pub(super) fn nested_path(path: String) -> String {
    let first = path.split(['/', '(']).nth(1).unwrap_or_default();
    if OWN.contains(&first) { path } else { format!("/{TASK}{path}") }
}

/// `to`, with the member `name` as `from` has or lacks it.
fn copied(from: &str, name: &str, to: String) -> String {
    match text_at(from, &[name]) {
        Some(value) => set(&to, &[name], value),
        None => remove(&to, &[name]),
    }
    .unwrap_or(to)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::{Form, List, Place, template};

    const JOB: &str = r#"{"id": "/a",  "softError": true, "schedules": [{"cron": "@daily", "enabled": false}, {"every": "1h"}],
        "task": {"args": ["dump", "a b"], "tty": true, "env": {"A": "1"}}}"#;

    fn written(form: &Form, text: &str) -> Value {
        serde_json::from_str(&form.write(text)).unwrap()
    }

    #[test]
    fn a_new_job_gets_its_own_members_and_those_of_its_task() {
        let mut form = Form::read(template("job")).unwrap();
        for (field, text) in
            [(Field::Id, "/a"), (Field::Cmd, "dump"), (Field::Image, "i"), (Field::Retries, "2")]
        {
            form.put(Place::Field(field), text.to_owned());
        }
        form.add(List::Schedules);
        assert_eq!(written(&form, template("job")).get("schedules"), None, "a blank row is none");
        form.put(
            Place::Cell(List::Schedules, form.keys(List::Schedules)[0], 0),
            "@daily".to_owned(),
        );
        form.assign(List::Labels, "team".to_owned(), "b".to_owned());
        let secret = form.add(List::Secrets);
        form.put(Place::Cell(List::Secrets, secret, 0), "/db".to_owned());
        form.put(Place::Cell(List::Secrets, secret, 2), "PASSWORD".to_owned());
        let task = json!({"cpus": 0.1, "mem": 128, "cmd": "dump", "container": {"type": "DOCKER", "docker": {"image": "i"}},
            "env": {"PASSWORD": {"secret": "db"}}, "secrets": {"db": {"source": "/db"}}});
        let job = json!({"id": "/a", "retries": 2, "labels": {"team": "b"}, "schedules": [{"cron": "@daily"}], "task": task});
        assert_eq!(written(&form, template("job")), job);
    }

    #[test]
    fn the_form_changes_only_what_was_typed() {
        let mut form = Form::read(JOB).unwrap();
        assert_eq!(
            (form.write(JOB).as_str(), form.text(Place::Field(Field::Cmd))),
            (JOB, "dump 'a b'")
        );
        form.put(
            Place::Cell(List::Schedules, form.keys(List::Schedules)[0], 0),
            "@weekly".to_owned(),
        );
        assert!(form.write(JOB).ends_with(task(JOB).map(|it| format!("{it}}}")).unwrap().as_str()));
        form.assign(List::Env, "A".to_owned(), "2".to_owned());
        let changed: Value =
            serde_json::from_str(&JOB.replace("daily", "weekly").replace("\"1\"", "\"2\""))
                .unwrap();
        assert_eq!(written(&form, JOB), changed);
    }

    #[test]
    fn an_error_leads_to_its_field() {
        let form = Form::read(JOB).unwrap();
        for (path, place) in [
            ("/task", Some(Place::Field(Field::Cmd))),
            ("/task/mem", Some(Place::Field(Field::Mem))),
            ("/after(3)", Some(Place::Field(Field::After))),
            (
                "/schedules(1)/every",
                Some(Place::Cell(List::Schedules, form.keys(List::Schedules)[1], 1)),
            ),
            ("/task/instances", None),
        ] {
            assert_eq!(form.place_of(path), place, "{path}");
        }
    }
}
