//! What the Volumes page shows of snapshots, moves and restores: cells, the banner of a lost machine, and the panel.

use console_data::{VolumeChoice, escape};
use kit::boot::{Boot, ConsoleKind, Now};
use kit::components::{FormFields, Icon, Modal, Status, TimeAgo, Toasts, Tone, zone_or_utc};
use kit::format;
use kit::i18n::attention::volumes::{after_loss, doubted};
use kit::link::Link;
use kit::live::Rows;
use kit::viewer;
use leptos::ev::SubmitEvent;
use leptos::prelude::*;
use wire::volumes::{Copies, Doubt, Problem, Snapshot, State, Volume};

use crate::api::{self as volumes, ACCEPT, CANCEL, MOVE, PROTECT, RESTORE, SNAPSHOT, VERIFY, tag};
use crate::i18n::copies::{self as say, CopyWords};
use crate::upload;
use apps_kit::api::Change;
use apps_kit::api::send;
use apps_kit::i18n::AppWords;

/// The name of a form, and the label of its button.
pub(super) type Action = (&'static str, &'static str);

/// Which of moving, restoring and cancelling is possible now.
pub(super) fn actions(Volume { state, copies, .. }: &Volume) -> Vec<Action> {
    let words = CopyWords::here();
    match &copies.transfer {
        Some(transfer) if transfer.snapshot.is_some() || transfer.is_import => {
            vec![(CANCEL, words.cancel_restore)]
        }
        Some(_) => vec![(CANCEL, words.cancel_move)],
        None => {
            let can_move = state.is_held() && !copies.is_lost && copies.doubt.is_none();
            let is_behind = matches!(copies.doubt, Some(Doubt::Outdated | Doubt::Superseded))
                || (copies.doubt == Some(Doubt::Unheard) && !copies.is_lost);
            let can_restore = copies.latest.is_some() && *state != State::Deleting;
            let all = [
                can_move.then_some((MOVE, words.move_)),
                can_restore.then_some((RESTORE, words.restore)),
                (state.is_held() && is_behind).then_some((ACCEPT, words.accept)),
            ];
            all.into_iter().flatten().collect()
        }
    }
}

fn may_restore(volume: &Volume) -> bool {
    viewer::may_deploy(&volume.app) && actions(volume).iter().any(|it| it.0 == RESTORE)
}

/// A button that needs no dialog.
pub(super) fn at_once((action, text): Action, id: String) -> AnyView {
    let (lang, toasts) = (Boot::here().lang, Toasts::here());
    let fields = vec![("volume".to_owned(), id.clone())];
    let submit = move |event: SubmitEvent| {
        event.prevent_default();
        let field = |name: &str| if name == "volume" { id.clone() } else { String::new() };
        let Ok(change) = volumes::change(lang, action, &field) else { return };
        if action == CANCEL {
            super::focus_row(&id);
        }
        leptos::task::spawn_local(async move {
            let Change::Volume { step, .. } = change.clone() else { return };
            toasts
                .show(send(change, false).await.map_or_else(|it| it.reason(), |_| step.done), None);
        });
    };
    view! {
        <form method="post" action=format!("/ui/do/{action}") on:submit=submit>
            <FormFields fields=fields/>
            <button type="submit" class="btn sm" data-testid=action>{text}</button>
        </form>
    }
    .into_any()
}

/// A link that opens a dialog about a volume.
fn opener((kind, text): Action, class: &'static str, id: String) -> AnyView {
    let modal = Modal::here();
    let href = move || modal.href_with(kind, "subject", &id);
    view! { <a class=class href=href data-noscroll="" data-testid=kind>{text}</a> }.into_any()
}

