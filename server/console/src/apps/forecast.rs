//! Marathon's forecasts: where a change fits, and what becomes of the apps on agents that go away.

mod worker;

use std::collections::BTreeSet;

use console_data::{
    Amount, AppFit, BeyondRole, Fate, Fit, FitQuery, Landing, Loss, LossQuery, Outlook, Unforeseen,
    is_pod_text,
};
use kit::backend::ConsoleError;
use marathon_core::Snapshot;
use marathon_core::access::Forbidden;
use marathon_core::command::GroupChange;
use marathon_core::effect::Refusal;
use marathon_core::forecast::{self, Leaving, MAX_ATTEMPTS, Room, TooLarge};
use marathon_core::run_spec::{InvalidDefinition, RunSpec, read};
use model::{AgentId, AppId, PathId, Role};
use observe::attention::Reader;
use observe_core::attention::roles::Roles;
use observe_core::attention::shortage;
use serde::Deserialize;
use serde_json::{Map, Value};
use wire::attention::Shortage;
use wire::marathon::{ErrorBody, PostedApp};

use super::rows::{count, each};
use super::{AppsConsole, review};

pub(super) use self::worker::Worker;

/// How many apps a [`Fit`] lists.
const MAX_APPS: usize = 20;
/// How many agents it lists for each.
const MAX_LANDINGS: usize = 20;
/// How long an update of several apps may be. It is read once for each.
const MAX_SHARED_BYTES: usize = 1_024;

impl AppsConsole {
    pub(super) async fn forecast_fit(
        &self,
        query: &FitQuery,
        body: &[u8],
    ) -> Result<Fit, ConsoleError> {
        let (snapshot, _) = self.state()?;
        let settings = self.observer.marathon.settings();
        let rules = review::Rules::of(&settings, self.observer.scope.is_some());
        let specs = match proposed(&snapshot, rules, query, body) {
            Ok(specs) => specs,
            Err(refusal) => return Ok(Fit { refusal: Some(refusal), ..Fit::default() }),
        };
        let objection = |spec: &RunSpec| {
            let apart = snapshot.volumes.check_together(spec).err().map(|error| error.to_string());
            let present = snapshot.apps.get(spec.id()).map(|app| &app.definition.spec);
            apart.or_else(|| Some(spec.check_single_writer(present).err()?.to_string()))
        };
        if let Some(message) = specs.iter().find_map(objection) {
            let refusal = ErrorBody { message, ..ErrorBody::default() };
            return Ok(Fit { refusal: Some(refusal), ..Fit::default() });
        }
        let is_new = *query == FitQuery::New;
        let draft = (is_new && !is_pod_text(body)).then(|| read(body).ok()).flatten();
        self.fit_of(&snapshot, specs, is_new, draft).await
    }

    pub(super) async fn fit_of(
        &self,
        snapshot: &Snapshot,
        specs: Vec<RunSpec>,
        is_new: bool,
        draft: Option<PostedApp>,
    ) -> Result<Fit, ConsoleError> {
        if let Some(beyond) =
            specs.iter().find_map(|it| self.beyond_role(snapshot, it, draft.as_ref()))
        {
            return Ok(Fit { beyond: Some(beyond), ..Fit::default() });
        }
        let movable = if let [only] = &specs[..] {
            only.movable_host_path().map(str::to_owned)
        } else {
            None
        };
        let kept = specs.iter().find_map(|it| snapshot.volumes.kept_for(it));
        let kept =
            kept.and_then(|it| Some((it.owner.to_string(), it.volumes.first()?.uuid().to_owned())));
        // One pass of matching has the offers of one role, so a change in several is tried in Marathon's own.
        let role = specs
            .first()
            .map(RunSpec::role)
            .filter(|role| specs.iter().all(|it| it.role() == *role))
            .cloned();
        let forecast = self.forecast(role, move |state, room, roles| {
            // Whatever its id is so far, a new app has no instances.
            let mut nothing = Snapshot::default();
            if specs.iter().any(RunSpec::has_mounts) {
                nothing.volumes = state.volumes.clone();
            }
            let state = if is_new { &nothing } else { state };
            Ok(summary(state, forecast::fit(state, room, &specs)?, room.open().count(), roles))
        });
        let fit =
            forecast.await?.unwrap_or_else(|why| Fit { unforeseen: Some(why), ..Fit::default() });
        Ok(Fit { movable, kept, ..fit })
    }

    /// Why a deployer may not store a definition. What only stands in for the missing parts of a `draft` does not count.
    pub(super) fn beyond_role(
        &self,
        snapshot: &Snapshot,
        spec: &RunSpec,
        draft: Option<&PostedApp>,
    ) -> Option<BeyondRole> {
        let scope = self
            .observer
            .scope
            .clone()?
            .with_agent_access(self.observer.marathon.settings().trusts_deployers);
        let Err(Refusal::Forbidden(why)) = scope.check_definition(snapshot, spec) else {
            return None;
        };
        match why {
            Forbidden::HostAccess(_, setting)
                if spec.workloads().iter().all(|it| it.image().is_some()) =>
            {
                Some(BeyondRole::HostAccess { setting })
            }
            Forbidden::PublishedPort(_, setting, _) => Some(BeyondRole::HostAccess { setting }),
            Forbidden::HostAccess(..) => draft
                .is_none_or(|it| RunSpec::parse(it.clone()).is_ok())
                .then_some(BeyondRole::Command),
            _ => draft
                .is_none_or(|it| it.id.as_deref().is_some_and(is_app_id))
                .then(|| BeyondRole::Outside { app: spec.id().to_string() }),
        }
    }

