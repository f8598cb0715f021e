//! The request of `ekiden app scale`, and the steps of apps that scale themselves.

use anyhow::{Result, ensure};
use model::PathId;
use serde_json::{Value, json};
use wire::marathon::additions::AUTOSCALE;
use wire::scaling::{self, DELAY, MAX, MIN, Metric, Scalings, Step};

use super::Api;
use crate::flags::ScaleFlags;

/// The update for an app whose `autoscale` is `present`. A flag that is not given keeps its member.
pub(super) fn update(id: &PathId, flags: &ScaleFlags, present: Option<&Value>) -> Result<Value> {
    let mut update = flags.instances.map_or_else(|| json!({}), |it| json!({"instances": it}));
    if flags.fixed {
        update[AUTOSCALE] = json!({});
    }
    if flags.fixed || flags.instances.is_some() {
        return Ok(update);
    }
    let mut rule = present.and_then(Value::as_object).cloned().unwrap_or_default();
    let [cpu, requests] = Metric::ALL.map(Metric::member);
    if flags.cpu_percent.or(flags.requests_in_flight).is_some() {
        rule.retain(|member, _| member != cpu && member != requests);
    }
    let numbers = [
        (MIN, flags.min),
        (MAX, flags.max),
        (cpu, flags.cpu_percent),
        (requests, flags.requests_in_flight),
    ];
    let delay = flags.scale_down_after.map(|it| (DELAY, it.as_secs()));
    let given =
        numbers.into_iter().filter_map(|(member, it)| Some((member, it?.into()))).chain(delay);
    rule.extend(given.map(|(member, number)| (member.to_owned(), number.into())));
    let rule = Value::from(rule);
    ensure!(
        !rule[MAX].is_null() && Metric::of(&rule).is_some(),
        "{id} does not scale itself yet, so it needs both --max and a target, which is --cpu_percent or --requests_in_flight"
    );
    Ok(json!({AUTOSCALE: rule}))
}

/// The apps within `scope` that scale themselves.
pub(super) async fn list(api: &Api, scope: &PathId) -> Result<Scalings> {
    api.get(&format!("{}?scope={scope}", scaling::PATH)).await
}

/// The steps that apps within `scope` have taken by themselves, each with its app.
pub(super) async fn steps(api: &Api, scope: &PathId) -> Result<Vec<(String, Step)>> {
    let mut all = Vec::new();
    for app in list(api, scope).await?.apps {
        let own = app.course.steps.into_iter().filter(|it| it.reason.is_some());
        all.extend(own.map(|step| (app.id.clone(), step)));
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use clap::{Args as _, Command, FromArgMatches as _};

    use super::*;

    fn sent(words: &str, present: Option<&Value>) -> Result<Value> {
        let command = ScaleFlags::augment_args(Command::new("scale").no_binary_name(true));
        let flags =
            ScaleFlags::from_arg_matches(&command.try_get_matches_from(words.split_whitespace())?)?;
        update(&PathId::parse("/web")?, &flags, present)
    }

    #[test]
    fn flags_change_their_own_members_and_a_number_changes_none() {
        let present = json!({"min": 2, "max": 8, "cpuPercent": 70});
        for (words, expected) in [
            ("5", json!({"instances": 5})),
            ("--fixed", json!({"autoscale": {}})),
            ("3 --fixed", json!({"instances": 3, "autoscale": {}})),
            ("--max 9", json!({"autoscale": {"min": 2, "max": 9, "cpuPercent": 70}})),
            (
                "--requests_in_flight 5 --scale_down_after 1mins",
                json!({"autoscale": {"min": 2, "max": 8, "requestsInFlight": 5, "scaleDownAfterSeconds": 60}}),
            ),
        ] {
            assert_eq!(sent(words, Some(&present)).unwrap(), expected, "{words}");
        }
        for words in ["", "5 --max 9", "--fixed --min 1", "--cpu_percent 1 --requests_in_flight 1"]
        {
            assert!(sent(words, Some(&present)).is_err(), "{words}");
        }
        assert!(sent("--max 9", None).unwrap_err().to_string().contains("--cpu_percent or"));
    }
}
