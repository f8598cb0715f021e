//! The same files through their own API, the command line, and the console's form.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::says;
use crate::additions::succeeds;
use crate::command_line::shell::Shell;

const POST: &str =
    "curl -sS -i --fail-with-body -H Content-Type:application/json -d @job.json $EKIDEN_URL";
const FORM: &str = r#"token=$(curl -sS "$EKIDEN_URL/ui/jobs?modal=create-job" | grep -oP 'name="token" value="\K[^"]+' | tail -n 1)
    curl -sSf -H Accept:application/json -H Origin:$EKIDEN_URL -d token=$token --data-urlencode json@job.json $EKIDEN_URL/ui/do/save-job"#;

fn chronos(name: &str, is_disabled: bool) -> Value {
    json!({"name": name, "command": "true", "arguments": [1], "schedule": "R/2099-01-01T00:00:00Z/P1M",
        "scheduleTimeZone": "JST", "execute_now": true, "container": {}, "disabled": is_disabled})
}

pub(super) async fn files_fare_alike_all_three_ways(shell: &Shell) -> Result<()> {
    let metronome = json!({"id": "a-b", "run": {"cmd": "true", "cpus": 1, "mem": 32},
        "schedules": [{"id": "s", "cron": "0 9 1-7 * 1 2099"}]});
    for (file, path, is_warning, told) in [
        (chronos("A_b", false), "/v1/scheduler/iso8601", true, "`execute_now` has no effect"),
        (
            metronome,
            "/v0/scheduled-jobs",
            false,
            "only on Mondays, at 09:00, in the year 2099. Next runs: 2099-01-05T09:00:00Z, 2099-02-02",
        ),
        (
            json!({"id": "a-b", "schedules": [{"cron": "0 0 4 * * *"}], "after": null, "task": {"cmd": "true"}}),
            wire::jobs::PATH,
            true,
            "If the first means seconds",
        ),
    ] {
        says(shell, &format!("echo '{file}' > job.json; ekiden deploy --dry-run job.json"), told)
            .await?;
        let mut stored = Vec::new();
        for way in [&format!("{POST}{path}"), "ekiden deploy job.json", FORM] {
            let said = succeeds(shell, way).await?;
            ensure!(!is_warning || said.contains(told), "{way}\n{said}");
            stored.push(
                succeeds(shell, "ekiden job get a-b; ekiden job remove --yes --force a-b").await?,
            );
        }
        ensure!(stored.iter().all(|it| *it == stored[0]), "{stored:#?}");
    }
    for (file, words) in [
        (chronos("A_b", true), "is paused"),
        (chronos("A_b", false), "runs next at 2098-12-31T15:00:00Z"),
        (chronos("A_b", false), "is unchanged"),
        (chronos("a b", false), "the same id as the job `A_b`"),
        (json!({"id": "a-b", "task": {"cmd": "true"}}), "replaces the job `A_b`"),
    ] {
        says(shell, &format!("echo '{file}' | ekiden deploy - || true"), words).await?;
    }
    succeeds(shell, "ekiden job remove --yes a-b").await.map(drop)
}
