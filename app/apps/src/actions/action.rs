//! The logic of the action dialogs, separate from rendering.

use console_data::{Side, query_pairs};
use kit::boot::Lang;

use apps_kit::api::Change;
use apps_kit::i18n::AppWords;
use apps_kit::i18n::InstanceWords;
use apps_kit::i18n::deployments;
use apps_kit::i18n::instances;
use apps_kit::i18n::phrases;
use apps_kit::i18n::timeline::{self, TimelineWords};

/// The details of an app or deployment that an action dialog needs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Facts {
    pub(crate) is_pod: bool,
    pub(crate) is_on_every_agent: bool,
    pub(crate) autoscale: Option<serde_json::Value>,
    /// Desired number of instances of the app.
    pub(crate) instances: u32,
    /// Apps that the deployment changes.
    pub(crate) apps: Vec<String>,
    /// Apps that the deployment created.
    pub(crate) created: Vec<String>,
}

/// An action with its own dialog.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Action {
    /// Change the number of instances. The value is the number that the dialog's input field shows initially.
    Scale(u32),
    /// Replace all instances.
    Restart,
    /// Scale to 0 instances.
    Suspend,
    /// Delete the app.
    Destroy,
    /// Undo a deployment.
    Rollback {
        /// Apps that the deployment changes.
        apps: Vec<String>,
        /// Apps that the deployment created.
        created: Vec<String>,
    },
    /// Roll back to the state just before or just after the change that the given version identifies.
    Restore(Side, String),
    /// Kill tasks.
    Kill {
        /// Ids of the tasks.
        tasks: Vec<String>,
        /// The app's instance count after the kill, if the kill also scales the app down.
        scales_to: Option<u32>,
    },
}

impl Action {
    /// Parses the action from a query string, such as `modal=scale&instances=3` or `modal=kill&task=…&task=…`.
    pub(crate) fn from_query(query: &str, facts: Facts) -> Option<Self> {
        let values = |name: &'static str| {
            query_pairs(query).filter(move |(key, _)| key == name).map(|(_, value)| value)
        };
        let kill = |scales: bool| {
            let tasks: Vec<String> = values("task").collect();
            let remaining =
                facts.instances.saturating_sub(u32::try_from(tasks.len()).unwrap_or(u32::MAX));
            (!tasks.is_empty())
                .then(|| Self::Kill { tasks, scales_to: scales.then_some(remaining) })
        };
        match values("modal").next()?.as_str() {
            "scale" => {
                let requested = values("instances").next().and_then(|text| text.parse().ok());
                let usual = if facts.is_on_every_agent { 1 } else { facts.instances };
                Some(Self::Scale(requested.unwrap_or(usual)))
            }
            "restart" => Some(Self::Restart),
            "suspend" => Some(Self::Suspend),
            "destroy" => Some(Self::Destroy),
            "rollback" => Some(Self::Rollback { apps: facts.apps, created: facts.created }),
            "restore-before" => Some(Self::Restore(Side::Before, values("version").next()?)),
            "restore-after" => Some(Self::Restore(Side::After, values("version").next()?)),
            "kill" => kill(false),
            "kill-scale" => kill(true),
            _ => None,
        }
    }

    pub(super) fn title(&self, lang: Lang) -> &'static str {
        let words = AppWords::of(lang);
        match self {
            Self::Scale(_) => words.scale_app,
            Self::Restart => words.restart_app,
            Self::Suspend => words.suspend_app,
            Self::Destroy => words.destroy_app,
            Self::Rollback { .. } => words.roll_back,
            Self::Restore(..) => TimelineWords::of(lang).restore,
            Self::Kill { scales_to: None, .. } => InstanceWords::of(lang).kill_title,
            Self::Kill { scales_to: Some(_), .. } => InstanceWords::of(lang).kill_scale_title,
        }
    }

    /// Label of the button that forces this action to run even though a deployment is blocking it.
    pub(super) fn forced(&self, lang: Lang) -> &'static str {
        let words = AppWords::of(lang);
        match self {
            Self::Scale(_) | Self::Suspend => words.scale_force,
            Self::Restart => words.restart_force,
            Self::Destroy => words.destroy_force,
            Self::Rollback { .. } => words.roll_back,
            Self::Restore(..) => TimelineWords::of(lang).restore_force,
            Self::Kill { .. } => InstanceWords::of(lang).kill_force,
        }
    }

    pub(super) fn question(&self, lang: Lang, subject: &str) -> String {
        match self {
            Self::Scale(_) => phrases::scale_question(lang, subject),
            Self::Restart => phrases::restart_question(lang, subject),
            Self::Suspend => phrases::suspend_question(lang, subject),
            Self::Destroy => phrases::destroy_question(lang, subject),
            Self::Rollback { apps, created } => deployments::rollback_question(lang, apps, created),
            Self::Restore(side, version) => {
                timeline::restore_question(lang, subject, *side, version)
            }
            Self::Kill { tasks, scales_to } => {
                instances::kill_question(lang, tasks.len(), *scales_to)
            }
        }
    }

    pub(super) fn is_dangerous(&self) -> bool {
        self.is_rollback() || matches!(self, Self::Destroy | Self::Kill { .. })
    }

    pub(super) fn is_rollback(&self) -> bool {
        matches!(self, Self::Rollback { .. } | Self::Restore(..))
    }

    /// Builds the change request from the user's input; `None` while the input is incomplete or invalid.
    pub(super) fn change(&self, subject: &str, is_pod: bool, typed: &str) -> Option<Change> {
        let app = subject.to_owned();
        match self {
            Self::Scale(_) => {
                let instances = typed.trim().parse().ok()?;
                Some(Change::Scale { app, is_pod, instances })
            }
            Self::Suspend => Some(Change::Scale { app, is_pod, instances: 0 }),
            Self::Restart => Some(Change::Restart { app, is_pod }),
            Self::Destroy => {
                let name = last_part(subject);
                (typed.trim() == name || typed.trim() == subject)
                    .then_some(Change::Destroy { app, is_pod })
            }
            Self::Rollback { .. } => Some(Change::Rollback { deployment: app }),
            Self::Restore(side, version) => {
                timeline::confirms_restore(subject, typed).then(|| Change::Restore {
                    scope: app,
                    version: version.clone(),
                    side: *side,
                    leaves_data: false,
                })
            }
            Self::Kill { tasks, scales_to } => {
                Some(Change::Kill { app, tasks: tasks.clone(), scales: scales_to.is_some() })
            }
        }
    }
}

