//! What the destruction of a group does to each of its parts. It is the dry run of `ekiden down`, with what stays.

use std::collections::BTreeMap;

use console_data::project::{Fates, FatesQuery, PartFate};
use kit::backend::ConsoleError;
use marathon_core::command::GroupChange;
use marathon_core::render;
use marathon_core::secret::SecretPath;
use model::{AppId, VolumePath};

use crate::apps::AppsConsole;

impl AppsConsole {
    pub(in crate::apps) async fn fates(&self, query: FatesQuery) -> Result<Fates, ConsoleError> {
        let FatesQuery { group, with_volumes } = query;
        let (group, state) = self.to_deploy(&group)?;
        let revision = state.revision_of(&group);
        let plan = match state.preview(&group, GroupChange::Down { with_volumes }) {
            Ok(preview) => render::project_plan(&preview, revision),
            Err(refusal) => {
                return Ok(Fates { refusal: Some(refusal.to_string()), ..Fates::default() });
            }
        };
        let (present, own) = (render::project(&state, &group), state.project_secrets(&group));
        let volumes =
            present.volumes.into_iter().filter(|it| !plan.volumes.contains(it)).map(|it| {
                let is_own = VolumePath::parse(&it).is_ok_and(|path| {
                    path.group().is_within(&group) && !state.volumes.outlasts(&path, &group)
                });
                (if is_own { PartFate::VolumeStays } else { PartFate::VolumeIsShared }, it)
            });
        let is_inside =
            |it: &String| SecretPath::parse(it).is_ok_and(|it| it.scope().is_within(&group));
        let secrets = present.secrets.into_iter().filter(is_inside).map(|it| {
            let stays = if own.contains(&it) {
                PartFate::SecretStaysWithData
            } else {
                PartFate::SecretStays
            };
            let goes = plan.secrets.iter().any(|gone| gone.id == it);
            (if goes { PartFate::SecretGoes } else { stays }, it)
        });
        let apps = plan.apps.iter().map(|it| (PartFate::AppStops, it.id.clone()));
        let jobs = plan.jobs.iter().map(|it| (PartFate::JobGoes, it.id.clone()));
        let deleted = plan.volumes.iter().map(|it| (PartFate::VolumeGoes, it.clone()));
        let domains = plan.apps.iter().filter_map(|it| AppId::parse(&it.id).ok()).flat_map(|app| {
            let added = state.added_domains(&app);
            state.domains_of(&app).into_iter().map(move |it| {
                let stays = added.iter().any(|added| added.name.to_string() == it.name);
                (if stays { PartFate::DomainStays } else { PartFate::DomainGoes }, it.name)
            })
        });
        let mut parts = BTreeMap::<_, Vec<_>>::new();
        for (fate, name) in
            apps.chain(jobs).chain(domains).chain(deleted).chain(volumes).chain(secrets)
        {
            parts.entry(fate).or_default().push(name);
        }
        let keep = self.observer.marathon.settings().keep_volumes_for;
        Ok(Fates {
            revision: revision.to_string(),
            parts: Vec::from_iter(parts),
            keep_ms: keep.as_secs().saturating_mul(1_000),
            refusal: None,
        })
    }
}
