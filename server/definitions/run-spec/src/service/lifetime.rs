//! `service.lifetime`: what the end of an instance and a failing check lead to, and what its start waits for.

use std::collections::BTreeMap;
use std::fmt;
use std::num::NonZeroU32;

use model::AppId;
use model::lifetime::{Patience, Rules};
use serde::{Deserialize, Serialize};

use super::is_default;
use crate::{Prober, RunSpec, Violations};

/// The member `lifetime`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default, deny_unknown_fields)]
pub struct Lifetime {
    /// What follows when the program exits. `None` restarts it as Marathon does.
    #[serde(skip_serializing_if = "is_default")]
    pub restart: Option<Restart>,
    /// Makes its health check count as under Docker.
    #[serde(skip_serializing_if = "is_default")]
    pub patient_check: Option<Patience>,
    /// What a deployment waits for before it starts this, by the names of the apps in the same group.
    #[serde(skip_serializing_if = "is_default")]
    pub depends_on: BTreeMap<String, Need>,
}

/// After which exits an instance is started again, spelt as for `docker run --restart`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Restart {
    /// After none.
    No,
    /// Unless the status is 0, and perhaps only so many times.
    OnFailure(Option<NonZeroU32>),
    /// After each.
    Always,
}

/// How far another app must have come.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Need {
    /// Its instances have started.
    Started,
    /// They are healthy, or have turned out not to be.
    Checked,
    /// They are healthy.
    Healthy,
}

impl TryFrom<String> for Restart {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let times = text.strip_prefix("on-failure:").and_then(|it| it.parse().ok());
        match &*text {
            "no" => Ok(Self::No),
            "always" => Ok(Self::Always),
            _ if text == "on-failure" || times.is_some() => Ok(Self::OnFailure(times)),
            _ => Err(format!("must be no, on-failure, on-failure:3 or always, got `{text}`")),
        }
    }
}

impl fmt::Display for Restart {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::No => f.write_str("no"),
            Self::OnFailure(None) => f.write_str("on-failure"),
            Self::OnFailure(Some(times)) => write!(f, "on-failure:{times}"),
            Self::Always => f.write_str("always"),
        }
    }
}

impl From<Restart> for String {
    fn from(restart: Restart) -> Self {
        restart.to_string()
    }
}

impl Lifetime {
    /// What its agent has to know, if anything.
    pub fn rules(&self) -> Option<Rules> {
        let rules = Rules { may_end: self.may_end(), patient_check: self.patient_check };
        Some(rules).filter(|it| !is_default(it))
    }

    /// The ids of `depends_on`, for the app or job `own`.
    pub fn needs<'a>(&'a self, own: &'a AppId) -> impl Iterator<Item = (AppId, Need)> + 'a {
        let all = self.depends_on.iter();
        all.filter_map(|(name, need)| Some((sibling(own, name)?, *need)))
    }

    pub(crate) fn may_end(&self) -> bool {
        self.restart.is_some_and(|it| it != Restart::Always)
    }

    pub(super) fn check(&self, spec: &RunSpec, errors: &mut Violations) {
        errors.forbid(
            !is_default(self) && spec.executor().is_some(),
            "/service/lifetime",
            "does not go with a custom executor",
        );
        errors.forbid(
            self.may_end() && spec.is_resident(),
            "/service/lifetime/restart",
            "must be always for instances with persistent volumes of their own; use a named volume",
        );
        let is_by_agent = matches!(spec.health_checks(), [only] if only.prober() == Prober::Mesos);
        errors.forbid(
            self.patient_check.is_some() && !is_by_agent,
            "/service/lifetime/patientCheck",
            "needs exactly one health check, with the protocol COMMAND or MESOS_…",
        );
        for name in self.depends_on.keys() {
            errors.forbid(
                sibling(spec.id(), name).is_none(),
                "/service/lifetime/dependsOn",
                format!("must have the names of other apps in the same group, got `{name}`"),
            );
        }
    }
}

impl RunSpec {
    /// Its `service.lifetime`, unless that is empty.
    pub fn lifetime(&self) -> Option<&Lifetime> {
        self.service().map(|it| &it.lifetime).filter(|it| !is_default(*it))
    }
}

fn sibling(own: &AppId, name: &str) -> Option<AppId> {
    let id = AppId::resolve(name, &own.parent()?).ok()?;
    (id.name() == Some(name) && id != *own).then_some(id)
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn parsed(lifetime: &Value) -> Result<RunSpec, String> {
        let app = json!({"id": "/p/a", "cmd": "x", "service": {"lifetime": lifetime}});
        RunSpec::parse(serde_json::from_value(app).unwrap()).map_err(|it| format!("{it:?}"))
    }

    #[test]
    fn a_lifetime_is_written_as_it_was_read_and_nonsense_is_refused() {
        for restart in ["no", "on-failure", "on-failure:2", "always"] {
            let given = json!({"restart": restart, "dependsOn": {"db": "healthy"}});
            assert_eq!(json!(parsed(&given).unwrap().lifetime()), given);
        }
        for (given, words) in [
            (json!({"restart": "on-failure:0"}), "on-failure:3"),
            (json!({"dependsOn": {"a": "started"}}), "other apps"),
            (json!({"dependsOn": {"../q/db": "started"}}), "same group"),
            (
                json!({"patientCheck": {"retries": 1, "startIntervalSeconds": 1}}),
                "one health check",
            ),
        ] {
            let error = parsed(&given).unwrap_err();
            assert!(error.contains(words), "{error}");
        }
    }
}
