//! Reads apps from any master that answers.

use anyhow::{Result, bail, ensure};
use console_data::{AppDetail, AppList, AppRow};
use http::Method;
use model::PathId;
use serde::de::DeserializeOwned;
use wire::attention::{self, Attention};
use wire::changes::{Change, Changes, Outcome};

use super::Kind;
use crate::Client;
use crate::cluster::{Cluster, Prefer};
use crate::flags::MarathonTarget;

pub(crate) struct Api {
    pub(super) cluster: Cluster,
    pub(super) client: Client,
    /// The totals and the masters, when the command began.
    pub(super) overview: AppList,
}

/// The totals and the masters.
pub(crate) async fn overview(marathon: &Client) -> Result<AppList> {
    let path = format!("{}?size=1", wire::status::APPS_PATH);
    Box::pin(marathon.read(Method::GET, &path, Vec::new())).await
}

impl Api {
    pub(crate) async fn connect(
        MarathonTarget { target, http_port }: MarathonTarget,
    ) -> Result<Self> {
        let mut cluster = target.cluster(Prefer::Context, http_port)?;
        let mut client = cluster.marathon();
        let overview = overview(&client).await.map_err(|error| match &cluster.context {
            Some(name) => error.context(format!("the context {name}, at {}", cluster.place.url())),
            None => error,
        })?;
        cluster.learn(&overview.masters);
        client.add(cluster.place.marathon_addresses());
        Ok(Self { cluster, client, overview })
    }

    pub(super) async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T> {
        Box::pin(self.client.read(Method::GET, path, Vec::new())).await
    }

    /// The app with this id, or all apps below the group.
    pub(super) async fn rows(&self, scope: &PathId) -> Result<Vec<AppRow>> {
        let (mut rows, mut number) = (Vec::new(), 1);
        loop {
            let AppList { page, .. } = self
                .get(&format!("{}?size=500&page={number}&q={scope}", wire::status::APPS_PATH))
                .await?;
            rows.extend(page.rows);
            if number * u64::from(page.size) >= page.matching {
                break;
            }
            number += 1;
        }
        rows.retain(|it| PathId::parse(&it.id).is_ok_and(|it| it.is_within(scope)));
        // A row can move to the next page between two requests.
        rows.sort_by(|a, b| a.id.cmp(&b.id));
        rows.dedup_by(|a, b| a.id == b.id);
        Ok(rows)
    }

    pub(super) async fn is_viewer(&self) -> Result<bool> {
        Ok(self.get::<serde_json::Value>("/ekiden/v1/whoami").await?["role"] == "viewer")
    }

    /// Like [`Self::rows`], for an id that must exist.
    pub(super) async fn find(&self, id: &PathId) -> Result<(Kind, Vec<AppRow>)> {
        let rows = self.rows(id).await?;
        if let Some(row) = rows.iter().find(|it| it.id == id.as_str()) {
            return Ok((if row.is_pod { Kind::Pod } else { Kind::App }, rows));
        }
        if id.is_root()
            || !rows.is_empty()
            || self
                .get::<AppList>(&format!("{}?size=1&group={id}", wire::status::APPS_PATH))
                .await?
                .folder
                .is_some()
        {
            return Ok((Kind::Group, rows));
        }
        let all = self.rows(&PathId::root()).await?;
        match meant(id.as_str(), all.iter().map(|it| it.id.as_str())).as_slice() {
            _ if matches!(self.find_job(id).await, Ok(Some(_))) => {
                bail!("{id} is a job; see `ekiden job --help`")
            }
            [] => bail!("there is no app {id}; `ekiden app list` shows those that you may see"),
            ids => bail!("there is no app {id}; did you mean {}?", ids.join(" or ")),
        }
    }

    /// Fails unless `id` is an app or a pod.
    pub(super) async fn find_app(&self, id: &PathId) -> Result<Kind> {
        let (kind, _) = self.find(id).await?;
        ensure!(
            kind != Kind::Group,
            "{id} is a group, but this needs an app; `ekiden app list {id}` shows those in it"
        );
        Ok(kind)
    }

    /// An app with all its instances.
    pub(super) async fn detail(&self, id: &PathId) -> Result<AppDetail> {
        self.find_app(id).await?;
        self.get(&format!("{}?id={id}", wire::status::APP_PATH)).await
    }

    pub(super) async fn attention(&self, scope: &PathId) -> Result<Attention> {
        self.get(&format!("{}?app={scope}", attention::PATH)).await
    }

    /// Newest first, without their apps.
    pub(super) async fn changes(&self, scope: &PathId) -> Result<Vec<Change>> {
        Ok(self
            .get::<Changes>(&format!("/ekiden/v1/changes?scope={scope}&max_apps=0"))
            .await?
            .changes)
    }

    /// The ids of the running deployments, newest first.
    pub(super) async fn deployments(&self, scope: &PathId) -> Result<Vec<String>> {
        let running =
            self.changes(scope).await?.into_iter().filter(|it| it.outcome == Outcome::Running);
        Ok(running.map(|it| it.deployment_id).collect())
    }
}

/// The few ids that are closest to `typed`, which may have a typo and lack its groups.
fn meant<'a>(typed: &str, ids: impl Iterator<Item = &'a str>) -> Vec<&'a str> {
    let distance = |id: &str| {
        id.match_indices('/').map(|(at, _)| strsim::osa_distance(typed, &id[at..])).min()
    };
    let mut near: Vec<_> = ids.filter_map(|id| Some((distance(id)?, id))).collect();
    let best = near.iter().map(|it| it.0).fold((typed.len() / 4).min(2), usize::min);
    near.retain(|it| it.0 == best);
    near.into_iter().take(3).map(|it| it.1).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typo_or_a_missing_group_gets_a_suggestion() {
        let meant = |typed| meant(typed, ["/blog/web", "/shop/db", "/shop/web"].into_iter());
        assert_eq!(meant("/shop/wbe"), ["/shop/web"]);
        assert_eq!(meant("/web"), ["/blog/web", "/shop/web"]);
        assert!(meant("/mail").is_empty());
    }
}
