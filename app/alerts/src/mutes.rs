//! The mutes that are in force, and the form that makes one.

use console_data::alerts::MuteRow;
use kit::boot::{Boot, Lang};
use kit::{say, viewer};
use leptos::prelude::*;
use wire::accounts::Role;
use wire::alerts::{Alert, Target};
use wire::attention::Subject;
use wording::alerts;

use crate::clock::Clock;
use crate::fields::{Fields, pairs};
use crate::i18n::AlertWords;
use crate::page::Page;
use crate::{Form, dialog};

pub(crate) fn panel(page: Page) -> AnyView {
    let rows = page.live.pick(|it| it.mutes.clone());
    let view = move || {
        let clock = page.clock.get();
        let all = rows.with(|all| all.iter().map(|it| row(clock, it)).collect::<Vec<_>>());
        (!all.is_empty()).then(|| {
            view! {
                <section class="panel" data-testid="mutes">
                    <div class="panel-head"><h2>{AlertWords::here().mutes}</h2></div>
                    <ul class="told">{all}</ul>
                </section>
            }
        })
    };
    view.into_any()
}

fn row(clock: Clock, MuteRow { mute, may_end }: &MuteRow) -> AnyView {
    let (lang, time) = (clock.lang, clock.at(mute.until_ms));
    let name = alerts::target(lang, &mute.target);
    let text = match &mute.by {
        Some(user) => say!(lang, "Until {time}, set by {user}", "至 {time}，由 {user} 设置"),
        None => say!(lang, "Until {time}", "至 {time}"),
    };
    let label = AlertWords::here().unmute.to_owned();
    let end =
        may_end.then(|| dialog::opener(Form::Unmute, mute.id.to_string(), "btn sm", label, &name));
    view! { <li><h3>{name}</h3><p>{text}</p><div class="row">{end}</div></li> }.into_any()
}

/// The link to the form, if the user may mute `alert`, or without one anything at all.
pub(crate) fn opener(alert: Option<&Alert>) -> Option<AnyView> {
    let Boot { lang, .. } = Boot::here();
    let is_offered = !choices(lang, &Boot::here().role(), alert).is_empty();
    let (subject, class) = alert.map_or((String::new(), "btn"), |it| (it.id.to_string(), "btn sm"));
    let text = format!("{}…", AlertWords::here().mute);
    is_offered.then(|| dialog::opener(Form::Mute, subject, class, text, ""))
}

/// What `role` may mute, the narrowest first: the values of the field `target`, with their labels. A value without a
/// colon names the input that has the rest.
fn choices(lang: Lang, role: &Role, alert: Option<&Alert>) -> Vec<(String, String)> {
    let (words, operates, mut all) = (AlertWords::of(lang), *role == Role::Operator, Vec::new());
    let mut offer = |is_allowed: bool, value: String, label: &str| {
        all.extend(is_allowed.then(|| (value, label.to_owned())));
    };
    match alert.map(|it| (it, &it.concern.subject)) {
        None => {
            offer(*role != Role::Viewer, "app".to_owned(), words.some_app);
            offer(operates, "host".to_owned(), words.some_host);
        }
        // With effects it is the alert of a machine, even while an app gives it its name.
        Some((alert, Subject::App { id, .. } | Subject::Job { id }))
            if alert.effects.is_empty() =>
        {
            offer(role.may_deploy(id), format!("alert:{}", alert.id), words.this_alert);
            offer(role.may_deploy(id), format!("app:{id}"), id);
            for group in id.rmatch_indices('/').map(|(at, _)| &id[..at]).filter(|it| !it.is_empty())
            {
                let label = say!(lang, "Everything in {group}", "{group} 中的全部");
                offer(role.may_deploy(group), format!("app:{group}"), &label);
            }
        }
        Some((alert, subject)) => {
            offer(operates, format!("alert:{}", alert.id), words.this_alert);
            if let Subject::Agent { host, .. } | Subject::Master { host, .. } = subject {
                let label = alerts::target(lang, &Target::Host { host: host.clone() });
                offer(operates, format!("host:{host}"), &label);
            }
        }
    }
    offer(operates, "app:/".to_owned(), words.everything);
    all
}

/// Without an alert, `subject` may fill the form in: `app:/shop/web` or `host:node-1`.
pub(crate) fn inputs(alert: Option<&Alert>, subject: &str) -> Option<(Fields, Vec<AnyView>)> {
    let (words, boot) = (AlertWords::here(), Boot::here());
    let choices = choices(boot.lang, &boot.role(), alert);
    let (id, group) = (alert.map(|it| it.id.to_string()), viewer::group_for_new(""));
    let named = subject.split_once(':').filter(|(kind, _)| choices.iter().any(|it| it.0 == *kind));
    let value_of = |wanted| named.filter(|(kind, _)| *kind == wanted).map(|(_, value)| value);
    let fields = Fields::new(pairs(&[
        ("target", named.map_or(&choices.first()?.0, |(kind, _)| kind)),
        ("alert", &id.unwrap_or_default()),
        ("app", value_of("app").unwrap_or(&group)),
        ("host", value_of("host").unwrap_or_default()),
    ]));
    let radios = choices.into_iter().map(|(value, label)| {
        let input = match value.as_str() {
            "app" => Some(fields.text("app", words.id, words.id_hint)),
            "host" => Some(fields.text("host", words.host, "")),
            _ => None,
        };
        view! { <div>{fields.tick("radio", "target", value, label)}{input}</div> }
    });
    let times = [
        ("3600", words.one_hour),
        ("14400", words.four_hours),
        ("86400", words.one_day),
        ("604800", words.one_week),
        ("2592000", words.thirty_days),
    ];
    let what = view! { <p>{words.mute_text}</p><fieldset class="targets"><legend>{words.what}</legend>{radios.collect_view()}</fieldset> };
    let time = fields.select("seconds", words.lasting, &times);
    Some((fields, vec![what.into_any(), time, fields.hidden("alert")]))
}

#[cfg(test)]
mod tests {
    use wire::alerts::Effect;

    use super::*;
    use crate::clock::tests::{NOW, alert};

    #[test]
    fn each_role_is_offered_what_it_may_mute() {
        let offered = |role: &Role, alert: Option<&Alert>| {
            Vec::from_iter(choices(Lang::En, role, alert).into_iter().map(|it| it.0)).join(" ")
        };
        let (crash, deployer) =
            (alert(NOW, None), Role::Deployer { groups: vec!["/shop/eu".to_owned()] });
        let own = "alert:7 app:/shop/eu/api app:/shop/eu";
        assert_eq!(offered(&deployer, Some(&crash)), own);
        assert_eq!(offered(&Role::Operator, Some(&crash)), format!("{own} app:/shop app:/"));
        assert_eq!(
            [&deployer, &Role::Operator].map(|it| offered(it, None)),
            ["app", "app host app:/"]
        );
        assert_eq!([None, Some(&crash)].map(|it| offered(&Role::Viewer, it)), ["", ""]);

        let effect = Effect { subject: crash.concern.subject.clone(), cause: None, is_over: false };
        let of_app = Alert { effects: vec![effect], ..crash };
        assert_eq!(offered(&deployer, Some(&of_app)), "");
        let mut lost = of_app;
        lost.concern.subject =
            Subject::Agent { id: "S1".to_owned(), host: "n".to_owned(), name: None };
        assert_eq!(offered(&Role::Operator, Some(&lost)), "alert:7 host:n app:/");
    }
}