/// The agent, whether it answers, and where the data is going.
pub(super) fn agent(volume @ Volume { agent, host, host_path, copies, .. }: &Volume) -> AnyView {
    let (boot, words) = (Boot::here(), CopyWords::here());
    let href = Link::to(&boot, ConsoleKind::Cluster, &format!("/agents/{}", escape(agent))).href;
    let note = match copies {
        Copies { is_lost: true, .. } => Some(("sub is-danger", "unlink", words.no_answer)),
        Copies { holds_agent: true, .. } => Some(("sub is-warn", "clock", words.holds_agent)),
        _ => None,
    };
    let note = note
        .map(|(class, icon, text)| view! { <span class=class><Icon name=icon/>" "{text}</span> });
    let transfer = copies.transfer.as_ref();
    let to = transfer.and_then(|it| it.host.as_ref()).filter(|it| *it != host);
    let progress = transfer.map(|it| view! { <span class="sub is-warn" data-testid="transfer"><Icon name="half"/>" "{say::progress(boot.lang, it, volume)}</span> });
    let path = host_path
        .clone()
        .map(|it| view! { <span class="sub mono" data-testid="host-path">{it}</span> });
    view! { <div><a href=href rel="external">{host.clone()}</a>{to.map(|it| format!(" → {it}"))}{path}{note}{progress}</div> }.into_any()
}

fn age(copies: &Copies) -> AnyView {
    match &copies.latest {
        Some(latest) => view! { <TimeAgo at=Some(latest.id.unsigned_abs())/> }.into_any(),
        None => view! { <span class="muted">{CopyWords::here().none}</span> }.into_any(),
    }
}

/// The age of the latest snapshot, and the schedule.
pub(super) fn last_snapshot(Volume { state, copies, .. }: &Volume) -> AnyView {
    let (lang, words) = (Boot::here().lang, CopyWords::here());
    let schedule = state.is_held().then(|| match copies.protection.every_seconds {
        _ if copies.is_taking => words.taking.into_any(),
        Some(seconds) => say::every(lang, seconds).into_any(),
        None if copies.protection.is_automatic() => words.automatic.into_any(),
        None => words.by_hand_only.into_any(),
    });
    view! { <div>{age(copies)}<span class="sub">{schedule}</span></div> }.into_any()
}

/// The latest problem in a few words. The volume's panel has the messages.
pub(super) fn trouble(copies: &Copies) -> AnyView {
    let latest = copies.problems.iter().max_by_key(|it| it.at_ms);
    let lang = Boot::here().lang;
    let text = copies
        .doubt
        .map(|it| say::doubt(lang, it))
        .or_else(|| latest.map(|it| say::failed(lang, it.of)));
    let text = text.or_else(|| copies.is_overdue.then(|| CopyWords::here().overdue.to_owned()));
    let text =
        text.or_else(|| copies.obstacle.as_ref().map(|_| CopyWords::here().not_copied.to_owned()));
    let title = latest.map(|it| it.message.clone()).or_else(|| copies.obstacle.clone());
    text.map(|text| view! { <span class="sub is-danger" title=title data-testid="trouble"><Icon name="warn"/>" "{text}</span> }).into_any()
}

/// Where a snapshot is.
pub(super) fn places(snapshot: Option<&Snapshot>) -> AnyView {
    let words = CopyWords::here();
    let Some(snapshot) = snapshot.filter(|it| it.is_offsite || !it.hosts.is_empty()) else {
        let tone = Tone { icon: "warn", ..Tone::WARN };
        let word = if snapshot.is_some() { words.own_agent } else { words.no_copy };
        return view! { <Status tone=tone word=word.to_owned()/> }.into_any();
    };
    let hosts = snapshot.hosts.iter().map(|host| ("agent", host.clone()));
    let all = hosts.chain(snapshot.is_offsite.then(|| ("globe", words.offsite.to_owned())));
    let labels =
        all.map(|(icon, text)| view! { <span class="label"><Icon name=icon/>" "{text}</span> });
    view! { <span class="copies">{labels.collect_view()}</span> }.into_any()
}

