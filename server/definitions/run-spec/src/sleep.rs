//! Apps that have no instance while nobody asks for them: alone by `autoscale.min: 0`, or with their group by
//! `service.sleepAfterSeconds`.
//!
//! Invariant: only a request that passes a load balancer wakes an app. So nothing sleeps that is reached in another way, unless
//! it wakes together with those that reach it.

use std::time::Duration;

use model::AppId;

use crate::{Networking, RunSpec, Violations};

const MAX_SECONDS: u32 = 7 * 24 * 3_600;

/// How an app sleeps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Sleep {
    /// For how long it must have had no request.
    pub after: Duration,
    /// Whether it sleeps and wakes together with the other apps of its group that say so.
    pub is_with_group: bool,
}

/// Why an app may not sleep.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CannotSleep {
    #[error(
        "'{0}' cannot sleep, since '{1}' depends on it, and requests by name wake nothing; set `autoscale.min` to 1, or let the whole project sleep with `x-ekiden.sleep_after`"
    )]
    Needed(AppId, AppId),
    #[error(
        "'{0}' cannot sleep, since its port {1} is opened on its machine, where no load balancer sees a request; use a domain or a port of the balancers, or keep it awake"
    )]
    MachinePort(AppId, u16),
}

impl RunSpec {
    /// `None` if it never does.
    pub fn sleep(&self) -> Option<Sleep> {
        let seconds = self.service().and_then(|it| it.sleep_after_seconds);
        let with_group =
            seconds.map(|it| Sleep { after: Duration::from_secs(it.into()), is_with_group: true });
        let alone = self.autoscale.filter(|it| it.min == 0);
        with_group.or(alone.map(|it| Sleep { after: it.delay, is_with_group: false }))
    }

    /// Checks its ports, once their places are decided, and the definitions that it depends on.
    ///
    /// # Errors
    /// If it, or one of those, would be asleep when it is needed.
    pub fn check_sleep<'a>(
        &self,
        definition_of: impl Fn(&AppId) -> Option<&'a Self>,
    ) -> Result<(), CannotSleep> {
        if let Some(it) = self.machine_ports().next().filter(|_| self.sleep().is_some()) {
            return Err(CannotSleep::MachinePort(
                self.id.clone(),
                if it.claim.port == 0 { it.spare } else { it.claim.port },
            ));
        }
        let is_with_group = |it: &Self| it.sleep().is_some_and(|it| it.is_with_group);
        let wakes_along = |it: &Self| {
            is_with_group(self) && is_with_group(it) && it.id.parent() == self.id.parent()
        };
        let needs = self.lifetime().into_iter().flat_map(|it| it.needs(&self.id)).map(|(id, _)| id);
        let all = needs.chain(self.dependencies.iter().cloned()).chain(self.network_of());
        let absent = all
            .filter_map(|it| definition_of(&it))
            .find(|it| it.sleep().is_some() && !wakes_along(it));
        absent.map_or(Ok(()), |it| Err(CannotSleep::Needed(it.id.clone(), self.id.clone())))
    }
}

pub(crate) fn check(spec: &RunSpec, errors: &mut Violations) {
    let Some(Sleep { after, is_with_group }) = spec.sleep() else { return };
    let field = if is_with_group { "/service/sleepAfterSeconds" } else { "/autoscale/min" };
    let seconds = after.as_secs();
    let error = format!("must be from 1 to {MAX_SECONDS}, got {seconds}");
    errors.forbid(!(1..=MAX_SECONDS.into()).contains(&seconds), field, error);
    errors.forbid(
        is_with_group && spec.is_on_every_agent,
        field,
        "does not go with `onEveryAgent`; remove one of the two",
    );
    errors.forbid(
        !is_with_group && !spec.has_tcp_port(),
        field,
        "can be 0 only with a TCP port, since a request through a load balancer has to wake the app; declare one",
    );
    let is_told_ready = !spec.health_checks().is_empty() || spec.readiness_check().is_some();
    let has_own_address = spec.is_attached() || matches!(spec.networking, Networking::Host { .. });
    errors.forbid(
        spec.has_tcp_port() && !has_own_address && !is_told_ready,
        field,
        "needs a health check on this network, where the engine accepts connections before the program does; add one",
    );
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn parse(id: &str, mut app: Value) -> Result<RunSpec, String> {
        (app["id"], app["cmd"]) = (id.into(), "x".into());
        RunSpec::parse(serde_json::from_value(app).unwrap()).map_err(|it| format!("{it:?}"))
    }

    #[test]
    fn what_no_request_could_wake_or_find_ready_is_refused() {
        let zero = json!({"min": 0, "max": 2, "cpuPercent": 70});
        let bridge = json!({"docker": {"image": "a"}, "portMappings": [{"containerPort": 80}]});
        assert_eq!(
            parse("/a", json!({"autoscale": zero})).unwrap().sleep().unwrap().after.as_secs(),
            300
        );
        for (app, words) in [
            (json!({"autoscale": zero, "portDefinitions": []}), "only with a TCP port"),
            (
                json!({"autoscale": zero, "container": bridge, "networks": [{"mode": "container/bridge"}]}),
                "needs a health check",
            ),
            (json!({"autoscale": {"min": 0, "max": 0, "cpuPercent": 70}}), "from 1 to"),
            (json!({"service": {"sleepAfterSeconds": 0}}), "from 1 to 604800"),
            (json!({"service": {"sleepAfterSeconds": 9}, "onEveryAgent": true}), "onEveryAgent"),
        ] {
            let error = parse("/a", app).unwrap_err();
            assert!(error.contains(words), "{error}");
        }
    }

    #[test]
    fn an_app_that_another_depends_on_sleeps_only_together_with_that() {
        let (awake, together) = (json!({}), json!({"service": {"sleepAfterSeconds": 9}}));
        let alone = json!({"autoscale": {"min": 0, "max": 1, "requestsInFlight": 1}});
        for (db, web, is_allowed) in [
            (&awake, &alone, true),
            (&together, &together, true),
            (&alone, &awake, false),
            (&alone, &together, false),
            (&together, &awake, false),
        ] {
            let mut web = web.clone();
            web["service"]["lifetime"] = json!({"dependsOn": {"db": "started"}});
            let (db, web) = (parse("/p/db", db.clone()).unwrap(), parse("/p/web", web).unwrap());
            assert_eq!(
                web.check_sleep(|_| Some(&db)).is_ok(),
                is_allowed,
                "{:?} {:?}",
                db.sleep(),
                web.sleep()
            );
        }
    }
}
