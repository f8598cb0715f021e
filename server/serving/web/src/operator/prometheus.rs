//! The text format that Prometheus scrapes, for master, agent and Marathon.

mod names;

use std::collections::BTreeMap;
use std::fmt::Display;

use axum::http::header;
use axum::response::{IntoResponse, Response};

/// Converts a master's or an agent's `/metrics/snapshot` to the Prometheus format.
pub fn exposition(snapshot: &BTreeMap<String, f64>) -> Exposition {
    let mut text = Exposition::default();
    for (name, value) in snapshot {
        names::add(&mut text, name, *value);
    }
    text
}

/// The type of a metric.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Counter,
    Gauge,
    Summary,
}

/// The lines of the Prometheus output. Samples may be added in any order. They are grouped by metric, because
/// Prometheus requires all lines of a metric to be adjacent.
#[derive(Debug, Default)]
pub struct Exposition(BTreeMap<String, String>);

impl Exposition {
    /// Adds one sample. Characters that are not allowed in `name` become underscores.
    pub fn add(&mut self, kind: Kind, name: &str, labels: &[(&str, &str)], value: impl Display) {
        let name = identifier(name);
        let labels: Vec<_> =
            labels.iter().map(|(label, text)| format!("{label}=\"{}\"", escaped(text))).collect();
        let labels =
            if labels.is_empty() { String::new() } else { format!("{{{}}}", labels.join(",")) };
        *self.lines(kind, &name) += &format!("{name}{labels} {value}\n");
    }

    /// Adds how full the disk with the work directory of a master or an agent is.
    pub fn add_disk(&mut self, role: &str, used_percent: Option<u32>) {
        if let Some(used) = used_percent {
            self.add(
                Kind::Gauge,
                "ekiden_disk_used_ratio",
                &[("role", role)],
                f64::from(used) / 100.0,
            );
        }
    }

    /// Adds the number of observations of a summary.
    pub fn add_count(&mut self, name: &str, count: impl Display) {
        let name = identifier(name);
        *self.lines(Kind::Summary, &name) += &format!("{name}_count {count}\n");
    }

    fn lines(&mut self, kind: Kind, name: &str) -> &mut String {
        let kind = match kind {
            Kind::Counter => "counter",
            Kind::Gauge => "gauge",
            Kind::Summary => "summary",
        };
        self.0.entry(name.to_owned()).or_insert_with(|| format!("# TYPE {name} {kind}\n"))
    }

    fn into_text(self) -> String {
        self.0.into_values().collect()
    }
}

impl IntoResponse for Exposition {
    fn into_response(self) -> Response {
        let media_type = "text/plain; version=0.0.4; charset=utf-8";
        ([(header::CONTENT_TYPE, media_type)], self.into_text()).into_response()
    }
}

fn identifier(name: &str) -> String {
    name.replace(|c: char| !c.is_ascii_alphanumeric(), "_")
}

fn escaped(text: &str) -> String {
    text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n")
}