/// An entry of an app's overview: the latest snapshot, and links to the dialogs.
pub(super) fn summary(volume: &Volume) -> AnyView {
    let (lang, words, copies) = (Boot::here().lang, CopyWords::here(), &volume.copies);
    let all = upload::action(volume).into_iter().chain(actions(volume));
    let all = all.chain(volume.state.is_held().then_some((PROTECT, words.edit_schedule)));
    let links =
        all.filter(|it| it.0 != CANCEL && viewer::may_deploy(&volume.app)).map(|(kind, text)| {
            let href = format!("{}&modal={kind}&subject={}", address(volume), volume.id);
            view! { <a href=href data-testid=kind>{text}</a> }
        });
    let progress = copies.transfer.as_ref().map(|it| say::progress(lang, it, volume));
    view! {
        <div class="protection">
            <div class="grow"><span class="muted">{words.last_snapshot}</span>" "{age(copies)}<span class="sub">{progress}</span></div>
            {links.collect_view()}
        </div>
    }
    .into_any()
}

/// The Volumes page, narrowed to the volume's app and with its panel.
pub(super) fn address(volume: &Volume) -> String {
    format!("/ui/volumes?q={}&volume={}", escape(&volume.app), volume.id)
}

/// The banner for an instance whose machine does not answer.
pub(super) fn lost(volume: &Volume) -> AnyView {
    let (lang, now) = (Boot::here().lang, Now::here());
    let taken = volume.copies.latest.as_ref().map(|it| it.id.unsigned_abs());
    let progress = volume.copies.transfer.as_ref().map(|it| say::progress(lang, it, volume));
    let outlook = move || progress.clone().unwrap_or_else(|| after_loss(lang, taken, now.get()));
    let button = may_restore(volume)
        .then(|| opener((RESTORE, CopyWords::here().restore), "btn", volume.id.clone()));
    view! {
        <div class="banner danger lost-volume" data-testid="lost-volume">
            <Icon name="unlink"/>
            <div class="grow"><b>{say::lost(lang, volume)}</b><br/>{outlook}</div>
            <div class="row">{button}</div>
        </div>
    }
    .into_any()
}

/// The chosen volume with its snapshots. Its parts are updated one by one, so that a focused button stays.
pub(super) fn panel(chosen: Memo<Option<VolumeChoice>>) -> AnyView {
    let (lang, words) = (Boot::here().lang, CopyWords::here());
    let volume = Memo::new(move |_| chosen.with(|it| it.as_ref()?.volume().cloned()));
    let snapshots = Memo::new(move |_| chosen.get().map(|it| it.snapshots).unwrap_or_default());
    let id_if = move |is_wanted: fn(&Volume) -> bool| {
        Memo::new(move |_| volume.get().filter(is_wanted).map(|it| it.id))
    };
    let own = id_if(|it| it.state.is_held() && viewer::may_deploy(&it.app));
    let (any, restorable) = (id_if(|_| true), id_if(may_restore));
    let title = move || {
        volume.get().map(|it| view! { <h2>{it.name.clone()}" "<span class="n mono">{tag(&it.id).to_owned()}</span></h2><span class="muted">{say::whose(lang, &it)}</span> })
    };
    let readable = id_if(|it| {
        it.state.is_held()
            && viewer::may_deploy(&it.app)
            && !it.copies.is_lost
            && it.copies.doubt.is_none()
    });
    let take = move || readable.get().map(|id| at_once((SNAPSHOT, words.take), id));
    let edit = move || own.get().map(|id| opener((PROTECT, words.edit_schedule), "btn sm", id));
    let fillable =
        Memo::new(move |_| volume.get().and_then(|it| Some((upload::action(&it)?, it.id))));
    let fill = move || {
        own.get().and(fillable.get()).map(|(action, id)| opener(action, "btn sm scripted", id))
    };
    let saved = id_if(|it| it.copies.snapshots > 0);
    let verify =
        move || saved.get().and(readable.get()).map(|id| at_once((VERIFY, words.verify), id));
    let taking = move || volume.get().map(|it| activity(&it.copies));
    let doubt = move || volume.get().filter(|it| it.state.is_held())?.copies.doubt.map(doubt);
    let problems =
        Memo::new(move |_| volume.get().map(|it| it.copies.problems).unwrap_or_default());
    let none = move || {
        snapshots
            .with(Vec::is_empty)
            .then(|| view! { <p class="panel-body muted">{words.no_snapshot}</p> })
    };
    view! {
        <section class="panel snapshots" id="volume" data-testid="volume-panel" hidden=move || any.get().is_none()>
            <div class="panel-head">{title}<span class="grow"></span><span class="muted" role="status">{taking}</span><div class="row">{fill}{take}{verify}{edit}</div></div>
            {doubt}
            {move || problems.get().into_iter().map(problem).collect_view()}
            <div class="scroll">
                <table class="tbl to-cards" data-testid="table-snapshots">
                    <caption class="sr">{words.snapshots}</caption>
                    <thead>
                        <tr>
                            <th scope="col">{words.snapshot}</th><th scope="col">{words.taken_by}</th>
                            <th scope="col" class="num">{words.added}</th><th scope="col">{words.copies_on}</th>
                            <th scope="col"><span class="sr">{AppWords::here().more_actions}</span></th>
                        </tr>
                    </thead>
                    <tbody><Rows rows=snapshots key=|row: &Snapshot| row.id.to_string() cells=move |row| cells(row, restorable)/></tbody>
                </table>
            </div>
            {none}
            <p class="panel-foot">{words.thinning}</p>
        </section>
    }
    .into_any()
}

