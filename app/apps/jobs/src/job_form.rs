//! The form for a job: its inputs, and how they change a definition. The server reads it, so it also works without
//! JavaScript. What has no input, or has not been changed, stays as it is.

use kit::boot::Lang;
use serde_json::{Value, json};

/// The forms below `/ui/do`. Each has the job's id as its `subject`, which is empty for a new one.
pub const FORMS: [&str; 6] = [SAVE, RUN, STOP, PAUSE, RESUME, REMOVE];
pub const SAVE: &str = "save-job";
pub const RUN: &str = "run-job";
pub const STOP: &str = "stop-job";
pub const PAUSE: &str = "pause-job";
pub const RESUME: &str = "resume-job";
pub const REMOVE: &str = "remove-job";

/// One input.
#[derive(Debug)]
pub struct Input {
    pub name: &'static str,
    /// Its place in the definition.
    pointer: &'static str,
    pub(crate) kind: Kind,
    /// How many of twelve columns it takes.
    pub(crate) width: u8,
    label: [&'static str; 2],
    help: [&'static str; 2],
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Text,
    Lines,
    Number,
    List,
    Overlap,
    Network,
}

pub(crate) static INPUTS: [Input; 12] = [
    Input {
        name: "job",
        pointer: "/id",
        kind: Kind::Text,
        width: 6,
        label: ["ID", "ID"],
        help: [
            "Lower-case letters, digits and hyphens, as in /shop/export",
            "小写字母、数字和连字符，例如 /shop/export",
        ],
    },
    Input {
        name: "image",
        pointer: "/task/container/docker/image",
        kind: Kind::Text,
        width: 6,
        label: ["Image", "镜像"],
        help: ["Without one, the command runs on the agent itself", "不填则直接在节点上运行命令"],
    },
    Input {
        name: "command",
        pointer: "/task/cmd",
        kind: Kind::Lines,
        width: 12,
        label: ["Command", "命令"],
        help: [
            "Run by a shell. Needed unless the image has its own",
            "由 shell 执行。除非镜像自带命令，否则必填",
        ],
    },
    Input {
        name: "cron",
        pointer: "/schedules/0/cron",
        kind: Kind::Text,
        width: 6,
        label: ["Schedule", "计划"],
        help: [
            "Minute, hour, day, month and weekday, as in 30 2 * * *",
            "分、时、日、月、星期，例如 30 2 * * *",
        ],
    },
    Input {
        name: "timezone",
        pointer: "/schedules/0/timezone",
        kind: Kind::Text,
        width: 6,
        label: ["Time zone of the schedule", "计划的时区"],
        help: ["Such as Europe/Berlin; UTC if empty", "例如 Asia/Shanghai；不填为 UTC"],
    },
    Input {
        name: "after",
        pointer: "/after",
        kind: Kind::List,
        width: 6,
        label: ["After these jobs", "在这些作业之后"],
        help: ["IDs of existing jobs, with commas between them", "已有作业的 ID，用逗号分隔"],
    },
    Input {
        name: "overlap",
        pointer: "/overlap",
        kind: Kind::Overlap,
        width: 6,
        label: ["Overlap", "重叠规则"],
        help: ["If a run is due while another is active", "上一次运行尚未结束时如何处理"],
    },
    Input {
        name: "cpus",
        pointer: "/task/cpus",
        kind: Kind::Number,
        width: 3,
        label: ["CPUs", "CPU"],
        help: ["Such as 0.5; 1 if empty", "例如 0.5；不填为 1"],
    },
    Input {
        name: "mem",
        pointer: "/task/mem",
        kind: Kind::Number,
        width: 3,
        label: ["Memory (MiB)", "内存（MiB）"],
        help: ["A number; 128 if empty", "数字；不填为 128"],
    },
    Input {
        name: "retries",
        pointer: "/retries",
        kind: Kind::Number,
        width: 3,
        label: ["Retries", "重试次数"],
        help: ["A whole number", "整数；不填为 0"],
    },
    Input {
        name: "deadline",
        pointer: "/deadlineSeconds",
        kind: Kind::Number,
        width: 3,
        label: ["Deadline (s)", "时限（秒）"],
        help: ["1 or more; none if empty", "正整数；不填则不限"],
    },
    Input {
        name: "network",
        pointer: "/task/networks",
        kind: Kind::Network,
        width: 6,
        label: ["On the cluster's network", "加入集群网络"],
        help: ["There it reaches applications by their names", "加入后可按名称访问应用"],
    },
];

impl Input {
    /// The input that an error with this path is about.
    pub fn at(path: &str) -> Option<&'static Self> {
        let path = if path == "/task" {
            "/task/cmd".to_owned()
        } else {
            path.replace('(', "/").replace(')', "")
        };
        INPUTS.iter().find(|it| path.starts_with(it.pointer))
    }

    pub(crate) fn label(&self, lang: Lang) -> &'static str {
        self.label[usize::from(lang != Lang::En)]
    }

