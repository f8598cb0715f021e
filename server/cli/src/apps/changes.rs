//! `ekiden app scale`, `restart`, `stop`, `start`, `rollback`, `promote`, `pause`, `resume` and `destroy`.

use anyhow::{Context as _, Result, bail, ensure};
use console_data::{Activity, AppStatus};
use http::Method;
use model::{PathId, Timestamp};
use serde_json::json;
use wire::changes::{self, Change, Outcome, Preview};
use wire::projects::Action;
use wire::volumes::DataChoice;
use wording::Lang;
use wording::left_behind::{fate, of_rollback};

use super::order::Order;
use super::wait::Wait;
use super::{Api, Kind, diff, scaling};
use crate::flags::{Acting, Changing, ScaleFlags, Waiting};
use crate::output::{confirm, inert_lines, note, warn};

/// How many apps the question before a group's destruction names.
const MAX_LISTED: usize = 20;

pub(super) async fn scale(
    api: &Api,
    Changing { of, waiting, force }: &Changing,
    flags: &ScaleFlags,
) -> Result<()> {
    let (id, (kind, _)) = (&of.id, api.find(&of.id).await?);
    ensure!(
        kind != Kind::Group,
        "{id} is a group, but this needs an app; `ekiden app stop {id}` and `ekiden app start {id}` act on all of it"
    );
    let mut present = None;
    if let Some(instances) = flags.instances {
        crate::volumes::warnings::before_scaling(&api.client, id, instances).await;
    }
    if flags.fixed || flags.instances.is_none() {
        ensure!(kind != Kind::Pod, "{id} is a pod, and only apps scale themselves; give a number");
        present = scaling::list(api, id).await?.apps.pop().and_then(|it| it.autoscale);
    }
    let count = scaling::update(id, flags, present.as_ref())?;
    let body = if kind == Kind::Pod { json!({"scaling": count}) } else { count };
    let order =
        Order::new(Method::PATCH, format!("{}?force={force}", kind.path(&of.id))).with(&body);
    Wait::new(api, &of.id, *waiting).carry_out(&order).await
}

/// Restarts, stops or starts an app, or all apps of a group.
pub(super) async fn act(
    api: &Api,
    Acting { of, waiting, force }: &Acting,
    action: Action,
) -> Result<()> {
    let id = &of.id()?;
    ensure!(!id.is_root(), "/ is every app of the cluster; name an app or a group");
    let (kind, rows) = api.find(id).await?;
    let path = match (action, kind) {
        (Action::Restart, Kind::App) => format!("{}/restart?force={force}", kind.path(id)),
        (Action::Restart, Kind::Pod) => format!("{}::restart?force={force}", kind.path(id)),
        _ => format!("{}{id}?action={}&force={force}", wire::projects::PATH, action.name()),
    };
    if action == Action::Restart
        && kind == Kind::Group
        && rows.iter().all(|it| it.tally.wanted == 0)
    {
        warn(&format!(
            "{id} has no instance to replace; `ekiden app start {id}` starts a stopped project"
        ));
    }
    if action == Action::Stop {
        let jobs = api
            .jobs_within(id)
            .await?
            .into_iter()
            .filter(|it| !it.schedules.is_empty() && !it.paused);
        jobs.for_each(|it| {
            warn(&format!("{0} keeps its schedule; `ekiden job pause {0}` holds it", it.id))
        });
    }
    let mut wait = Wait::new(api, id, *waiting);
    wait.apps.extend(rows.into_iter().map(|it| it.id));
    wait.carry_out(&Order::new(Method::POST, path)).await
}

pub(super) async fn destroy(
    api: &Api,
    Changing { of, waiting, force }: &Changing,
    is_confirmed: bool,
) -> Result<()> {
    let id = &of.id;
    ensure!(!id.is_root(), "/ is every app of the cluster; name an app or a group");
    let (kind, rows) = api.find(id).await?;
    let jobs = api.jobs_within(id).await.unwrap_or_default();
    super::jobs::warn_of_remaining(&Vec::from_iter(jobs.into_iter().map(|job| job.id)));
    super::project::down::tell_leftovers(api, id).await;
    if !is_confirmed {
        rows.iter()
            .take(MAX_LISTED)
            .for_each(|it| note(&format!("{}: {} running", it.id, it.tally.running)));
        if rows.len() > MAX_LISTED {
            note(&format!("and others, {} apps in all", rows.len()));
        }
        let question = format!("Destroy the {} {id} at {}?", kind.name(), api.cluster.place.url());
        confirm(
            &question,
            &format!("there is no terminal to ask on; confirm with --yes to destroy {id}"),
        )?;
    }
    let order = Order::new(Method::DELETE, format!("{}?force={force}", kind.path(id)));
    Wait::new(api, id, *waiting).carry_out(&order).await
}