fn activity(copies: &Copies) -> AnyView {
    let words = CopyWords::here();
    match copies.checked_ms {
        _ if copies.is_taking => words.taking.into_any(),
        _ if copies.is_checking => words.verifying.into_any(),
        Some(at) => view! { {words.checked}" "<TimeAgo at=Some(at.unsigned_abs())/> }.into_any(),
        None => ().into_any(),
    }
}

fn doubt(doubt: Doubt) -> AnyView {
    let lang = Boot::here().lang;
    view! {
        <div class="banner danger" data-testid="doubt">
            <Icon name="warn"/>
            <div class="grow"><b>{say::doubt(lang, doubt)}</b><p>{doubted(lang, doubt)}</p></div>
        </div>
    }
    .into_any()
}

fn problem(Problem { of, at_ms, message }: Problem) -> AnyView {
    view! {
        <div class="banner danger" data-testid="problem">
            <Icon name="warn"/>
            <div class="grow"><b>{say::failed(Boot::here().lang, of)}</b>" "<TimeAgo at=Some(at_ms.unsigned_abs())/><p lang="en">{message}</p></div>
        </div>
    }
    .into_any()
}

fn cells(row: Memo<Snapshot>, restorable: Memo<Option<String>>) -> AnyView {
    let (lang, words, modal) = (Boot::here().lang, CopyWords::here(), Modal::here());
    let (at, zone) = (row.with_untracked(|it| it.id.unsigned_abs()), zone_or_utc());
    let restore = move || {
        let href =
            format!("{}&version={at}", modal.href_with(RESTORE, "subject", &restorable.get()?));
        let label = format!("{} {}", words.restore, format::iso(at));
        Some(
            view! { <a class="btn sm" href=href aria-label=label data-noscroll="" data-testid=RESTORE>{words.restore}</a> },
        )
    };
    view! {
        <td class="head"><span class="nowrap" title=format::iso(at)>{move || say::moment(lang, zone.get(), at)}</span>" "<span class="nowrap">"("<TimeAgo at=Some(at)/>")"</span></td>
        <td data-l=words.taken_by>{move || row.with(|it| say::taken_by(lang, it))}</td>
        <td class="num" data-l=words.added>{move || format::bytes(row.get().added_bytes as f64)}</td>
        <td data-l=words.copies_on>{move || row.with(|it| places(Some(it)))}</td>
        <td class="act">{restore}</td>
    }
    .into_any()
}