    pub(super) async fn forecast_loss(&self, query: &LossQuery) -> Result<Loss, ConsoleError> {
        let agents = query.agents.iter().filter_map(|id| AgentId::named(id)).collect();
        let leaving = if query.is_drain { Leaving::Drained } else { Leaving::Lost };
        let forecast = self.forecast(None, move |state, room, _| {
            let fates = forecast::loss(state, room, &agents, leaving)?.into_iter();
            let fates = fates.map(|it| fate(state, &it, &agents, leaving));
            let framework = state.framework.as_ref().map(ToString::to_string);
            Ok(Loss { framework, fates: fates.collect(), unforeseen: None })
        });
        Ok(forecast.await?.unwrap_or_else(|why| Loss { unforeseen: Some(why), ..Loss::default() }))
    }

    /// Runs `work` on the room that the cluster has now for `role`, or else for Marathon's own.
    async fn forecast<T: Send + 'static>(
        &self,
        role: Option<Role>,
        work: impl FnOnce(&Snapshot, Room<'_>, &Roles) -> Result<T, TooLarge> + Send + 'static,
    ) -> Result<Result<T, Unforeseen>, ConsoleError> {
        let framework = self.observer.marathon.snapshot().and_then(|it| it.framework.clone());
        let role = role.unwrap_or_else(|| self.observer.marathon.settings().role);
        let offers = match self.offers.as_ref().zip(framework) {
            Some((offers, framework)) => offers.ask(&framework, &role).await,
            None => Err(Unforeseen::NoAnswer),
        };
        let (snapshot, now) = self.state()?;
        let supply = match offers {
            Ok(supply) => supply,
            Err(why) => return Ok(Err(why)),
        };
        let roles = self.observer.roles(Reader::Script).await;
        let (maintenance_lead, wall) =
            (self.observer.marathon.settings().maintenance_lead, snapshot.wall(now));
        let forecast = self.forecasts.run(move || {
            let room = Room {
                offers: &supply.offers,
                kept_free: &supply.kept_free,
                maintenance_lead,
                wall,
                attempts: MAX_ATTEMPTS,
            };
            let free = |name: &str| room.open().map(|it| it.resources.scalar(name).to_f64()).sum();
            let kept_free = &roles.withheld(&role, room.kept_free, free);
            work(&snapshot, Room { kept_free, ..room }, &roles)
                .map_err(|TooLarge| Unforeseen::TooLarge)
        });
        forecast.await
    }
}

/// The definitions that a request would store.
fn proposed(
    snapshot: &Snapshot,
    rules: review::Rules<'_>,
    query: &FitQuery,
    body: &[u8],
) -> Result<Vec<RunSpec>, ErrorBody> {
    match query {
        FitQuery::New => new_app(snapshot, rules, body).map(|it| vec![it]).map_err(|it| it.body()),
        FitQuery::Apps { ids, .. } if ids.len() > 1 && body.len() > MAX_SHARED_BYTES => {
            let message = format!(
                "an update of several apps may have {MAX_SHARED_BYTES} bytes, but this has {}; ask about one app at a time",
                body.len()
            );
            Err(ErrorBody { message, ..ErrorBody::default() })
        }
        FitQuery::Apps { ids, is_whole } => {
            let updated = |id: &String| review::updated(snapshot, rules, id, body, *is_whole);
            let all = ids
                .iter()
                .map(|id| updated(id).map(|(_, after)| after).map_err(|(_, error)| error));
            let (mut specs, mut seen) = (all.collect::<Result<Vec<_>, _>>()?, BTreeSet::new());
            specs.retain(|spec| seen.insert(spec.id().clone()));
            Ok(specs)
        }
        FitQuery::Group(id) => scaled_group(snapshot, id, body),
    }
}

/// A definition that is still being written may lack what does not matter to its placement.
fn new_app(
    snapshot: &Snapshot,
    rules: review::Rules<'_>,
    body: &[u8],
) -> Result<RunSpec, InvalidDefinition> {
    let named =
        |id: Option<String>| id.filter(|id| is_app_id(id)).or_else(|| Some("/new".to_owned()));
    let parse = |body: &[u8]| review::whole(snapshot, rules, body, is_pod_text(body), named);
    parse(body).or_else(|invalid| {
        let Ok(mut members) = read::<Map<String, Value>>(body) else { return Err(invalid) };
        members.insert("cmd".to_owned(), "true".into());
        parse(Value::Object(members).to_string().as_bytes()).map_err(|_| invalid)
    })
}

