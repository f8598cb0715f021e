//! Converts Mesos metric names to Prometheus names, types and labels.
//!
//! Names start with `mesos_` and use `agent` instead of `slave`. Counters, and only counters, end in `_total`.

use percent_encoding::percent_decode_str;

use super::Exposition;
use super::Kind::{self, Counter, Gauge};

/// Name prefixes that identify an unlabelled metric as a counter.
const COUNTERS: [&str; 13] = [
    "allocator/mesos/allocation_runs",
    "containerizer/fetcher/task_fetches_",
    "containerizer/mesos/container_destroy_errors",
    "gc/path_removals_failed",
    "gc/path_removals_succeeded",
    "master/dropped_messages",
    "master/http_cache_hits",
    "master/recovery_slave_removals",
    "master/slave_",
    "slave/container_launch_errors",
    "slave/executors_preempted",
    "slave/executors_terminated",
    "slave/recovery_errors",
];

type Series<'a> = (Kind, String, Vec<(&'static str, &'a str)>);

/// Adds the metric that Mesos calls `name`.
pub(super) fn add(text: &mut Exposition, name: &str, value: f64) {
    let decoded;
    let parts: Vec<_> = name.splitn(5, '/').collect();
    let series = match *parts.as_slice() {
        ["master", "frameworks", framework, id, rest] => {
            decoded = percent_decode_str(framework).decode_utf8_lossy().into_owned();
            // `framework_series` returns `None` for totals. They are skipped, because Prometheus can compute them from
            // the labelled series.
            let Some((kind, name, mut labels)) = framework_series(rest) else { return };
            labels.extend([("framework", decoded.as_str()), ("framework_id", id)]);
            Some((kind, format!("master_framework_{name}"), labels))
        }
        ["master", state, source, reason] if state.starts_with("task_") => {
            let labels = [("state", state), ("source", source), ("reason", reason)];
            let labels = labels.map(|(label, text)| (label, without_prefix(text)));
            Some((Counter, "master_task_reasons".to_owned(), labels.to_vec()))
        }
        // The deprecated name of `allocator/mesos/event_queue_dispatches`.
        ["allocator", "event_queue_dispatches"] => return,
        ["master", "slave_removals", reason] => {
            Some(labeled(Counter, "master_agent_removal_reasons", "reason", without_prefix(reason)))
        }
        ["allocator", "mesos", "resources", resource, amount] => {
            let labels = vec![("resource", resource), ("type", amount)];
            Some((Gauge, "allocator_resources".to_owned(), labels))
        }
        ["allocator", "mesos", "quota", "roles", rest] => {
            let values = rest.split('/').enumerate().filter(|(at, _)| *at != 1).map(|(_, it)| it);
            Some((
                Gauge,
                "allocator_quota".to_owned(),
                ["role", "resource", "type"].into_iter().zip(values).collect(),
            ))
        }
        [process @ ("master" | "slave"), rest] => process_series(rest)
            .map(|(kind, name, labels)| (kind, format!("{process}_{name}"), labels)),
        _ => role_series(name).or_else(|| timer_series(name)),
    };
    let (kind, name, labels) = series.unwrap_or_else(|| {
        let is_counter = COUNTERS.iter().any(|start| name.starts_with(start));
        (if is_counter { Counter } else { Gauge }, name.to_owned(), Vec::new())
    });
    let name = name.replace("slave", "agent").replace("/mesos/", "/");
    let suffix = if kind == Counter { "_total" } else { "" };
    text.add(kind, &format!("mesos_{}{suffix}", name.trim_end_matches("_total")), &labels, value);
}

fn labeled<'a>(kind: Kind, name: &str, label: &'static str, text: &'a str) -> Series<'a> {
    (kind, name.to_owned(), vec![(label, text)])
}

/// Strips the first word: `task_running` becomes `running`, and `source_master` becomes `master`.
fn without_prefix(text: &str) -> &str {
    text.split_once('_').map_or(text, |(_, rest)| rest)
}

