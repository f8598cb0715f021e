//! The persistent volumes of apps, for `/ekiden/v1/volumes` and for the console.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::sync::Arc;

use axum::extract::RawQuery;
use axum::response::IntoResponse as _;
use axum::routing::get;
use axum::{Extension, Json, Router};
use console_data::{
    Direction, ListQuery, VolumeChoice, VolumeList, VolumesQuery, has_panel, query_pairs,
};
use kit::backend::ConsoleError;
use marathon_core::Snapshot;
use model::{AppId, PathId, Timestamp, VolumePath};
use observe::attention::Reader;
use observe_core::attention::volume_use::VolumeUse;
use volumes_core::{Owner, VolumeSet};
use web::auth::Caller;
use wire::volumes::{Copies, List, PATH, State, Volume};

use super::AppsConsole;
use crate::api::public_refusal;
use crate::caller::ForCaller as _;
use crate::lists::{Listed, page_of};

/// How many volumes an app's overview shows.
const IN_OVERVIEW: usize = 5;
/// How many places a dialog offers for a volume.
const MAX_TAKERS: usize = 1_000;
/// How many agents a dialog suggests.
const MAX_HOSTS: usize = 200;
/// How many banners the page has for lost machines.
const MAX_LOST: usize = 3;

pub(crate) fn routes(console: Arc<AppsConsole>) -> Router {
    let list = |Extension(caller): Extension<Caller>, RawQuery(query): RawQuery| async move {
        match console.for_caller(&caller).all_volumes(&query.unwrap_or_default()).await {
            Ok(list) => Json(list).into_response(),
            Err(error) => public_refusal(&error),
        }
    };
    Router::new().route(PATH, get(list))
}

impl AppsConsole {
    async fn listing<'a>(&self, snapshot: &'a Snapshot, reader: Reader) -> Listing<'a> {
        let measured = self.observer.volume_use(snapshot, reader).await;
        Listing { snapshot, measured, wall: snapshot.wall(self.observer.marathon.now()) }
    }

    async fn all_volumes(&self, query: &str) -> Result<List, ConsoleError> {
        let (keys, within): (Vec<_>, Vec<_>) = query_pairs(query).unzip();
        if let Some(key) = keys.iter().find(|key| *key != "app") {
            return Err(ConsoleError::Refused {
                message: format!("`{key}` is unknown; the only parameter is `app`"),
            });
        }
        let (snapshot, _) = self.state()?;
        let volumes = self.listing(&snapshot, Reader::Script).await.within(&within)?;
        Ok(List { volumes, teams: self.teams() })
    }

    /// See [`List::teams`].
    pub(super) fn teams(&self) -> Vec<Vec<String>> {
        let Some(masters) = &self.observer.masters else { return Vec::new() };
        let sees =
            |group: &String| PathId::parse(group).is_ok_and(|it| self.observer.caller.may_see(&it));
        let all = web::auth::teams(&masters.cluster.state()).into_iter();
        let seen = all.map(|groups| Vec::from_iter(groups.into_iter().filter(sees)));
        Vec::from_iter(BTreeSet::from_iter(seen.filter(|it| !it.is_empty())))
    }

    pub(super) async fn volume_page(
        &self,
        query: VolumesQuery,
    ) -> Result<VolumeList, ConsoleError> {
        let (snapshot, _) = self.state()?;
        let listing = self.listing(&snapshot, Reader::Page).await;
        let all = listing.within(&query.within)?;
        let subject = snapshot.volumes.with_uuid(&query.subject).map(|it| VolumeChoice {
            takers: listing.takers(it),
            hosts: listing.other_hosts(it),
            ..listing.choice(&query.subject, it)
        });
        let unplaced =
            all.iter().find(|it| it.id.is_empty() && it.path.as_ref() == Some(&query.subject));
        let subject = subject.or_else(|| {
            Some(VolumeChoice {
                id: query.subject.clone(),
                volumes: vec![unplaced?.clone()],
                ..VolumeChoice::default()
            })
        });
        let mut instances = BTreeSet::new();
        let lost = all.iter().filter(|it| it.copies.is_lost && it.state == State::Waiting);
        let lost =
            lost.filter(|it| instances.insert(&it.instance)).take(MAX_LOST).cloned().collect();
        let held = all.iter().filter(|it| it.state.is_held() && it.path.is_none()).count() as u64;
        let named = all.iter().filter(|it| it.state.is_held()).count() as u64 - held;
        let keep_ms =
            self.observer.marathon.settings().keep_volumes_for.as_secs().saturating_mul(1_000);
        let dir = if query.list.sort.is_empty() { Direction::Asc } else { query.list.dir };
        let asked = all.iter().find(|it| !it.id.is_empty() && it.id == query.volume).cloned();
        let page = page_of(all, &ListQuery { dir, ..query.list });
        let chosen = chosen(asked.as_ref(), &page.rows)
            .and_then(|it| Some(listing.choice(&it.id, snapshot.volumes.with_uuid(&it.id)?)));
        Ok(VolumeList { page, held, named, keep_ms, subject, chosen, lost })
    }

    pub(super) async fn first_volumes(&self, snapshot: &Snapshot, app: &AppId) -> Vec<Volume> {
        let listing = self.listing(snapshot, Reader::Page).await;
        let mut all: Vec<_> = snapshot.volumes.of(app).collect();
        all.extend(
            snapshot.volumes.used_by(app).into_iter().filter_map(|it| snapshot.volumes.held_by(it)),
        );
        all.sort_by_key(|it| (!it.is_held(), it.created_at));
        all.into_iter().flat_map(|it| listing.rows(it)).take(IN_OVERVIEW).collect()
    }
}

