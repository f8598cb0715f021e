//! "Needs attention": one row for each cause, with a sentence, its evidence and a button. Both consoles use it.

mod links;

use console_data::attention::{LeftOut, OpenRows, open_and_folded};
use console_data::escape;
use leptos::prelude::*;
use wire::attention::{Attention, Cause, Concern, Fix, Resource, Severity, Subject};

use super::{Command, Icon, TimeAgo};
use crate::boot::{Boot, ConsoleKind, Now};
use crate::i18n::attention::{self as say, AttentionWords};
use crate::link::Link;
use crate::{format, viewer};

/// The panel.
#[component]
pub fn NeedsAttention(
    attention: Memo<Attention>,
    /// On a start page it has a heading and rows of one line, and also says when all is well. Elsewhere it then takes no room.
    #[prop(optional)]
    is_start: bool,
    #[prop(optional, into)] left_out: Signal<LeftOut>,
) -> impl IntoView {
    let (words, lang) = (AttentionWords::here(), Boot::here().lang);
    let total = Memo::new(move |_| attention.with(|it| it.total));
    let unanswered = Memo::new(move |_| attention.with(|it| it.unanswered).filter(|_| is_start));
    let is_calm = Memo::new(move |_| total.get() == 0 && unanswered.get().is_none());
    let most = if is_start { OpenRows::ON_START_PAGE } else { OpenRows::USUAL };
    let rows = Memo::new(move |_| open_and_folded(attention.with(|it| it.concerns.clone()), most));
    let open = Memo::new(move |_| rows.with(|(open, _)| open.clone()));
    let folded = Memo::new(move |_| rows.with(|(_, folded)| folded.clone()));
    let has_more = Memo::new(move |_| !folded.with(Vec::is_empty));
    let unlisted = move || {
        let count = attention.with(|it| it.total - it.concerns.len());
        (count > 0).then(|| view! { <p class="issue-note">{say::unlisted(lang, count)}</p> })
    };
    let more = move || {
        has_more.get().then(|| view! {
            <details class="issues-more">
                <summary>{move || say::more(lang, total.get().saturating_sub(open.with(Vec::len)))}</summary>
                <Concerns concerns=folded is_start=is_start/>
                {unlisted}
            </details>
        })
    };
    let missing = move || {
        unanswered.get().map(|it| view! { <p class="issue-note" data-testid="unanswered">{say::unanswered(lang, it)}</p> })
    };
    let others = move || left_out_links(left_out.get());
    move || {
        if is_calm.get() {
            let text = move || match (left_out.get() == LeftOut::default(), Boot::here().kind) {
                (true, _) => words.nothing,
                (false, ConsoleKind::Apps) => words.no_app,
                (false, ConsoleKind::Cluster) => words.no_machine,
            };
            let calm = || view! { <p class="calm row" data-testid="attention"><span class="status is-ok"><Icon name="ok"/>{text}</span>{others}</p> };
            return is_start.then(calm).into_any();
        }
        view! {
            <section class=if is_start { "panel attention brief" } else { "panel attention" } data-testid="attention" aria-label=words.title>
                <div class=if is_start { "panel-head" } else { "sr" }>
                    <h2>{words.title}<span class="n">{move || attention.with(count)}</span></h2>
                    {others}
                </div>
                <Concerns concerns=open is_start=is_start/>
                {more}
                {missing}
            </section>
        }
        .into_any()
    }
}

/// Links to what a start page does not show.
fn left_out_links(LeftOut { elsewhere, muted }: LeftOut) -> Vec<AnyView> {
    let (boot, words) = (Boot::here(), AttentionWords::here());
    let other = match boot.kind {
        ConsoleKind::Apps => (elsewhere, words.of_machines, ConsoleKind::Cluster, ""),
        ConsoleKind::Cluster => (elsewhere, words.of_apps, ConsoleKind::Apps, "/apps"),
    };
    let all = [other, (muted, words.muted, ConsoleKind::Apps, "/alerts")].into_iter();
    let link = |(count, label, console, path): (usize, &str, _, _)| {
        anchor(Link::to(&boot, console, path), label.to_owned() + &format::count(count as u64))
    };
    all.filter(|(count, ..)| *count > 0).map(link).collect()
}

