//! The fields of the dialogs that restore a snapshot, move an instance, and set a schedule.

use console_data::VolumeChoice;
use kit::boot::{Boot, Now};
use kit::components::{Modal, zone_or_utc};
use kit::format;
use kit::i18n::phrases::duration;
use leptos::prelude::*;
use wire::volumes::{Protection, Snapshot, Volume};

use crate::api::MANUAL;
use crate::i18n::VolumeWords;
use crate::i18n::copies::{self as say, CopyWords};
use apps_kit::i18n::AppWords;

/// The times between snapshots that the form offers, in seconds. The API takes others too.
const SCHEDULES: [u32; 8] = [30, 60, 300, 900, 3_600, 6 * 3_600, DAILY, 7 * DAILY];
const DAILY: u32 = 86_400;

pub(super) fn restore(choice: &VolumeChoice, volume: &Volume) -> AnyView {
    let (lang, words, copies) = (Boot::here().lang, CopyWords::here(), &volume.copies);
    let asked = Modal::here().value("version").get_untracked().parse().ok();
    let chosen = asked.or(copies.latest.as_ref().map(|it| it.id));
    let (zone, now) = (zone_or_utc(), Now::here());
    let option = |&Snapshot { id, .. }: &Snapshot| {
        let at = id.unsigned_abs();
        let text = move || {
            format!("{} ({})", say::moment(lang, zone.get(), at), format::ago(lang, now.get(), at))
        };
        view! { <option value=id.to_string() selected=chosen == Some(id)>{text}</option> }
    };
    let options = choice.snapshots.iter().map(option).collect_view();
    let snapshot = view! { <select class="in" id="field-snapshot" name="snapshot" aria-describedby="help-snapshot" autofocus=true>{options}</select> };
    let is_held = volume.state.is_held();
    let in_place = is_held.then(|| {
        let help = if copies.is_lost { words.in_place_lost } else { words.in_place_help };
        tick("radio", ("place", "own"), true, words.in_place, help)
    });
    let confirmation = (is_held && copies.is_lost && !copies.is_leased).then(|| {
        let (text, help) = (say::machine_is_off(lang, &volume.host), say::two_writers(lang, &volume.host));
        view! { <div class="banner warn for-own"><input type="hidden" name="may_run" value="true"/>{tick("checkbox", ("machine_is_off", "true"), false, &text, &help)}</div> }
    });
    let named = VolumeWords::of(lang);
    let (other, text, help, label) = match volume.path {
        Some(_) => ("name", named.other_name, named.other_name_help, named.path),
        None => ("other", words.other_app, words.other_app_help, named.app),
    };
    let into = view! { <input class="in" id="field-into" name="into" value=(!is_held).then(|| volume.path.as_ref().unwrap_or(&volume.app).clone()) autocomplete="off" autocapitalize="off"/> };
    view! {
        {field("snapshot", words.snapshot, snapshot.into_any(), words.restore_loses)}
        <fieldset class="places">
            <legend>{words.restore_where}</legend>
            {in_place}
            {confirmation}
            {tick("radio", ("place", other), !is_held, text, help)}
            <div class="for-other">{field("into", label, into.into_any(), "")}</div>
        </fieldset>
        {host(choice, words.restore_agent)}
    }
    .into_any()
}

/// The fields for a new named volume, or for the size of a `present` one.
pub(super) fn creation(present: Option<&Volume>) -> AnyView {
    let words = VolumeWords::here();
    let input = |name: &'static str, value: String| {
        view! { <input class="in" id=format!("field-{name}") name=name value=value autofocus=true autocomplete="off" autocapitalize="off"/> }.into_any()
    };
    let new = |name, label, help| {
        present.is_none().then(|| field(name, label, input(name, String::new()), help))
    };
    view! {
        {new("path", words.path, words.path_help)}
        {field("size", words.size, input("size", present.map_or(1_024.0, |it| it.size).to_string()), "")}
        {new("host", AppWords::here().agent, words.host_help)}
    }
    .into_any()
}

pub(super) fn move_(choice: &VolumeChoice) -> AnyView {
    view! { <p>{CopyWords::here().move_help}</p>{host(choice, CopyWords::here().any_agent)} }
        .into_any()
}

