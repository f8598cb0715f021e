//! Renders metrics in the original Marathon's formats: Dropwizard JSON, or Prometheus text.

use serde_json::{Value, json};
use web::operator::prometheus::{Exposition, Kind};

use super::statistics::Reading;

/// All metrics at one moment, by name.
#[derive(Debug)]
pub(crate) struct Report {
    pub(super) counters: Vec<(String, u64)>,
    pub(super) gauges: Vec<(&'static str, u64)>,
    pub(super) meters: Vec<(String, Reading)>,
    pub(super) timers: Vec<(String, Reading)>,
}

impl Report {
    pub(crate) fn json(&self) -> Value {
        let mut all = json!({"version": "4.0.0", "histograms": {}});
        for (name, count) in &self.counters {
            all["counters"][name]["count"] = (*count).into();
        }
        for (name, value) in &self.gauges {
            all["gauges"][*name]["value"] = (*value).into();
        }
        for (name, reading) in &self.meters {
            all["meters"][name] = with_reading(json!({"units": "events/second"}), reading);
        }
        for (name, reading) in &self.timers {
            let units = json!({"duration_units": "seconds", "rate_units": "calls/second"});
            all["timers"][name] = with_reading(units, reading);
        }
        all
    }

    pub(crate) fn prometheus(&self) -> Exposition {
        let mut text = Exposition::default();
        for (name, count) in &self.counters {
            text.add(Kind::Counter, name, &[], count);
        }
        for (name, value) in &self.gauges {
            text.add(Kind::Gauge, name, &[], value);
        }
        for (name, reading) in &self.meters {
            text.add(Kind::Gauge, &format!("{name}.count"), &[], reading.count);
        }
        for (name, reading) in &self.timers {
            for (share, value) in &reading.quantiles {
                let quantile = (*share as f64 / 1_000.0).to_string();
                text.add(Kind::Summary, name, &[("quantile", quantile.as_str())], value);
            }
            text.add_count(name, reading.count);
        }
        for (name, reading) in self.meters.iter().chain(&self.timers) {
            for (part, value) in &reading.values {
                text.add(Kind::Gauge, &format!("{name}.{part}"), &[], format!("{value:?}"));
            }
        }
        text
    }
}

fn with_reading(mut object: Value, reading: &Reading) -> Value {
    object["count"] = reading.count.into();
    for &(name, value) in &reading.values {
        object[name] = value.into();
    }
    for &(share, value) in &reading.quantiles {
        let digits = if share.is_multiple_of(10) { share / 10 } else { share };
        object[format!("p{digits}")] = value.into();
    }
    object
}