/// How many concerns there are, as far as that is known.
fn count(attention: &Attention) -> String {
    match (attention.total as u64, attention.unanswered) {
        (total, None) => format::count(total),
        (0, Some(_)) => "?".to_owned(),
        (least, Some(_)) => format::count(least) + "+",
    }
}

/// The rows alone. A row keeps its elements while its concern changes, so its focus and its open details survive.
#[component]
pub fn Concerns(concerns: Memo<Vec<Concern>>, #[prop(optional)] is_start: bool) -> impl IntoView {
    let keys = Memo::new(move |_| concerns.with(|all| distinct_keys(all)));
    let children = move |wanted: String| {
        let shown = wanted.clone();
        let concern = Memo::new(move |_| {
            let at = keys.with(|all| all.iter().position(|key| *key == wanted))?;
            concerns.with(|all| all.get(at).cloned())
        });
        let now = Now::here();
        view! { <li class="issue" data-testid="concern" data-concern=shown>{move || concern.get().map(|it| row(&it, now.get(), is_start))}</li> }
    };
    view! { <ol class="issues"><For each=move || keys.get() key=Clone::clone children=children/></ol> }
}

/// Rows with the same key would all show the first of their concerns.
fn distinct_keys(concerns: &[Concern]) -> Vec<String> {
    let mut keys = Vec::new();
    for concern in concerns {
        let mut own = key(concern);
        while keys.contains(&own) {
            own.push('+');
        }
        keys.push(own);
    }
    keys
}

/// Tells the concerns of a list apart. The causes of an app's failures follow each other, so they share a row.
fn key(concern: &Concern) -> String {
    let name = match &concern.subject {
        Subject::App { id, .. } | Subject::Job { id } | Subject::Agent { id, .. } => id.clone(),
        Subject::Master { id, .. } => format!("master-{id}"),
        Subject::Balancer { name } => format!("balancer-{name}"),
        Subject::Role { name } => format!("role-{name}"),
        Subject::Receiver { name } => format!("receiver-{name}"),
        Subject::Certificate { name } => format!("certificate-{name}"),
        Subject::Token { name } => format!("token-{name}"),
    };
    let aspect = match &concern.cause {
        Cause::CopyFailed { of, .. } => return format!("{name} copy-{}", *of as u8),
        Cause::Moving { host, .. } => return format!("{name} leaves {host}"),
        Cause::VolumeLeftOver { host, volume, .. } => {
            return name + volume.as_ref().unwrap_or(host);
        }
        Cause::SnapshotOverdue { .. } => " overdue",
        Cause::NoPlace { .. } => " place",
        Cause::Unreachable { .. } | Cause::VolumeLost { .. } | Cause::VolumeDoubted { .. } => {
            " unreachable"
        }
        Cause::RolledBack { .. } => " rollback",
        Cause::DomainBroken { .. } => " domain",
        Cause::RequestsFailing { .. } => " requests",
        Cause::ProtectionsLost { .. } => " protections",
        Cause::VolumeNearlyFull { .. } | Cause::MayLeaveData { .. } => " data",
        Cause::DrainStuck { .. } => " drain",
        Cause::DiskNearlyFull { .. } | Cause::KeptFree { resource: Resource::Disk, .. } => " disk",
        Cause::KeptFree { resource: Resource::Mem, .. } => " mem",
        _ => "",
    };
    name + aspect
}

/// The CSS class that colours by severity.
pub fn severity_class(severity: Severity) -> &'static str {
    match severity {
        Severity::Critical => "is-danger",
        Severity::Warning => "is-warn",
        Severity::Notice => "is-info",
    }
}

fn icon(concern: &Concern) -> &'static str {
    match (&concern.cause, concern.severity) {
        (
            Cause::AgentLost { .. }
            | Cause::Unreachable { .. }
            | Cause::VolumeLost { .. }
            | Cause::MasterDown { .. }
            | Cause::BalancerSilent,
            _,
        ) => "unlink",
        (Cause::NoPlace { .. } | Cause::DrainStuck { .. }, _) => "clock",
        (Cause::RolledBack { .. }, _) => "rollback",
        (_, Severity::Critical) => "bad",
        (_, Severity::Warning) => "warn",
        (_, Severity::Notice) => "half",
    }
}

