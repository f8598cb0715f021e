//! `x-ekiden.autoscale`: a service that scales itself.

use serde_json::json;
use wire::marathon::additions::AUTOSCALE;
use wire::scaling::{DELAY, MAX, MIN, Metric};

use super::Reader;
use crate::node::Node;
use crate::units::rounded_up;
use crate::{Problem, Result};

impl Reader<'_, '_> {
    /// Returns whether the service scales itself. The cluster checks the ranges, as for any definition.
    pub(super) fn autoscale(&mut self) -> Result<bool> {
        let Some(given) = self.node.at("x-ekiden.autoscale")? else { return Ok(false) };
        if self.service.kind.is_job() {
            self.cx.skip(given, Problem::NoEffect);
            return Ok(false);
        }
        let mut rule = json!({});
        let [cpu, requests] = Metric::ALL.map(Metric::member);
        for (key, member) in
            [("min", MIN), ("max", MAX), ("cpu_percent", cpu), ("requests_in_flight", requests)]
        {
            if let Some(number) = given.detail(key)?.map(Node::count).transpose()? {
                rule[member] = number.into();
            }
        }
        if let Some(delay) = given.detail("scale_down_after")?.map(Node::seconds).transpose()? {
            rule[DELAY] = delay.into();
        }
        let most = rule[MAX].as_u64().filter(|_| rule[cpu].is_null() != rule[requests].is_null());
        let most = most.ok_or_else(|| {
            given.expected("{max: 10, cpu_percent: 70} | {max: 10, requests_in_flight: 20}")
        })?;
        // Ports, folders and upgrades have to suit the most instances that it may have.
        self.service.instances = u32::try_from(most).unwrap_or(u32::MAX);
        self.service.own[AUTOSCALE] = rule;
        Ok(true)
    }

    /// The cluster's percentage is one of the `reserved` CPUs, which this file does not have. Its own is one of its `limit`.
    pub(super) fn relate_cpu_target(&mut self, limit: Option<f64>, reserved: f64) -> Result<()> {
        let target =
            self.service.own.get_mut(AUTOSCALE).and_then(|it| it.get_mut(Metric::ALL[0].member()));
        let Some((target, node)) = target.zip(self.node.at("x-ekiden.autoscale.cpu_percent")?)
        else {
            return Ok(());
        };
        match limit {
            Some(limit) => {
                *target = rounded_up((f64::from(node.count()?) * limit / reserved).round()).into()
            }
            None => self.cx.warn(node, Problem::ShareOfDefault(node.count()?)),
        }
        Ok(())
    }
}