pub(super) async fn roll_back(
    api: &Api,
    Acting { of, waiting, force }: &Acting,
    to: Option<Timestamp>,
    start_empty: bool,
) -> Result<()> {
    let id = &of.id()?;
    let all = api.changes(id).await?;
    if all.is_empty() {
        api.find(id).await?;
    }
    let (version, side, undone) = match to {
        Some(version) => (version.to_rfc3339_millis(), "after", None),
        None => {
            let last = last_update(&all).with_context(|| {
                format!("{id} has no update to take back; give --to a version of `ekiden app history {id}`")
            })?;
            ensure!(
                last.kind != changes::Kind::Rollback,
                "the last update of {id} has been taken back already; give --to a version of `ekiden app history {id}`"
            );
            (first_attempt(&all, last).version.clone(), "before", Some(&last.deployment_id))
        }
    };
    let path = format!("/ekiden/v1/changes/{version}/rollback?scope={id}&to={side}");
    let Preview { apps, locked_by, jobs, secrets, left_behind, .. } = api.get(&path).await?;
    apps.iter().for_each(|it| note(&diff::render(&it.id, it.kind, &it.diff)));
    for (what, it) in
        jobs.iter().map(|it| ("job", it)).chain(secrets.iter().map(|it| ("secret", it)))
    {
        note(&diff::render(&format!("{what} {}", it.id), it.kind, &[]));
    }
    let choice = if start_empty { DataChoice::Empty } else { DataChoice::Refuse };
    if let Some(why) = of_rollback(&left_behind, choice, "--start-empty") {
        bail!("nothing is rolled back.\n{}", inert_lines(&why));
    }
    left_behind.iter().for_each(|data| note(&inert_lines(&fate(Lang::En, data, choice))));
    let is_down = |it: &&Change| {
        it.kind == changes::Kind::Delete
            && it.version >= version
            && it.uri.as_ref().is_some_and(|it| it.starts_with(wire::projects::PATH))
    };
    let creates = apps.iter().any(|it| it.kind == changes::Kind::Create);
    if let Some(down) = all.iter().rfind(is_down).filter(|_| creates && !force) {
        let since = Timestamp::parse(&down.version)?;
        Box::pin(crate::volumes::warnings::check_return(&api.client, id, since)).await?;
    }
    // The update that is taken back does not stand in the way of that.
    let force = *force || matches!(&locked_by[..], [only] if Some(only) == undone);
    let mut wait = Wait::new(api, id, *waiting);
    wait.apps.extend(apps.into_iter().map(|it| it.id));
    let data = super::data::parameter(api, choice);
    wait.carry_out(&Order::new(Method::POST, format!("{path}&force={force}{data}"))).await
}

/// The newest change of a definition that is still in effect. A cancelled deployment and its rollback undo each other.
fn last_update(all: &[Change]) -> Option<&Change> {
    let has_stayed =
        |it: &Change| it.failure().is_some_and(|it| it.kind == changes::FailureKind::JobAfterApps);
    let in_effect = all.iter().filter(|it| {
        has_stayed(it) || !matches!(it.outcome, Outcome::Failed | Outcome::RolledBack)
    });
    in_effect.take_while(|it| it.kind != changes::Kind::Create).find(|it| match it.kind {
        changes::Kind::Update | changes::Kind::Delete => true,
        changes::Kind::Rollback => {
            it.uri.as_ref().is_some_and(|it| !it.starts_with("/v2/deployments"))
        }
        _ => false,
    })
}

/// The first of the unfinished updates that `last` has corrected. What lies between them has never run as a whole.
fn first_attempt<'a>(all: &'a [Change], last: &'a Change) -> &'a Change {
    let earlier = all.iter().skip_while(|it| it.version != last.version).skip(1);
    let is_corrected = |it: &&Change| {
        it.outcome == Outcome::Superseded && [it.kind, last.kind] == [changes::Kind::Update; 2]
    };
    earlier.take_while(is_corrected).last().unwrap_or(last)
}

/// Pauses, resumes or promotes. There is nothing to wait for after a pause.
pub(super) async fn steer(
    api: &Api,
    id: &PathId,
    action: &str,
    waiting: Option<Waiting>,
) -> Result<()> {
    let (_, rows) = api.find(id).await?;
    ensure!(
        action != "promote" || rows.iter().all(|it| it.activity != Some(Activity::Paused)),
        "the deployment of {id} is paused; first run `ekiden app resume {id}`"
    );
    let running = api.deployments(id).await?;
    let deployment = match &running[..] {
        [only] => only,
        [] if action == "resume"
            && matches!(&rows[..], [only] if only.id == id.as_str() && only.status == AppStatus::Suspended) =>
        {
            bail!("{id} is suspended, and not paused; `ekiden app start {id}` starts it")
        }
        [] => bail!("{id} has no running deployment to {action}; see `ekiden app history {id}`"),
        all => bail!("{id} has {} running deployments; name one of its apps", all.len()),
    };
    api.client
        .call(Method::POST, &format!("/ekiden/v1/deployments/{deployment}/{action}"), Vec::new())
        .await?;
    let Some(waiting) = waiting else {
        note(&format!("Paused; `ekiden app resume {id}` goes on."));
        return Ok(());
    };
    let mut wait = Wait::new(api, id, waiting);
    wait.apps.extend(rows.into_iter().filter(|it| it.step.is_some()).map(|it| it.id));
    wait.join(Some(deployment)).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::apps::order::tests::change;

    #[test]
    fn a_rollback_skips_scalings_and_cancelled_updates() {
        let all = [
            "8 scale succeeded /a",
            "7 rollback succeeded",
            "6 update failed /a",
            "5 rollback succeeded /v2/deployments/4",
            "4 update rolled_back /a",
            "3 update succeeded /a",
            "2 create succeeded /a",
            "1 delete succeeded /a",
        ]
        .map(change);
        assert_eq!(last_update(&all).unwrap().version, "3");
        assert!(last_update(&all[6..]).is_none());
    }

    #[test]
    fn a_rollback_does_not_return_to_an_update_that_had_to_be_corrected() {
        let all = [
            "7 update succeeded /a",
            "6 update superseded /a",
            "5 update superseded /a",
            "4 update succeeded /a",
            "3 scale succeeded /a",
            "2 update superseded /a",
            "1 create superseded /a",
        ]
        .map(change);
        let first = |at: usize| first_attempt(&all, &all[at]).version.as_str();
        assert_eq!([0, 3, 5].map(first), ["5", "4", "2"]);
    }
}