fn anchor(link: Link, text: String) -> AnyView {
    view! { <a href=link.href rel=link.rel>{text}</a> }.into_any()
}

fn row(concern: &Concern, now_ms: u64, is_start: bool) -> AnyView {
    let boot = Boot::here();
    let (lang, words) = (boot.lang, AttentionWords::here());
    // The page's clock moves in steps, and may be behind what the server has just reported.
    let now_ms = now_ms.max(concern.since_ms.unwrap_or(0));
    let name = say::subject(lang, &concern.subject);
    let name = match Link::of_subject(&boot, &concern.subject) {
        Some(link) => anchor(link, name),
        None => view! { <b>{name}</b> }.into_any(),
    };
    let output = concern.task.as_ref().and_then(|task| task.output.clone());
    let output = output.map(|text| view! { <pre class="code" aria-label=words.last_lines data-testid="output">{text}</pre> });
    let links = further(&boot, concern).into_iter().chain(mute(&boot, &concern.subject));
    let links = links.map(|link| (" ", link));
    let since = concern.since_ms.map(|at| view! { <TimeAgo at=Some(at)/> });
    let (commands, buttons): (Vec<_>, Vec<_>) =
        concern.fixes.iter().partition(|fix| matches!(fix, Fix::Run { .. }));
    let command = commands.first().filter(|_| viewer::may_operate());
    let command = command.map(|fix| view! { <Command text=say::label(lang, fix)/> });
    let button = match Link::of_subject(&boot, &concern.subject) {
        Some(link) if may_be_restarting(concern, now_ms) => is_start.then(|| {
            view! { <a class="btn sm" href=link.href rel=link.rel data-testid="fix">{words.see_agent}</a> }
                .into_any()
        }),
        _ => buttons.iter().find_map(|fix| fix_button(&concern.subject, fix, "btn sm")),
    };
    view! {
        <span class=format!("sign {}", severity_class(concern.severity))><Icon name=icon(concern)/></span>
        <div class="what">
            <details class="unfold"><summary aria-label=words.details title=words.details><Icon name="right"/></summary></details>
            <h3>{name}" "{say::predicate(lang, &concern.cause, now_ms)}</h3>
            <p>{say::evidence(lang, concern, now_ms)}<span class="more">{links.collect_view()}</span></p>
            {concern.raw.clone().map(folded)}
            {output}
            {command}
        </div>
        <span class="since">{since}</span>
        <div class="do">{button}</div>
    }
    .into_any()
}

/// Marking an agent gone cannot be undone, so the row does not offer it while the machine may only be restarting.
fn may_be_restarting(concern: &Concern, now_ms: u64) -> bool {
    const RESTART_MS: u64 = 15 * 60_000;
    matches!(concern.cause, Cause::AgentLost { .. })
        && concern.since_ms.is_none_or(|since| now_ms < since + RESTART_MS)
}

/// Links to where a concern can be looked into.
fn further(boot: &Boot, concern: &Concern) -> Vec<AnyView> {
    let Subject::App { id, .. } = &concern.subject else { return Vec::new() };
    let words = AttentionWords::here();
    let link = |path: String| Link::to(boot, ConsoleKind::Apps, &path);
    let Some(task) = concern.task.as_ref().map(|task| escape(&task.id)) else {
        let is_waiting = matches!(concern.cause, Cause::NoPlace { .. });
        let reasons = || anchor(link(format!("/apps{id}/-/debug")), words.all_reasons.to_owned());
        return is_waiting.then(reasons).into_iter().collect();
    };
    let mut links =
        vec![anchor(link(format!("/apps{id}/-/tasks/{task}")), words.instance.to_owned())];
    if !matches!(concern.cause, Cause::Unreachable { .. }) {
        // The server redirects these addresses.
        links.extend(["stderr", "stdout"].map(|file| {
            let log = Link { rel: Some("external"), ..link(format!("/tasks/{task}/files/{file}")) };
            anchor(log, file.to_owned())
        }));
    }
    links
}

