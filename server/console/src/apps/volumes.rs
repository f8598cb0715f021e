//! The persistent volumes of apps, for `/ekiden/v1/volumes` and for the console.

use std::cmp::Ordering;
use std::sync::Arc;

use axum::extract::RawQuery;
use axum::response::IntoResponse as _;
use axum::routing::get;
use axum::{Extension, Json, Router};
use console_data::{Direction, ListQuery, VolumeChoice, VolumeList, VolumesQuery, query_pairs};
use kit::backend::ConsoleError;
use marathon_core::Snapshot;
use marathon_core::residence::Residence;
use model::{AppId, PathId};
use web::auth::Caller;
use wire::volumes::{List, PATH, State, Volume};

use super::AppsConsole;
use crate::api::public_refusal;
use crate::attention::Reader;
use crate::caller::ForCaller as _;
use crate::lists::{Listed, page_of};
use crate::volume_use::VolumeUse;

/// How many volumes an app's overview shows.
const IN_OVERVIEW: usize = 5;
/// How many places a dialog offers for a volume.
const MAX_TAKERS: usize = 1_000;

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
    pub(super) async fn volume_use(&self, snapshot: &Snapshot, reader: Reader) -> VolumeUse {
        match self.measures.as_ref().filter(|_| !snapshot.residences.is_empty()) {
            Some(master) => VolumeUse(master.ask(reader).await.unwrap_or_default()),
            None => VolumeUse::default(),
        }
    }

    async fn listing<'a>(&self, snapshot: &'a Snapshot, reader: Reader) -> Listing<'a> {
        Listing { snapshot, measured: self.volume_use(snapshot, reader).await }
    }

    async fn all_volumes(&self, query: &str) -> Result<List, ConsoleError> {
        let (keys, within): (Vec<_>, Vec<_>) = query_pairs(query).unzip();
        if let Some(key) = keys.iter().find(|key| *key != "app") {
            return Err(ConsoleError::Refused {
                message: format!("`{key}` is unknown; the only parameter is `app`"),
            });
        }
        let (snapshot, _) = self.state()?;
        Ok(List { volumes: self.listing(&snapshot, Reader::Script).await.within(&within)? })
    }

    pub(super) async fn volume_page(
        &self,
        query: VolumesQuery,
    ) -> Result<VolumeList, ConsoleError> {
        let (snapshot, _) = self.state()?;
        let listing = self.listing(&snapshot, Reader::Page).await;
        let all = listing.within(&query.within)?;
        let subject = snapshot.residence_with(&query.subject).map(|it| VolumeChoice {
            id: query.subject.clone(),
            volumes: listing.rows(it).collect(),
            takers: listing.takers(it),
        });
        let held = all.iter().filter(|it| it.state.is_held()).count() as u64;
        let keep_ms = self.marathon.settings().keep_volumes_for.as_secs().saturating_mul(1_000);
        let dir = if query.list.sort.is_empty() { Direction::Asc } else { query.list.dir };
        Ok(VolumeList {
            page: page_of(all, &ListQuery { dir, ..query.list }),
            held,
            keep_ms,
            subject,
        })
    }

    pub(super) async fn first_volumes(&self, snapshot: &Snapshot, app: &AppId) -> Vec<Volume> {
        let listing = self.listing(snapshot, Reader::Page).await;
        let mut all: Vec<_> = snapshot.residences_of(app).collect();
        all.sort_by_key(|it| (!it.is_held(), it.created_at));
        all.into_iter().flat_map(|it| listing.rows(it)).take(IN_OVERVIEW).collect()
    }
}

struct Listing<'a> {
    snapshot: &'a Snapshot,
    measured: VolumeUse,
}

impl Listing<'_> {
    fn within(&self, ids: &[String]) -> Result<Vec<Volume>, ConsoleError> {
        let parse = |id: &String| {
            PathId::parse(id).map_err(|error| ConsoleError::Refused {
                message: format!("`{id}` is not the id of an app or a group: {error}"),
            })
        };
        let ids: Vec<_> = ids.iter().map(parse).collect::<Result<_, _>>()?;
        let apps = self.snapshot.residences.iter();
        let apps = apps.filter(|(app, _)| ids.is_empty() || ids.iter().any(|id| app.is_within(id)));
        Ok(apps.flat_map(|(_, all)| all.values()).flat_map(|it| self.rows(it)).collect())
    }

    fn rows(&self, residence: &Residence) -> impl Iterator<Item = Volume> {
        residence.volumes.iter().map(|volume| Volume {
            id: volume.uuid().to_owned(),
            name: volume.name.clone(),
            persistence_id: volume.id.to_string(),
            app: residence.app.to_string(),
            instance: residence.instance.to_string(),
            agent: residence.agent.to_string(),
            host: residence.host.to_string(),
            size: volume.size.to_f64(),
            used: self.measured.of(volume),
            state: self.snapshot.state_of(residence),
        })
    }

    fn takers(&self, kept: &Residence) -> Vec<(String, Option<Volume>)> {
        if !matches!(self.snapshot.state_of(kept), State::Kept { .. }) {
            return Vec::new();
        }
        let specs = self.snapshot.apps.values().map(|it| &it.definition.spec);
        let mut specs: Vec<_> = specs.filter(|it| kept.can_serve(it)).collect();
        specs.sort_by_key(|it| *it.id() != kept.app);
        let places = specs.into_iter().flat_map(|spec| {
            let held = self.snapshot.residences_of(spec.id()).filter(|it| it.is_held());
            let free = self.snapshot.has_vacancy(spec).then_some(None);
            let all = free.into_iter().chain(held.map(|it| self.rows(it).next()));
            all.map(|replaced| (spec.id().to_string(), replaced))
        });
        places.take(MAX_TAKERS).collect()
    }
}

impl Listed for Volume {
    const DEFAULT_COLUMN: &'static str = "app";
    const STATES: &'static [&'static str] = &["in_use", "waiting", "suspended", "kept", "deleting"];

    fn texts(&self) -> Vec<&str> {
        vec![&self.name, &self.app, &self.host, &self.id, &self.instance]
    }

    fn state(&self) -> &str {
        self.state.name()
    }

    fn compare(&self, other: &Self, column: &str) -> Ordering {
        let share = |it: &Self| it.used.unwrap_or_default() / it.size;
        match column {
            "name" => self.name.cmp(&other.name),
            "app" => (&self.app, &self.instance, &self.name).cmp(&(
                &other.app,
                &other.instance,
                &other.name,
            )),
            "host" => self.host.cmp(&other.host),
            "used" => share(self).total_cmp(&share(other)),
            _ => Ordering::Equal,
        }
    }

    fn key(&self) -> &str {
        &self.id
    }
}
