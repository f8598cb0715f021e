//! The page of a group. `lines` reads from the definitions what uses what, and `layout` places it.

mod cards;
mod disk;
mod fates;
mod file;
mod folders;
mod layout;
mod lines;
mod members;
mod proposal;
mod recall;

use std::collections::BTreeSet;

use console_data::project::{
    CARDS_AT_A_GLANCE, Counts, MemberKind, ProjectPage, ProjectQuery, ProjectTab,
};
use console_data::{
    AppList, AppsQuery, GroupRow, ListQuery, MAX_PAGE_SIZE, VolumeList, VolumesQuery,
};
use kit::backend::ConsoleError;
use marathon_core::Snapshot;
use marathon_core::document::Collection;
use model::{Instant, PathId};
use observe::attention::Reader;
use observe_core::attention::About;
use web::auth::policy::Action;
use wire::projects::Source;

use self::members::Definitions;
use super::rows::millis;
use super::{AppsConsole, list, overview};

impl AppsConsole {
    pub(super) async fn project_page(
        &self,
        query: ProjectQuery,
    ) -> Result<Option<ProjectPage>, ConsoleError> {
        let (snapshot, now) = self.state()?;
        let Some(group) = group_in(&snapshot, &query.group) else { return Ok(None) };
        let all = Definitions::within(&snapshot, &group);
        let (role, attention, volumes) = tokio::join!(
            self.group_role(&snapshot, &group),
            self.observer.attention_in(&snapshot, now, About::Apps(group.clone()), Reader::Page),
            self.volumes_within(&group),
        );
        let mut volumes = volumes?.page.rows;
        volumes.retain(|it| it.state.is_held());
        let doors = self.doors(&snapshot, &all);
        let cards = all.0.len() + BTreeSet::from_iter(doors.iter().map(|it| &it.1.url)).len();
        let is_listed = cards > CARDS_AT_A_GLANCE || query.list != AppsQuery::default();
        let first = if is_listed { ProjectTab::List } else { ProjectTab::Overview };
        let domains = all.ids().flat_map(|it| snapshot.domains_of(it));
        let source = self.source_of(&group);
        let mut page = ProjectPage {
            folder: self.folder_of(&snapshot, now, &group),
            tab: query.tab.unwrap_or(first),
            counts: Counts {
                volumes: volumes.len() as u64,
                domains: BTreeSet::from_iter(domains.map(|it| it.name)).len() as u64,
                ..all.counts(&snapshot)
            },
            role: role.filter(|it| it.is_enforced || !it.quota.is_empty()),
            concerns: attention.concerns,
            deployment: all.ids().find_map(|it| snapshot.locks.get(it)).map(ToString::to_string),
            file_name: source.as_ref().and_then(|it| it.given.first().cloned()),
            is_attached: all.0.iter().any(|it| it.spec().is_attached()),
            may_read_logs: self.observer.caller.may_on_all(Action::AccessSandbox),
            is_connected: snapshot.master.is_some(),
            storage: crate::storage_problem(self.observer.marathon.no_space()),
            changed_ms: millis(all.changed_at()),
            ..ProjectPage::default()
        };
        if page.tab != ProjectTab::List {
            page.members = all.members(&snapshot, now, self.row_use(&snapshot));
        }
        if !self.observer.caller.sees_values() {
            members::hide_values(&mut page.members);
        }
        match page.tab {
            ProjectTab::Overview => {
                let offers_door = self.may_deploy(&group);
                page.graph =
                    cards::graph(&all, self.lines(&snapshot, &all), doors, &volumes, offers_door);
                page.timeline = self.latest_events(&snapshot, &group, overview::EVENTS).await;
                self.diagnose_members(&snapshot, now, &mut page).await;
                return Ok(Some(page));
            }
            ProjectTab::Logs => {
                let (events, tasks) = tokio::join!(
                    self.latest_events(&snapshot, &group, overview::EVENTS_AMONG_LINES),
                    self.observer.log_tasks(&group)
                );
                // A group of which only volumes are left has no tasks.
                (page.timeline, page.log_tasks) = (events, tasks.unwrap_or_default());
            }
            ProjectTab::History => {
                page.timeline = self.history_of(&snapshot, &group, &query.history).await?;
            }
            ProjectTab::File => page.source = source.filter(|_| self.may_deploy(&group)),
            ProjectTab::List => {
                let query = AppsQuery { group: Some(group.to_string()), ..query.list };
                let folder = Some(page.folder.clone());
                page.list = Some(AppList { folder, ..self.apps(query).await? });
            }
            ProjectTab::Variables => {}
        }
        page.concerns.truncate(1);
        Ok(Some(page))
    }

