//! What needs attention, gathered from both leaders and shown to a caller.
//!
//! Each leader diagnoses what it knows: Marathon its apps, balancers and certificates, and the Mesos master its agents.
//! Either asks the other for the rest, so both ports give the same list.

mod apps;
pub mod edge;
pub mod masters;
mod peer;

use console_data::attention::{LeftOut, OpenRows, open_and_folded};
use model::{PathId, Timestamp};
use observe_core::attention::start_page::StartPage;
use observe_core::attention::{About, join, millis};
use web::auth::Caller;
use web::auth::policy::Action;
use wire::alerts::Mute;
use wire::attention::{Attention, Cause, Concern, Leader, Subject};

pub(crate) use self::apps::location;
pub use self::peer::Peer;

/// Where a leader offers its own concerns to the other.
pub const OWN_PATH: &str = "/ui/api/v1/attention/own";
/// Where the Mesos master tells Marathon's leader about roles.
pub const ROLES_PATH: &str = "/ui/api/v1/role-standings";
/// Where it tells how full the volumes are.
pub const VOLUME_USE_PATH: &str = "/ui/api/v1/volume-use";
/// How many folded concerns a page gets.
const FOLDED_ROWS: usize = 50;

/// Who asks, which decides how long the other leader is waited for and how much is returned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reader {
    Page,
    Script,
}

/// One request for concerns.
#[derive(Debug)]
pub struct Request<'a> {
    pub about: About,
    pub reader: Reader,
    pub caller: &'a Caller,
    /// Whether the caller may see apps at all. Its role decides which ones.
    pub sees_apps: bool,
    pub now: Timestamp,
}

impl Request<'_> {
    /// Completes `own` with what `peer` knows, and keeps what was asked for and may be seen.
    pub async fn answer(
        &self,
        own: impl Future<Output = Vec<Concern>>,
        peer: Option<&Peer>,
    ) -> Attention {
        let (concerns, unanswered) = self.gather(own, peer).await;
        self.listed(concerns, unanswered)
    }

    /// Like [`Self::answer`], with only what `page` shows.
    pub async fn answer_for(
        &self,
        page: StartPage,
        mutes: impl Future<Output = Vec<Mute>>,
        own: impl Future<Output = Vec<Concern>>,
        peer: Option<&Peer>,
    ) -> (Attention, LeftOut) {
        let ((mut concerns, unanswered), mutes) = tokio::join!(self.gather(own, peer), mutes);
        let left_out = page.keep(&mut concerns, &mutes);
        (self.listed(concerns, unanswered), left_out)
    }

    async fn gather(
        &self,
        own: impl Future<Output = Vec<Concern>>,
        peer: Option<&Peer>,
    ) -> (Vec<Concern>, Option<Leader>) {
        let asking = async { Some(peer?.ask(self.reader).await) };
        let (mut own, heard) = tokio::join!(own, asking);
        let mut unanswered = None;
        match heard {
            Some(Some(theirs)) => own.extend(theirs.iter().cloned()),
            Some(None) => unanswered = peer.map(Peer::leader),
            None => {}
        }
        let all = join::joined(own, millis(self.now)).into_iter();
        let shown = all.filter_map(|it| self.visible(it)).filter(|it| self.about.has(it));
        (shown.collect(), unanswered)
    }

    fn listed(&self, mut concerns: Vec<Concern>, unanswered: Option<Leader>) -> Attention {
        let total = concerns.len();
        if self.reader == Reader::Page {
            let (open, folded) = open_and_folded(concerns, OpenRows::USUAL);
            concerns = open.into_iter().chain(folded.into_iter().take(FOLDED_ROWS)).collect();
        }
        Attention { concerns, total, unanswered }
    }

    /// Deployers see only what touches their apps. Balancers, certificates and receivers are listed only for operators.
    fn visible(&self, mut concern: Concern) -> Option<Concern> {
        let sees = |app: &str| {
            self.sees_apps && PathId::parse(app).is_ok_and(|app| self.caller.may_see(&app))
        };
        let mut touches_apps = false;
        if let Cause::AgentLost { apps, .. }
        | Cause::DrainStuck { apps, .. }
        | Cause::KeptFree { apps, .. } = &mut concern.cause
        {
            let sees_first = apps.first().is_some_and(|app| sees(app));
            apps.retain(|app| sees(app));
            touches_apps = !apps.is_empty();
            if let (Cause::DrainStuck { why, .. }, false) = (&mut concern.cause, sees_first) {
                *why = None;
            }
        }
        hide_output(&mut concern, self.caller);
        let is_app = matches!(concern.subject, Subject::App { .. } | Subject::Job { .. });
        let is_visible = may_see(self.caller, &concern.subject, touches_apps);
        (is_visible && (self.sees_apps || !is_app)).then_some(concern)
    }
}

/// Whether `caller` may know of a concern about `subject`, which may touch apps that the caller sees.
pub(crate) fn may_see(caller: &Caller, subject: &Subject, touches_apps: bool) -> bool {
    match subject {
        Subject::App { id, .. } | Subject::Job { id } => {
            PathId::parse(id).is_ok_and(|id| caller.may_see(&id))
        }
        Subject::Balancer { .. } | Subject::Certificate { .. } | Subject::Receiver { .. } => {
            caller.check_operator().is_ok()
        }
        Subject::Token { name } => {
            caller.check_operator().is_ok()
                || name.split_once('/').is_some_and(|(user, _)| caller.owns(user))
        }
        Subject::Role { name } => {
            touches_apps
                && [Action::ViewRole, Action::GetQuota]
                    .iter()
                    .all(|it| caller.check(*it, Some(name)).is_ok())
        }
        Subject::Agent { .. } | Subject::Master { .. } => {
            touches_apps || caller.may_see(&PathId::root())
        }
    }
}

/// Removes a task's last lines for a caller who may not read its sandbox.
pub fn hide_output(concern: &mut Concern, caller: &Caller) {
    if let Some(task) = &mut concern.task
        && caller.check_task(Action::AccessSandbox, &task.id, None).is_err()
    {
        task.output = None;
    }
}

#[cfg(test)]
mod tests;
