//! Flags of `ekiden app scale`.

use std::time::Duration;

use clap::Args;

use super::whole_number;

/// The flags that change `autoscale`.
const RULE: [&str; 5] = ["min", "max", "cpu_percent", "requests_in_flight", "scale_down_after"];

#[derive(Debug, Args)]
pub struct ScaleFlags {
    /// The new number; 0 suspends the app. An app that scales itself goes on from there.
    #[arg(value_name = "N", value_parser = count, required_unless_present_any = RULE.iter().chain(&["fixed"]), conflicts_with_all = RULE)]
    pub instances: Option<u32>,
    /// The fewest instances of an app that scales itself; at first 1. With 0, it sleeps when it is idle.
    #[arg(long, value_name = "N", value_parser = count)]
    pub min: Option<u32>,
    /// The most. With a target, this makes the app scale itself.
    #[arg(long, value_name = "N", value_parser = count)]
    pub max: Option<u32>,
    /// The target: the CPU that each instance should use, in percent of the app's `cpus`.
    #[arg(long = "cpu_percent", value_name = "N", value_parser = count)]
    pub cpu_percent: Option<u32>,
    /// Or the unanswered requests from the load balancers that each instance should have.
    #[arg(long = "requests_in_flight", value_name = "N", value_parser = count, conflicts_with = "cpu_percent")]
    pub requests_in_flight: Option<u32>,
    /// For how long the load must have been lower before instances are stopped; at first 5mins.
    #[arg(long = "scale_down_after", value_name = "DURATION", value_parser = super::daily::duration)]
    pub scale_down_after: Option<Duration>,
    /// Ends the scaling by itself. The app keeps N instances, or those that it has.
    #[arg(long, conflicts_with_all = RULE)]
    pub fixed: bool,
}

fn count(text: &str) -> Result<u32, String> {
    whole_number(text, 0..=u32::MAX)
}
