//! The panel that lists the cluster's masters. Both consoles use it.

use leptos::prelude::*;
use wire::members::{Member, Role};

use super::{Icon, Toasts};
use crate::format;
use crate::i18n::masters::MasterWords;

/// A panel listing all masters, while one of them is out of service. The `leads` predicate selects the master to show as leader. A
/// notification appears when the leader changes.
#[component]
pub fn Masters(
    masters: Memo<Vec<Member>>,
    leads: fn(&Member) -> bool,
    /// Whether it is shown even while all is well, as on the page that bears its name.
    #[prop(optional)]
    is_open: bool,
) -> impl IntoView {
    let (words, toasts) = (MasterWords::here(), Toasts::here());
    Effect::new(move |before: Option<Option<u64>>| {
        let before = before.flatten();
        let Some(leader) = masters.get().into_iter().find(leads) else { return before };
        if before.is_some_and(|before| before != leader.id) {
            toasts.show(format!("{}{}", words.new_leader, host(&leader)), None);
        }
        Some(leader.id)
    });
    let is_shown = Memo::new(move |_| {
        let (serving, voters) = masters.with(|all| voters_in_service(all));
        serving < voters || (is_open && voters > 0)
    });
    move || {
        is_shown.get().then(|| {
            crate::lazy_view!(
                Inline,
                masters,
                panel(masters: Memo<Vec<Member>>, leads: Leads, is_open: bool)
            )
        })
    }
}

type Leads = fn(&Member) -> bool;

fn host(member: &Member) -> &str {
    member.address.rsplit_once(':').map_or(&member.address, |(host, _)| host)
}

/// Returns the number of masters in service and the total number of voting masters, which excludes observers.
fn voters_in_service(masters: &[Member]) -> (usize, usize) {
    let serving = masters.iter().filter(|member| member.is_in_service()).count();
    (serving, masters.iter().filter(|member| member.role != Role::Observer).count())
}

fn panel(masters: Memo<Vec<Member>>, leads: Leads, is_open: bool) -> AnyView {
    let words = MasterWords::here();
    let counts = Memo::new(move |_| masters.with(|all| voters_in_service(all)));
    let is_short = Memo::new(move |_| counts.with(|(serving, voters)| serving < voters));
    let badge = move || {
        let ((serving, voters), tone) = (counts.get(), if is_short.get() { "warn" } else { "ok" });
        let count = format!("{} {serving} / {voters}", words.in_service);
        view! { <span class=format!("badge {tone}")><Icon name=tone/>{count}</span> }
    };
    let leader = move || {
        let name = masters.with(|all| Some(host(all.iter().find(|it| leads(it))?).to_owned()));
        name.map(|name| view! { <span class="sash">{name}</span> })
    };
    let rows = move || {
        masters.with(|all| all.iter().map(|it| row(words, it, leads(it))).collect::<Vec<_>>())
    };
    view! {
        <details class="panel masters" open=true data-testid="masters">
            <summary class="panel-head">
                <Icon name="right"/>
                <h2>{if is_open { words.leader } else { words.masters }}</h2>
                {leader}
                <span class="grow"></span>
                {badge}
            </summary>
            <table class="tbl to-cards">
                <caption class="sr">{words.masters}</caption>
                <thead>
                    <tr>
                        <th scope="col">{words.member_address}</th>
                        <th scope="col">{words.member_role}</th>
                        <th scope="col">{words.member_leads}</th>
                        <th scope="col" class="num">{words.member_lag}</th>
                        <th scope="col">{words.member_version}</th>
                    </tr>
                </thead>
                <tbody>{rows}</tbody>
            </table>
        </details>
    }
    .into_any()
}

fn row(words: &'static MasterWords, member: &Member, leads: bool) -> AnyView {
    const NONE: &str = "–";
    let (class, role) = match (member.role, &member.status) {
        (Role::Invited, _) => ("badge", words.role_invited),
        (_, None) => ("badge warn", words.unreachable),
        (_, Some(status)) if status.disk_full => ("badge warn", words.member_disk_full),
        (Role::Learner, _) => ("badge", words.role_learner),
        (_, Some(status)) if status.lacks_session => ("badge warn", words.member_lacks_session),
        (Role::Leader, _) => ("", words.role_leader),
        (Role::Follower, _) => ("dim", words.role_follower),
        (Role::Observer, _) => ("dim", words.role_observer),
    };
    let services = match (member.leads_mesos, member.leads_marathon) {
        (true, true) => "Mesos, Marathon",
        (true, false) => "Mesos",
        (false, true) => "Marathon",
        (false, false) => NONE,
    };
    let status = member.status.as_ref();
    let lag = status.map_or_else(|| NONE.to_owned(), |status| format::count(status.lag));
    let version = status.map_or(NONE, |status| &status.version).to_owned();
    let (host, number) = (host(member).to_owned(), format!(" #{}", member.id));
    view! {
        <tr>
            <td class="head"><span class=if leads { "sash" } else { "no-sash" }>{host}</span><span class="muted">{number}</span></td>
            <td data-l=words.member_role><span class=class>{role}</span></td>
            <td data-l=words.member_leads>{services}</td>
            <td data-l=words.member_lag class="num">{lag}</td>
            <td data-l=words.member_version>{version}</td>
        </tr>
    }
    .into_any()
}

#[cfg(test)]
mod tests {
    use wire::members::Status;

    use super::*;

    #[test]
    fn an_observer_does_not_count_towards_the_quorum() {
        let member = |role| Member {
            id: 1,
            address: String::new(),
            role,
            leads_mesos: false,
            leads_marathon: false,
            status: Some(Status {
                lag: 0,
                version: String::new(),
                disk_full: false,
                lacks_session: false,
            }),
        };
        assert_eq!(voters_in_service(&[Role::Leader, Role::Observer].map(member)), (1, 1));
        assert_eq!(voters_in_service(&[Role::Leader, Role::Learner].map(member)), (1, 2));
    }
}