fn process_series(name: &str) -> Option<Series<'_>> {
    let (first, rest) = name.split_once('_')?;
    Some(match (first, rest) {
        ("cpus" | "mem" | "disk" | "gpus", _) => {
            let (name, amount) = match rest.strip_prefix("revocable_") {
                Some(amount) => ("revocable_resources", amount),
                None => ("resources", rest),
            };
            match amount {
                "percent" => labeled(Gauge, &format!("{name}_used_ratio"), "resource", first),
                _ => (Gauge, name.to_owned(), vec![("resource", first), ("type", amount)]),
            }
        }
        ("tasks", "staging" | "starting" | "running" | "killing" | "unreachable")
        | ("slaves" | "frameworks", _) => labeled(Gauge, first, "state", rest),
        ("tasks", _) => labeled(Counter, "tasks_ended", "state", rest),
        ("messages", _) => labeled(Counter, first, "type", rest),
        ("valid" | "invalid", _) => labeled(Counter, rest, "outcome", first),
        _ => return None,
    })
}

fn framework_series(name: &str) -> Option<Series<'_>> {
    if name == "subscribed" {
        return Some((Gauge, name.to_owned(), Vec::new()));
    }
    Some(match name.split_once('/')? {
        ("roles", rest) => labeled(Gauge, "suppressed", "role", rest.strip_suffix("/suppressed")?),
        ("tasks", rest) => match rest.split_once("/task_")? {
            ("active", state) => labeled(Gauge, "tasks", "state", state),
            (_, state) => labeled(Counter, "tasks_ended", "state", state),
        },
        (group, rest) => labeled(Counter, group, "type", rest),
    })
}

fn role_series(name: &str) -> Option<Series<'_>> {
    let name = name.strip_prefix("allocator/mesos/")?;
    let (family, role) = match name.strip_prefix("offer_filters/roles/") {
        Some(rest) => ("allocator_offer_filters", rest.strip_suffix("/active")?),
        None => ("allocator_dominant_share", name.strip_circumfix("roles/", "/shares/dominant")?),
    };
    Some(labeled(Gauge, family, "role", role))
}

fn timer_series(name: &str) -> Option<Series<'_>> {
    Some(match name.split_once("_ms/")? {
        (timer, "count") => (Gauge, format!("{timer}_recent_samples"), Vec::new()),
        (timer, statistic) => labeled(Gauge, &format!("{timer}_recent_ms"), "statistic", statistic),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variable_parts_of_names_become_labels() {
        for (name, series) in [
            ("system/cpus_total", "system_cpus"),
            ("master/slave_removals", "master_agent_removals_total"),
            ("slave/mem_used", r#"agent_resources{resource="mem",type="used"}"#),
            ("slave/tasks_failed", r#"agent_tasks_ended_total{state="failed"}"#),
            ("registrar/state_store_ms/p99", r#"registrar_state_store_recent_ms{statistic="p99"}"#),
            (
                "allocator/mesos/roles/a/slave/shares/dominant",
                r#"allocator_dominant_share{role="a/slave"}"#,
            ),
            (
                "master/task_lost/source_master/reason_slave_removed",
                r#"master_task_reasons_total{state="lost",source="master",reason="slave_removed"}"#,
            ),
            (
                "master/frameworks/a%2F%22%0A%5C/F/roles/x/y/suppressed",
                r#"master_framework_suppressed{role="x/y",framework="a/\"\n\\",framework_id="F"}"#,
            ),
        ] {
            let mut text = Exposition::default();
            add(&mut text, name, 2.0);
            assert_eq!(text.into_text().lines().last().unwrap(), format!("mesos_{series} 2"));
        }
    }

    #[test]
    fn the_samples_of_a_metric_follow_one_type_line() {
        let mut text = Exposition::default();
        for name in ["master/tasks_killed", "master/tasks_killing", "master/tasks_lost"] {
            add(&mut text, name, 1.0);
        }
        let expected = "# TYPE mesos_master_tasks gauge\n\
            mesos_master_tasks{state=\"killing\"} 1\n\
            # TYPE mesos_master_tasks_ended_total counter\n\
            mesos_master_tasks_ended_total{state=\"killed\"} 1\n\
            mesos_master_tasks_ended_total{state=\"lost\"} 1\n";
        assert_eq!(text.into_text(), expected);
    }
}