/// The volume whose snapshots are shown. A move or a restore hands them on, so the choice then falls on the same app.
fn chosen<'a>(asked: Option<&'a Volume>, rows: &'a [Volume]) -> Option<&'a Volume> {
    let is_related =
        |it: &Volume| asked.is_some_and(|asked| (&asked.path, &asked.app) == (&it.path, &it.app));
    let is_heir = |it: &Volume| asked.is_some_and(|asked| asked.instance == it.instance);
    let all = asked.into_iter().chain(rows).filter(|it| has_panel(it));
    all.min_by_key(|it| (!is_heir(it), !is_related(it)))
}

struct Listing<'a> {
    snapshot: &'a Snapshot,
    measured: VolumeUse,
    wall: Timestamp,
}

impl Listing<'_> {
    fn within(&self, ids: &[String]) -> Result<Vec<Volume>, ConsoleError> {
        let parse = |id: &String| {
            PathId::parse(id).map_err(|error| ConsoleError::Refused {
                message: format!("`{id}` is not the id of an app or a group: {error}"),
            })
        };
        let ids: Vec<_> = ids.iter().map(parse).collect::<Result<_, _>>()?;
        let volumes = &self.snapshot.volumes;
        let is_meant = |owner: &Owner| {
            let users = || {
                let users = volumes.users_of(owner).into_iter().map(|(it, _)| it.clone());
                users.filter(|_| owner.is_name()).chain(owner.instance().map(|(app, _)| app))
            };
            ids.is_empty()
                || ids.iter().any(|id| owner.place().is_within(id) || users().any(|it| it == *id))
        };
        let sets =
            volumes.sets.iter().filter(|(it, _)| is_meant(it)).flat_map(|(_, all)| all.values());
        let unplaced = volumes.unplaced().filter(|(path, _)| is_meant(&Owner::from(*path)));
        Ok(sets
            .flat_map(|it| self.rows(it))
            .chain(unplaced.map(|(path, size)| self.unplaced(path, size)))
            .collect())
    }

    fn users(&self, owner: &Owner) -> Vec<String> {
        self.snapshot.volumes.users_of(owner).iter().map(|(it, _)| it.to_string()).collect()
    }

    fn unplaced(&self, path: &VolumePath, size: u32) -> Volume {
        let (volumes, [id, persistence_id, instance, agent, host]) =
            (&self.snapshot.volumes, <[String; 5]>::default());
        Volume {
            name: path.name().to_owned(),
            path: Some(path.to_string()),
            host_path: volumes.host_volume(path).map(|it| it.folder.path.display().to_string()),
            mounted_by: self.users(&path.into()),
            app: volumes.shown_under(&path.into()).to_string(),
            size: size.into(),
            wanted_size: None,
            used: None,
            state: State::Waiting,
            copies: Copies { protection: volumes.protection_of(path), ..Copies::default() },
            id,
            persistence_id,
            instance,
            agent,
            host,
        }
    }

    fn rows(&self, set: &VolumeSet) -> impl Iterator<Item = Volume> {
        let copies = self.snapshot.volumes.copies_of(set, self.wall);
        set.volumes.iter().map(move |volume| Volume {
            id: volume.uuid().to_owned(),
            name: volume.name.clone(),
            persistence_id: volume.id.to_string(),
            app: self.snapshot.volumes.shown_under(&set.owner).to_string(),
            path: set.owner.path().map(ToString::to_string),
            host_path: set.folder.as_ref().map(|it| it.path.display().to_string()),
            mounted_by: if set.is_held() { self.users(&set.owner) } else { Vec::new() },
            instance: set.instance.to_string(),
            agent: set.agent.to_string(),
            host: set.host.to_string(),
            size: volume.size.to_f64(),
            wanted_size: set
                .owner
                .path()
                .filter(|_| set.is_held())
                .and_then(|it| self.snapshot.volumes.demand(it))
                .map(|it| f64::from(it.size))
                .filter(|it| *it > volume.size.to_f64()),
            used: self.measured.of(volume).filter(|_| {
                set.folder.is_none() && copies.doubt != Some(wire::volumes::Doubt::Missing)
            }),
            state: self.snapshot.volumes.state_of(set),
            copies: copies.clone(),
        })
    }

    fn choice(&self, id: &str, set: &VolumeSet) -> VolumeChoice {
        VolumeChoice {
            id: id.to_owned(),
            volumes: self.rows(set).collect(),
            snapshots: set.snapshots(),
            takers: Vec::new(),
            hosts: Vec::new(),
        }
    }

    fn other_hosts(&self, set: &VolumeSet) -> Vec<String> {
        let instances = self.snapshot.instances.values().flat_map(|it| it.values());
        let hosts = instances.filter_map(|it| it.host()).take(10 * MAX_HOSTS).map(str::to_owned);
        let mut hosts: BTreeSet<_> = hosts.collect();
        hosts.extend(set.snapshots().into_iter().flat_map(|it| it.hosts));
        hosts.into_iter().filter(|it| *it != *set.host).take(MAX_HOSTS).collect()
    }

    fn takers(&self, kept: &VolumeSet) -> Vec<(String, Option<Volume>)> {
        if !matches!(self.snapshot.volumes.state_of(kept), State::Kept { .. }) {
            return Vec::new();
        }
        let specs = self.snapshot.apps.values().map(|it| &it.definition.spec);
        let mut specs: Vec<_> =
            specs.filter(|it| kept.folder.is_none() && kept.can_serve(it)).collect();
        specs.sort_by_key(|it| Some(it.id()) != kept.owner.app());
        let places = specs.into_iter().flat_map(|spec| {
            let held = self.snapshot.volumes.of(spec.id()).filter(|it| it.is_held());
            let free = self.snapshot.volumes.has_vacancy(spec).then_some(None);
            let all = free.into_iter().chain(held.map(|it| self.rows(it).next()));
            all.map(|replaced| (spec.id().to_string(), replaced))
        });
        let volumes = &self.snapshot.volumes;
        let others =
            volumes.sets.keys().filter(|it| **it != kept.owner && volumes.held_by(*it).is_some());
        let others = others.filter(|it| kept.folder.is_none() && !volumes.is_host_path(it));
        let names = [&kept.owner].into_iter().chain(others).filter(|it| it.is_name());
        let names = names
            .map(|it| (it.to_string(), volumes.held_by(it).and_then(|it| self.rows(it).next())));
        let mut all = Vec::from_iter(places.take(MAX_TAKERS).chain(names.take(MAX_TAKERS)));
        all.sort_by_key(|(it, _)| *it != kept.owner.to_string());
        all
    }
}

impl Listed for Volume {
    const DEFAULT_COLUMN: &'static str = "app";
    const STATES: &'static [&'static str] = &["in_use", "waiting", "suspended", "kept", "deleting"];

    fn texts(&self) -> Vec<&str> {
        [&self.name, &self.app, &self.host, &self.id, &self.instance]
            .into_iter()
            .chain(&self.path)
            .chain(&self.host_path)
            .chain(&self.mounted_by)
            .map(String::as_str)
            .collect()
    }

    fn state(&self) -> &str {
        self.state.name()
    }

    fn compare(&self, other: &Self, column: &str) -> Ordering {
        let share = |it: &Self| it.used.unwrap_or_default() / it.size;
        match column {
            "name" => self.name.cmp(&other.name),
            "app" => (&self.app, &self.path, &self.instance, &self.name).cmp(&(
                &other.app,
                &other.path,
                &other.instance,
                &other.name,
            )),
            "host" => self.host.cmp(&other.host),
            "used" => share(self).total_cmp(&share(other)),
            _ => Ordering::Equal,
        }
    }

    fn key(&self) -> &str {
        console_data::volume_key(self)
    }
}
