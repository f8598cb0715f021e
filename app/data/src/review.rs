//! Previews what an update would do to an app.

use serde::{Deserialize, Serialize};

use super::definition::Definition;

/// `POST /ui/api/v1/app/review?id=`: a dry run of the update in the request body. Returns the app's definition before
/// and after that update.
///
/// `whole=true` corresponds to `partialUpdate=false` in `PUT /v2/apps/{id}`. An invalid update gets the same error
/// response as it would from that endpoint. Without `id`, the body is a new app or pod.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Review {
    /// The current definition, without runtime fields; `None` for a new app.
    pub before: Option<Definition>,
    /// The definition after the update. Service ports that Marathon has yet to assign are 0.
    pub after: Definition,
    /// If it is to run on every agent: on how many.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub agents: Option<u32>,
    /// All running tasks.
    pub running: Vec<RunningTask>,
    /// The app's strategy, which says how instances are replaced.
    #[serde(default)]
    pub strategy: wire::strategy::Strategy,
    /// Where the app would start empty beside its data.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left_behind: Vec<wire::volumes::LeftBehind>,
}

/// A running task that may be killed by the update.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunningTask {
    /// Task id.
    pub task: String,
    /// Host name of the agent.
    pub host: String,
}

/// How many instances a new app definition restarts, starts and stops.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Effect {
    /// Running instances that are replaced.
    pub restarted: u32,
    /// Additional instances that are started.
    pub started: u32,
    /// Instances that are killed without a replacement.
    pub stopped: u32,
}

impl Review {
    /// What the update does to an app with so many `running` instances.
    pub fn effect(&self, running: u32) -> Effect {
        if self.after.is_on_every_agent() && self.before.as_ref() != Some(&self.after) {
            return Effect::replacing(running, self.agents.unwrap_or(running));
        }
        Effect::between(self.before.as_ref(), &self.after, running)
    }
}

impl Effect {
    /// Computes the effect on an app, where `running` is its running instance count. Both definitions must be in the
    /// form that Marathon returns.
    ///
    /// As in the original Marathon, changing anything but the instance count replaces all instances.
    pub fn between(before: Option<&Definition>, after: &Definition, running: u32) -> Self {
        let (wanted, rest) = after.without_instances();
        if let Some((had, _)) = before.map(Definition::without_instances).filter(|it| it.1 == rest)
        {
            return Self {
                restarted: 0,
                started: wanted.saturating_sub(had),
                stopped: had.saturating_sub(wanted),
            };
        }
        Self::replacing(running, wanted)
    }

    fn replacing(running: u32, wanted: u32) -> Self {
        Self {
            restarted: running.min(wanted),
            started: wanted.saturating_sub(running),
            stopped: running.saturating_sub(wanted),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use wire::marathon::App;

    use super::*;

    fn effect(before: u32, after: u32, mem: f64, running: u32) -> (u32, u32, u32) {
        let app =
            |instances, mem| Definition::App(Box::new(App { instances, mem, ..App::default() }));
        let pod = |instances, mem| {
            Definition::Pod(
                json!({"containers": [{"mem": mem}], "scaling": {"instances": instances}}),
            )
        };
        let effect = Effect::between(Some(&app(before, 0.0)), &app(after, mem), running);
        assert_eq!(Effect::between(Some(&pod(before, 0.0)), &pod(after, mem), running), effect);
        (effect.restarted, effect.started, effect.stopped)
    }

    #[test]
    fn scaling_restarts_no_instances() {
        assert_eq!(effect(2, 2, 0.0, 2), (0, 0, 0));
        assert_eq!(effect(2, 5, 0.0, 1), (0, 3, 0));
        assert_eq!(effect(5, 0, 0.0, 5), (0, 0, 5));
    }

    #[test]
    fn any_change_other_than_scaling_restarts_running_instances() {
        assert_eq!(effect(2, 2, 64.0, 2), (2, 0, 0));
        assert_eq!(effect(2, 3, 64.0, 1), (1, 2, 0));
        assert_eq!(effect(3, 1, 64.0, 3), (1, 0, 2));
        assert_eq!(effect(3, 0, 64.0, 3), (0, 0, 3));
    }
}