    /// Whether `id` names a group that has a page.
    pub(crate) fn is_group(&self, id: &str) -> bool {
        self.state().is_ok_and(|(snapshot, _)| group_in(&snapshot, id).is_some())
    }

    fn may_deploy(&self, group: &PathId) -> bool {
        self.observer.caller.role().is_none_or(|it| it.may_deploy(group.as_str()))
    }

    /// The group and the whole state, for somebody who is about to change it. A deployer's view lacks the files.
    pub(super) fn to_deploy(
        &self,
        id: &str,
    ) -> Result<(PathId, std::sync::Arc<Snapshot>), ConsoleError> {
        let group = PathId::parse(id).ok().filter(|it| !it.is_root());
        let message = format!("a project is a group such as /shop, got '{id}'");
        let group = group.ok_or(ConsoleError::Refused { message })?;
        if !self.may_deploy(&group) {
            let message = format!("your role does not allow you to deploy {group}");
            return Err(ConsoleError::Forbidden { message });
        }
        let reason = "Could not determine the current leader".to_owned();
        Ok((group, self.observer.marathon.snapshot().ok_or(ConsoleError::Unavailable { reason })?))
    }

    fn source_of(&self, group: &PathId) -> Option<Source> {
        let is_shown = self.observer.scope.as_ref().is_none_or(|it| it.shows(group.as_str()));
        present_source(&*self.observer.marathon.snapshot().filter(|_| is_shown)?, group)
    }

    async fn volumes_within(&self, group: &PathId) -> Result<VolumeList, ConsoleError> {
        let list = ListQuery { size: MAX_PAGE_SIZE, ..ListQuery::default() };
        let within = vec![group.to_string()];
        self.volume_page(VolumesQuery { list, within, ..VolumesQuery::default() }).await
    }

    fn folder_of(&self, snapshot: &Snapshot, now: Instant, group: &PathId) -> GroupRow {
        let list = ListQuery { size: 1, ..ListQuery::default() };
        let query = AppsQuery { list, group: Some(group.to_string()), ..AppsQuery::default() };
        let folder = list::apps(snapshot, now, &query, self.row_use(snapshot)).folder;
        folder.unwrap_or_else(|| GroupRow { id: group.to_string(), ..GroupRow::default() })
    }

    /// The page's own concerns are only the first, but each card says what is wrong with it.
    async fn diagnose_members(&self, snapshot: &Snapshot, now: Instant, page: &mut ProjectPage) {
        let mut rows = Vec::from_iter(page.members.iter().filter_map(|it| it.row().cloned()));
        self.diagnose_rows(snapshot, now, &mut rows).await;
        let apps = page.members.iter_mut().filter(|it| it.row().is_some());
        apps.zip(rows).for_each(|(member, row)| member.kind = MemberKind::App(Box::new(row)));
    }
}

/// Jobs and volumes make no group in Marathon's tree, but a project may have nothing else.
fn group_in(snapshot: &Snapshot, id: &str) -> Option<PathId> {
    let group = PathId::parse(id).ok().filter(|it| !it.is_root())?;
    let has_job = || snapshot.jobs.jobs.keys().any(|it| it.is_within(&group) && *it != group);
    let has_volume = || {
        let held = snapshot.volumes.all().filter(|it| it.is_held());
        held.filter_map(|it| it.owner.path()).any(|it| it.group().is_within(&group))
    };
    let exists = snapshot.tree.group(&group).is_some() || has_job() || has_volume();
    (exists && !snapshot.apps.contains_key(&group)).then_some(group)
}

/// Not that of an earlier project with the same name.
fn present_source(state: &Snapshot, group: &PathId) -> Option<Source> {
    state.documents_in(Collection::Projects).find(|(name, _)| *name == group.as_str())?;
    state.source_of(group, None).ok()?
}