/// The link to the form that mutes an app or a machine, for those who may.
fn mute(boot: &Boot, subject: &Subject) -> Option<AnyView> {
    let (key, name) = match subject {
        Subject::App { id, .. } | Subject::Job { id } if viewer::may_deploy(id) => ("app", id),
        Subject::Agent { host, .. } | Subject::Master { host, .. } if viewer::may_operate() => {
            ("host", host)
        }
        _ => return None,
    };
    let path = format!("/alerts?modal=alert-mute&subject={key}:{}", escape(name));
    Some(anchor(Link::to(boot, ConsoleKind::Apps, &path), AttentionWords::here().mute.to_owned()))
}

/// The button for a fix; `None` if it is a command, or if the user may not do it.
pub fn fix_button(subject: &Subject, fix: &Fix, class: &'static str) -> Option<AnyView> {
    let boot = Boot::here();
    let is_allowed = match (fix, subject) {
        (Fix::SeeChange { .. } | Fix::SeeVolumes { .. } | Fix::SeeKeptVolumes { .. }, _) => true,
        (Fix::AddAgent | Fix::SeeQuota { .. }, _) => viewer::may_operate(),
        (_, Subject::App { id, .. } | Subject::Job { id }) => viewer::may_deploy(id),
        (Fix::Move { .. }, _) => viewer::may_deploy_any(),
        _ => viewer::may_operate(),
    };
    let link = Link::of_fix(&boot, subject, fix).filter(|_| is_allowed)?;
    let label = say::label(boot.lang, fix);
    Some(
        view! { <a class=class href=link.href rel=link.rel data-testid="fix">{label}</a> }
            .into_any(),
    )
}

pub(super) fn folded(raw: String) -> AnyView {
    let summary = AttentionWords::here().details;
    view! { <details class="raw"><summary>{summary}</summary><pre class="code" tabindex="0" data-testid="raw">{raw}</pre></details> }
        .into_any()
}

/// Why a task ended: the cause with the message folded below, or the message if there is no cause.
pub fn explained(cause: Option<&Cause>, message: Option<String>) -> AnyView {
    let message = message.filter(|message| !message.is_empty());
    let (text, raw) = match cause {
        Some(cause) => (Some(say::brief(Boot::here().lang, cause)), message),
        None => (message, None),
    };
    view! { {text.map(|text| view! { <p class="named">{text}</p> })}{raw.map(folded)} }.into_any()
}

#[cfg(test)]
mod tests {
    use wire::attention::Leader;

    use super::*;

    fn of_agent(cause: Cause) -> Concern {
        let subject = Subject::Agent { id: "S1".to_owned(), host: String::new(), name: None };
        Concern { since_ms: Some(0), ..Concern::new(Severity::Warning, subject, cause) }
    }

    #[test]
    fn a_lost_agent_has_one_row_beside_its_notices_and_is_not_given_up_at_once() {
        let lost = of_agent(Cause::AgentLost { tasks: 1, apps: Vec::new() });
        let notice = of_agent(Cause::NetworkFailing { reason: String::new() });
        assert_eq!(distinct_keys(&[lost.clone(), notice.clone()]), ["S1", "S1+"]);
        assert!(may_be_restarting(&lost, 20_000));
        assert!(!may_be_restarting(&lost, 3_600_000) && !may_be_restarting(&notice, 20_000));
    }

    #[test]
    fn a_start_page_shows_three_rows_and_not_all_of_one_kind() {
        let causes = [Cause::Failed, Cause::Failed, Cause::Failed, Cause::TimedOut, Cause::Missed];
        let job =
            |cause| Concern::new(Severity::Warning, Subject::Job { id: "/a".to_owned() }, cause);
        let all = Vec::from(causes.map(job));
        let (open, folded) = open_and_folded(all.clone(), OpenRows::ON_START_PAGE);
        assert_eq!(open, [0, 1, 3].map(|at| all[at].clone()));
        assert_eq!(folded, [2, 4].map(|at| all[at].clone()));
        assert_eq!(open_and_folded(all.clone(), OpenRows::USUAL), (all, Vec::new()));
    }

    #[test]
    fn a_count_is_exact_only_if_both_leaders_have_answered() {
        let shown =
            |total, unanswered| count(&Attention { concerns: Vec::new(), total, unanswered });
        let silent = Some(Leader::Marathon);
        assert_eq!([shown(2, None), shown(2, silent), shown(0, silent)], ["2", "2+", "?"]);
    }
}