/// The last segment of an id.
pub(super) fn last_part(id: &str) -> &str {
    id.rsplit('/').next().unwrap_or(id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scale_requires_a_whole_number_and_destroy_requires_the_app_name() {
        let scale = Action::Scale(1);
        assert_eq!(
            scale.change("/a", false, " 3 "),
            Some(Change::Scale { app: "/a".to_owned(), is_pod: false, instances: 3 })
        );
        for invalid in ["", "-1", "1.5", "many"] {
            assert_eq!(scale.change("/a", false, invalid), None, "{invalid}");
        }
        let destroyed = Some(Change::Destroy { app: "/prod/web".to_owned(), is_pod: false });
        assert_eq!(Action::Destroy.change("/prod/web", false, "web"), destroyed);
        assert_eq!(Action::Destroy.change("/prod/web", false, "/prod/web"), destroyed);
        assert_eq!(Action::Destroy.change("/prod/web", false, "prod"), None);
    }

    #[test]
    fn only_rolling_back_everything_needs_a_typed_word() {
        let is_ready = |scope, typed| {
            Action::Restore(Side::Before, "v".to_owned()).change(scope, false, typed).is_some()
        };
        assert!(is_ready("/a", "") && is_ready("/", "everything") && is_ready("/", "全部"));
        assert!(!is_ready("/", ""));
    }

    #[test]
    fn the_scale_dialog_takes_its_initial_count_from_the_url_if_present() {
        let facts = || Facts { instances: 4, ..Facts::default() };
        let parse = |query| Action::from_query(query, facts());
        assert_eq!(parse("modal=scale&instances=3"), Some(Action::Scale(3)));
        assert_eq!(parse("modal=scale"), Some(Action::Scale(4)));
        assert_eq!(parse("modal=new-app"), None);
        assert_eq!(parse("q=scale"), None);
    }

    #[test]
    fn the_kill_dialog_reads_its_tasks_from_the_url() {
        let facts = || Facts { instances: 3, ..Facts::default() };
        let tasks = vec!["a.1".to_owned(), "a.2".to_owned()];
        let killed = Action::from_query("modal=kill&task=a.1&task=a.2", facts()).unwrap();
        assert_eq!(killed, Action::Kill { tasks: tasks.clone(), scales_to: None });
        let scaled = Action::from_query("task=a.1&task=a.2&modal=kill-scale", facts()).unwrap();
        assert_eq!(
            scaled.change("/a", false, ""),
            Some(Change::Kill { app: "/a".to_owned(), tasks, scales: true })
        );
        assert!(scaled.question(Lang::En, "/a").ends_with("scale the application to 1?"));
        assert_eq!(Action::from_query("modal=kill", facts()), None, "no task is selected");
    }
}
