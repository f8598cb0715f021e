//! Divides the concerns between the start pages of the two consoles.

use console_data::attention::LeftOut;
use wire::alerts::Mute;
use wire::attention::{Cause, Concern, Subject};

use crate::alerts::silences;

/// What a console is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StartPage {
    Machines,
    Apps,
}

impl StartPage {
    /// Keeps the concerns of this page that nobody has muted, and counts the others.
    pub fn keep(self, concerns: &mut Vec<Concern>, mutes: &[Mute]) -> LeftOut {
        let all = concerns.len();
        concerns.retain(|concern| !mutes.iter().any(|it| silences(&it.target, concern)));
        let heard = concerns.len();
        concerns.retain(|concern| self.has(concern));
        LeftOut { elsewhere: heard - concerns.len(), muted: all - heard }
    }

    /// A machine that holds up apps is on both pages, because those apps have no concern of their own.
    fn has(self, concern: &Concern) -> bool {
        let is_of_machines = matches!(
            concern.subject,
            Subject::Master { .. } | Subject::Agent { .. } | Subject::Role { .. }
        );
        match (self, &concern.cause) {
            (Self::Machines, _) => is_of_machines,
            (
                Self::Apps,
                Cause::AgentLost { apps, .. }
                | Cause::DrainStuck { apps, .. }
                | Cause::KeptFree { apps, .. },
            ) => !apps.is_empty(),
            (Self::Apps, _) => !is_of_machines,
        }
    }
}

#[cfg(test)]
mod tests {
    use wire::alerts::Target;
    use wire::attention::Severity;

    use super::*;

    fn app(id: &str) -> Subject {
        Subject::App { id: id.to_owned(), running: 0, wanted: 1 }
    }

    /// The positions of what `page` keeps of two failing apps and two lost agents, one of which had an app.
    fn kept(page: StartPage, targets: &[Target]) -> (Vec<usize>, [usize; 2]) {
        let agent = |host: &str| Subject::Agent {
            id: format!("S-{host}"),
            host: host.to_owned(),
            name: None,
        };
        let all = [
            (app("/shop/web"), Cause::ExitStatus { status: 3 }),
            (app("/shopping"), Cause::Failed),
            (agent("idle"), Cause::AgentLost { tasks: 0, apps: Vec::new() }),
            (agent("busy"), Cause::AgentLost { tasks: 1, apps: vec!["/shop/db".to_owned()] }),
        ]
        .map(|(subject, cause)| Concern::new(Severity::Critical, subject, cause));
        let mute = |target: &Target| Mute { id: 1, target: target.clone(), until_ms: 9, by: None };
        let mut shown = all.to_vec();
        let left_out = page.keep(&mut shown, &Vec::from_iter(targets.iter().map(mute)));
        let positions = (0..all.len()).filter(|at| shown.contains(&all[*at]));
        (positions.collect(), [left_out.elsewhere, left_out.muted])
    }

    #[test]
    fn machines_and_apps_have_a_page_each_and_a_machine_that_holds_up_apps_has_both() {
        assert_eq!(kept(StartPage::Machines, &[]), (vec![2, 3], [2, 0]));
        assert_eq!(kept(StartPage::Apps, &[]), (vec![0, 1, 3], [1, 0]));
    }

    #[test]
    fn each_kind_of_mute_takes_only_its_own_rows_off_the_page() {
        let group = |id: &str| Target::App { id: id.to_owned() };
        let alert = |key: &str| Target::Alert { id: 1, subject: app("/x"), key: key.to_owned() };
        for (target, shown) in [
            (group("/shop"), vec![1, 3]),
            (alert("app /shop/web failing"), vec![1, 3]),
            (Target::Host { host: "busy".to_owned() }, vec![0, 1]),
            (alert("machine busy"), vec![0, 1]),
        ] {
            assert_eq!(kept(StartPage::Apps, &[target]), (shown, [1, 1]));
        }
        assert_eq!(kept(StartPage::Machines, &[group("/")]), (Vec::new(), [0, 4]));
    }
}