    pub fn help(&self, lang: Lang) -> &'static str {
        self.help[usize::from(lang != Lang::En)]
    }

    /// What it shows for a definition.
    pub(crate) fn text(&self, job: &Value) -> String {
        match (self.kind, job.pointer(self.pointer).unwrap_or(&Value::Null)) {
            (Kind::Network, all) => if all[0]["name"] == "ekiden" { "on" } else { "" }.to_owned(),
            (Kind::Overlap, Value::Null) => "skip".to_owned(),
            (_, Value::Null) => String::new(),
            (_, Value::String(text)) => text.clone(),
            (_, Value::Array(all)) => {
                Vec::from_iter(all.iter().filter_map(Value::as_str)).join(", ")
            }
            (_, other) => other.to_string(),
        }
    }

    fn value(&self, text: &str) -> Value {
        match self.kind {
            _ if text.is_empty() => Value::Null,
            // What is no number stays text, for the API to refuse.
            Kind::Number => match (text.parse::<i64>(), text.parse::<f64>()) {
                (Ok(whole), _) => whole.into(),
                (_, Ok(number)) if number.is_finite() => number.into(),
                _ => text.into(),
            },
            Kind::List => text.split([',', '，', '、', ' ']).filter(|it| !it.is_empty()).collect(),
            Kind::Network => json!([{"mode": "container", "name": "ekiden"}]),
            Kind::Text | Kind::Lines | Kind::Overlap => text.into(),
        }
    }
}

/// The definition with what has been `typed` into the inputs.
pub fn apply(old: &Value, typed: &dyn Fn(&str) -> String) -> Value {
    let mut job = old.clone();
    for input in &INPUTS {
        // Browsers submit every line break as CRLF.
        let [before, now] =
            [input.text(old), typed(input.name)].map(|it| it.trim().replace("\r\n", "\n"));
        if before != now {
            set(&mut job, &Vec::from_iter(input.pointer.split('/').skip(1)), input.value(&now));
        }
    }
    if ["cron", "at", "every"].iter().all(|it| job["schedules"][0][it].is_null()) {
        set(&mut job, &["schedules", "0"], Value::Null);
    }
    if job["task"]["container"] == json!({"type": "DOCKER"}) {
        set(&mut job, &["task", "container"], Value::Null);
    }
    job
}

/// Null removes a member, and then what has become empty around it.
fn set(json: &mut Value, path: &[&str], value: Value) {
    match path {
        [] => *json = value,
        ["0", rest @ ..] => {
            let mut all =
                json.as_array().filter(|it| !it.is_empty()).cloned().unwrap_or(vec![Value::Null]);
            set(&mut all[0], rest, value);
            all.retain(|it| !it.is_null());
            *json = if all.is_empty() { Value::Null } else { all.into() };
        }
        [name, rest @ ..] => {
            let mut all = json.as_object().cloned().unwrap_or_default();
            set(all.entry(*name).or_insert(Value::Null), rest, value);
            all.retain(|_, it| !it.is_null());
            *json = if all.is_empty() { Value::Null } else { all.into() };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn typed(job: &Value, changes: Value) -> Value {
        let shown = |name: &str| INPUTS.iter().find(|it| it.name == name).unwrap().text(job);
        apply(job, &|name| changes[name].as_str().map_or_else(|| shown(name), str::to_owned))
    }

    #[test]
    fn the_form_changes_only_what_was_typed() {
        let task =
            json!({"cmd": "a\nb\n", "env": {"A": "1"}, "networks": [{"mode": "container/bridge"}]});
        let job = json!({"id": "/a", "task": task, "schedules": [{"cron": "@daily", "timezone": "UTC"}, {"every": "1h"}]});
        assert_eq!(typed(&job, json!({"command": "a\r\nb\r\n"})), job);
        let changed = typed(&job, json!({"cron": " ", "retries": "2", "after": "b，/c"}));
        assert_eq!(
            changed,
            json!({"id": "/a", "task": task, "schedules": [{"every": "1h"}], "retries": 2, "after": ["b", "/c"]})
        );
    }

    #[test]
    fn what_is_no_number_is_sent_and_leads_back_to_its_input() {
        let job = typed(&Value::Null, json!({"cpus": ".5", "mem": "NaN"}));
        assert_eq!(job, json!({"task": {"cpus": 0.5, "mem": "NaN"}}));
        assert_eq!(
            ["/task/mem", "/schedules(0)/cron", "/after(3)"].map(|it| Input::at(it).unwrap().name),
            ["mem", "cron", "after"]
        );
    }
}