pub(super) fn protection(volume: &Volume) -> AnyView {
    let (lang, words, now) = (Boot::here().lang, CopyWords::here(), volume.copies.protection);
    let manual =
        view! { <option value=MANUAL selected=now.manual_only>{words.by_hand_only}</option> };
    let every = times("every", now.every_seconds, (words.automatic, manual.into_any()), &|it| {
        say::every(lang, it)
    });
    let length = |it| duration(lang, u64::from(it) * 1_000);
    let after =
        times("restore_after", now.restore_after_seconds, (words.at_once, ().into_any()), &length);
    let loss = times("max_loss", now.max_loss_seconds, (words.no_limit, ().into_any()), &length);
    let counts = (0..=Protection::MAX_COPIES).map(|it| view! { <option value=it.to_string() selected=now.copies == it>{it.to_string()}</option> });
    let copies = view! { <select class="in" id="field-copies" name="copies">{counts.collect_view()}</select> };
    let pause = view! { <input class="in" id="field-pause" name="pause" inputmode="numeric" aria-describedby="help-pause" value=now.max_pause_seconds.to_string()/> };
    let offsite = view! {
        <select class="in" id="field-offsite" name="offsite" aria-describedby="help-offsite">
            <option value="">{words.if_possible}</option>
            <option value="true" selected=now.offsite>{words.always}</option>
            <option value="false" selected=now.onsite_only>{words.never}</option>
        </select>
    };
    let check = |name, is_on, text, help: &str| tick("checkbox", (name, "true"), is_on, text, help);
    view! {
        {field("every", words.snapshots, every, words.automatic_help)}
        {field("copies", words.copies, copies.into_any(), "")}
        {field("offsite", words.keep_offsite, offsite.into_any(), words.offsite_help)}
        {field("pause", words.pause, pause.into_any(), words.pause_help)}
        {check("move_on_drain", now.move_on_drain, words.move_on_drain, words.move_on_drain_help)}
        {check("restore_on_loss", now.restore_on_loss, words.restore_on_loss, &say::lease_warning(lang))}
        {field("restore_after", words.restore_after, after, "")}
        {field("max_loss", words.max_loss, loss, words.max_loss_help)}
    }
    .into_any()
}

/// A choice among the usual times, the present one, none, and what comes `last`.
fn times(
    name: &'static str,
    present: Option<u32>,
    (none, last): (&'static str, AnyView),
    text: &dyn Fn(u32) -> String,
) -> AnyView {
    let mut all: Vec<_> = SCHEDULES.into_iter().chain(present).collect();
    all.sort_unstable();
    all.dedup();
    let options = all.into_iter().map(|it| view! { <option value=it.to_string() selected=present == Some(it)>{text(it)}</option> });
    view! {
        <select class="in" id=format!("field-{name}") name=name autofocus=name == "every">
            <option value="">{none}</option>
            {options.collect_view()}
            {last}
        </select>
    }
    .into_any()
}

/// Marathon does not know all agents, so the list only suggests.
fn host(choice: &VolumeChoice, help: &'static str) -> AnyView {
    let hosts = choice.hosts.iter().map(|it| view! { <option value=it.clone()></option> });
    let input = view! {
        <input class="in" id="field-host" name="host" list="hosts" aria-describedby="help-host" autofocus=true autocomplete="off" autocapitalize="off"/>
        <datalist id="hosts">{hosts.collect_view()}</datalist>
    };
    field("host", CopyWords::here().to_agent, input.into_any(), help)
}

fn field(name: &str, label: &'static str, input: AnyView, help: &'static str) -> AnyView {
    let help = (!help.is_empty())
        .then(|| view! { <span class="help" id=format!("help-{name}")>{help}</span> });
    view! { <div class="field"><label for=format!("field-{name}")>{label}</label>{input}{help}</div> }.into_any()
}

/// A checkbox or a radio button, with what choosing it means.
fn tick(
    kind: &'static str,
    (name, value): (&'static str, &'static str),
    is_on: bool,
    text: &str,
    help: &str,
) -> AnyView {
    view! { <label class="explained-choice"><input type=kind name=name value=value checked=is_on/><b>{text.to_owned()}</b><span>{help.to_owned()}</span></label> }.into_any()
}
