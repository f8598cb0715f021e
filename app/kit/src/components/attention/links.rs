//! Where a concern's subject and its fixes lead. Either console links into the other.

use console_data::escape;
use wire::attention::{Fix, Subject};

use crate::boot::{Boot, ConsoleKind};
use crate::link::Link;

impl Link {
    fn to_page(boot: &Boot, subject: &Subject, rest: &str) -> Option<Self> {
        match subject {
            Subject::App { id, .. } => {
                Some(Self::to(boot, ConsoleKind::Apps, &format!("/apps{id}{rest}")))
            }
            Subject::Job { id } => {
                Some(Self::to(boot, ConsoleKind::Apps, &format!("/jobs{id}{rest}")))
            }
            Subject::Agent { id, .. } => {
                Some(Self::to(boot, ConsoleKind::Cluster, &format!("/agents/{}{rest}", escape(id))))
            }
            Subject::Role { name } => {
                Some(Self::to(boot, ConsoleKind::Cluster, &format!("/roles?q={}", escape(name))))
            }
            Subject::Receiver { .. } => Some(Self::to(boot, ConsoleKind::Apps, "/alerts")),
            Subject::Token { name } => Some(Self::to(
                boot,
                boot.accounts_in,
                &format!("/users/{}", escape(name.split_once('/')?.0)),
            )),
            Subject::Master { .. } | Subject::Balancer { .. } | Subject::Certificate { .. } => None,
        }
    }

    /// The page of `subject`, if it has one.
    pub fn of_subject(boot: &Boot, subject: &Subject) -> Option<Self> {
        Self::to_page(boot, subject, "")
    }

    /// The dialog or page for a fix; `None` for a command.
    pub(super) fn of_fix(boot: &Boot, subject: &Subject, fix: &Fix) -> Option<Self> {
        let dialog = |query: &str| Self::to_page(boot, subject, &format!("?modal={query}"));
        match fix {
            Fix::Raise { .. }
            | Fix::Lower { .. }
            | Fix::Grow { .. }
            | Fix::Pin { .. }
            | Fix::AnyPort => {
                dialog(&format!("edit&fix={}", escape(&serde_json::to_string(fix).ok()?)))
            }
            Fix::Scale { to } => dialog(&format!("scale&instances={to}")),
            Fix::Allow { to } => dialog(&format!("scale&max={to}")),
            Fix::Edit => dialog("edit"),
            Fix::MarkGone => dialog("mark-gone"),
            Fix::CancelDrain => dialog("cancel-drain"),
            Fix::RollBack { deployment } => {
                let path = format!("/deployments/{0}?modal=rollback&app={0}", escape(deployment));
                Some(Self::to(boot, ConsoleKind::Apps, &path))
            }
            Fix::SeeChange { version } => {
                let Subject::App { id, .. } = subject else { return None };
                Some(Self::to(
                    boot,
                    ConsoleKind::Apps,
                    &format!("/changes/{version}?scope={}", escape(id)),
                ))
            }
            Fix::Restore { volume } => {
                let path =
                    format!("/volumes?volume={volume}&modal=restore-volume&subject={volume}");
                Some(Self::to(boot, ConsoleKind::Apps, &path))
            }
            Fix::SeeVolumes { host, .. } | Fix::Move { host } => {
                let id = if let Subject::App { id, .. } = subject { id } else { "/" };
                let path = format!("/volumes?q={}&within={}", escape(host), escape(id));
                Some(Self::to(boot, ConsoleKind::Apps, &path))
            }
            Fix::SeeKeptVolumes { host } => Some(Self::to(
                boot,
                ConsoleKind::Apps,
                &format!("/volumes?q={}&state=kept", escape(host)),
            )),
            Fix::SeeQuota { role } => Self::of_subject(boot, &Subject::Role { name: role.clone() }),
            Fix::AddAgent => Some(Self::to(boot, ConsoleKind::Cluster, "/agents")),
            Fix::Run { .. } => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fix_in_the_other_console_leaves_the_router() {
        let (apps_url, cluster_url) = ("//h:8080/ui/apps".to_owned(), "/".to_owned());
        let boot = Boot { apps_url, cluster_url, ..Boot::sample(ConsoleKind::Cluster) };
        let link = |subject, fix| Link::of_fix(&boot, &subject, &fix).map(|it| (it.href, it.rel));
        assert_eq!(
            link(
                Subject::App { id: "/a/b".to_owned(), running: 1, wanted: 2 },
                Fix::Scale { to: 1 }
            ),
            Some(("//h:8080/ui/apps/a/b?modal=scale&instances=1".to_owned(), Some("external")))
        );
        assert_eq!(
            link(
                Subject::Agent { id: "S1".to_owned(), host: String::new(), name: None },
                Fix::MarkGone
            ),
            Some(("/ui/agents/S1?modal=mark-gone".to_owned(), None))
        );
    }
}