fn is_app_id(id: &str) -> bool {
    AppId::parse(id).is_ok_and(|id| !id.is_root())
}

fn scaled_group(snapshot: &Snapshot, id: &str, body: &[u8]) -> Result<Vec<RunSpec>, ErrorBody> {
    #[derive(Deserialize)]
    #[serde(rename_all = "camelCase", deny_unknown_fields)]
    struct Scaling {
        scale_by: f64,
    }
    let refused = |message| ErrorBody { message, ..ErrorBody::default() };
    let group = PathId::parse(id).ok().filter(|id| snapshot.tree.group(id).is_some());
    let group = group.ok_or_else(|| refused(format!("Group '{id}' does not exist")))?;
    let factor = serde_json::from_slice(body).ok().map(|Scaling { scale_by }| scale_by);
    let factor = factor.filter(|factor| *factor >= 0.0).ok_or_else(|| {
        refused(r#"the body for a group must be {"scaleBy": N}, with N at least 0"#.to_owned())
    })?;
    let preview = snapshot.preview(&group, GroupChange::ScaleBy(factor));
    let apps = preview.map_err(|refusal| refused(refusal.to_string()))?.apps;
    Ok(apps.into_iter().filter_map(|app| Some(app.intent.target?.spec.clone())).collect())
}

fn summary(state: &Snapshot, fits: Vec<forecast::Fit>, agents: usize, roles: &Roles) -> Fit {
    let explained = |fit: &forecast::Fit| {
        let mut shown = outlook(&fit.outlook, MAX_LANDINGS);
        let spec = &fit.outlook.definition.spec;
        if let Some(set) = state.volumes.sets_named_in(spec).first().filter(|_| shown.why.is_some())
        {
            shown.why = Some(
                shortage::at_home(
                    spec,
                    set,
                    fit.outlook.unused.iter().find(|it| it.offer.agent == set.agent),
                )
                .0,
            );
        }
        let limit = || roles.limit(&fit.outlook.definition.spec, count(fit.outlook.placed() + 1));
        if matches!(shown.why, Some(Shortage::TooLittle { .. } | Shortage::Gpus)) {
            shown.why = limit().or(shown.why);
        }
        shown
    };
    let app = |fit: forecast::Fit| AppFit {
        outlook: explained(&fit),
        is_upgrade: fit.is_upgrade,
        is_blocked_by_old: fit.is_blocked_by_old,
        is_down: fit.is_down,
        takers: fit.takers.map(|takers| takers as u64),
    };
    let mut apps: Vec<_> = fits.into_iter().map(app).collect();
    let sum = |count: fn(&Outlook) -> u64| apps.iter().map(|it| count(&it.outlook)).sum();
    let (needed, placed) = (sum(|it| it.needed), sum(|it| it.placed));
    let short = sum(|it| u64::from(it.why.is_some()));
    apps.sort_by_key(|it| it.outlook.why.is_none());
    apps.truncate(MAX_APPS);
    Fit { agents: agents as u64, needed, placed, short, apps, ..Fit::default() }
}

pub(super) fn fate(
    state: &Snapshot,
    fate: &forecast::Fate,
    agents: &BTreeSet<AgentId>,
    leaving: Leaving,
) -> Fate {
    let spec = &fate.outlook.definition.spec;
    let mut homes = state.volumes.data_of(spec.id());
    homes.retain(|it| agents.contains(&it.agent));
    let (home, mut all) =
        (homes.first(), homes.iter().map(|it| (it, state.volumes.protection_of(&it.owner))));
    let follows_data = home.is_some()
        && match leaving {
            Leaving::Drained => all.any(|(_, it)| it.move_on_drain),
            Leaving::Lost => all.all(|(set, it)| it.restore_on_loss && !set.snapshots().is_empty()),
        };
    Fate {
        outlook: outlook(&fate.outlook, usize::MAX),
        leaving: fate.leaving as u64,
        wanted: fate.wanted as u64,
        staying: fate.staying as u64,
        down_first: fate.down_first as u64,
        home: home.map(|it| it.host.to_string()),
        follows_data,
        waits_for_return: fate.waits_for_return && !follows_data,
    }
}

fn outlook(outlook: &forecast::Outlook, max_landings: usize) -> Outlook {
    let (spec, placed) = (&outlook.definition.spec, outlook.placed());
    let each = each(spec);
    let landing = |it: &forecast::Landing| Landing {
        agent: it.agent.to_string(),
        host: it.host.to_string(),
        instances: it.instances as u64,
    };
    Outlook {
        app: spec.id().to_string(),
        each: Amount { disk: each.disk + spec.volume_size().to_f64(), ..each },
        needed: outlook.needed as u64,
        placed: placed as u64,
        agents: outlook.landings.len() as u64,
        landings: outlook.landings.iter().take(max_landings).map(landing).collect(),
        why: (placed < outlook.needed).then(|| match outlook.unused.first() {
            Some(first) if spec.is_on_every_agent() => {
                shortage::missing_on(spec, &first.offer.host, Some(first)).0
            }
            Some(_) | None => shortage::among(spec, outlook.unused.iter()).0,
        }),
    }
}
