//! Restricts a deployer (a user who may only manage the apps in certain groups) to those groups.
//!
//! Invariant: Marathon's state machine authorises a request by checking the deployment plan that the request produces.
//! The plan lists every affected app, so it does not matter how the request refers to those apps. The check and the
//! change happen in one step, so no other request can run between them.

mod content;
mod domains;
mod host;
mod ports;
mod view;
mod zones;

use std::fmt;
use std::sync::Arc;

use jobs_core::{Expected, Request};
use model::identity::{app_of, instance_of};
use model::{AppId, PathId, TaskId, VolumePath};
use overlay::VipHost;
use volumes_core::Owner;
use wire::volumes::Reason;

use crate::change::{Kind, Outcome};
use crate::command::{
    AfterKill, AppChange, Command, CopyChange, GroupChange, KillTasks, Restore, TaskSelection,
    VolumeChange,
};
use crate::document::{Collection, DocumentKey};
use crate::edit::{Edit, Planned};
use crate::effect::{Refusal, VolumeRefusal};
use crate::identity::DeploymentId;
use crate::run_spec::RunSpec;
use crate::secret::SecretPath;
use crate::snapshot::Snapshot;

/// The groups that a deployer may manage, including everything in those groups. A `Scope` is cheap to clone.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Scope {
    groups: Arc<[PathId]>,
    may_access_agents: bool,
}

/// Why a deployer's request is forbidden. Messages only mention apps that the deployer can see or has named.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Forbidden {
    #[error("'{0}' is outside your groups ({1})")]
    Outside(PathId, Scope),
    #[error(
        "this request reaches beyond your groups ({0}); limit the request to one of those groups"
    )]
    ScopeTooWide(Scope),
    #[error(
        "deployment {0} changes apps outside your groups; wait for it to finish, or ask an operator"
    )]
    ForeignDeployment(DeploymentId),
    #[error(
        "app '{0}' has {1}, which can give access to the agent; only operators may create or edit such an app, unless Marathon runs with --trust_deployers"
    )]
    HostAccess(AppId, String),
    #[error(
        "job '{0}' has {1}, which can give access to the agent; only operators may choose what such a job runs, unless Marathon runs with --trust_deployers"
    )]
    JobHostAccess(AppId, String),
    #[error(
        "this change would run a job outside your groups ({0}); check the `dependencies`, or ask an operator"
    )]
    ForeignJob(Scope),
    #[error(
        "only operators may change `enforceRole` of the group '{0}', or delete it while that is set"
    )]
    EnforcedRole(PathId),
    #[error(
        "app '{0}' has a VIP that could take the traffic of others; begin its name with one of your groups ({1}), or ask an operator"
    )]
    ForeignVip(AppId, Scope),
    #[error(
        "app '{0}' publishes {1}, which only operators may claim, unless Marathon runs with --trust_deployers; {2}"
    )]
    PublishedPort(AppId, String, &'static str),
    #[error(
        "'{0}' would join, change or take a name in the network `{1}`, which belongs to a group outside yours ({2}); give it a name that begins with your group and `_`, or ask an operator"
    )]
    ForeignZone(AppId, String, Scope),
    #[error(
        "the domain {0} belongs to an app outside your groups ({1}), also with another path or as a wildcard; choose another, or ask an operator"
    )]
    ForeignDomain(String, Scope),
    #[error(
        "'{0}' uses the secret '{1}' of a group above yours; set a secret in your own group, or ask an operator to run `ekiden secret set {1} --shared`"
    )]
    UnsharedSecret(AppId, String),
    #[error("only operators may do this")]
    OperatorsOnly,
}

impl FromIterator<PathId> for Scope {
    fn from_iter<I: IntoIterator<Item = PathId>>(groups: I) -> Self {
        Self { groups: groups.into_iter().collect(), may_access_agents: false }
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.groups.iter().map(PathId::as_str).collect::<Vec<_>>().join(", "))
    }
}

impl Scope {
    /// Sets whether the deployer may define apps that get access to their agent's machine, such as an app that runs a
    /// command outside Docker.
    #[must_use]
    pub fn with_agent_access(self, may_access_agents: bool) -> Self {
        Self { may_access_agents, ..self }
    }

    /// Whether the deployer's apps may not reach beyond their containers.
    pub const fn is_confined(&self) -> bool {
        !self.may_access_agents
    }

    fn contains(&self, id: &PathId) -> bool {
        self.groups.iter().any(|group| id.is_within(group))
    }

    /// Whether `id` is inside one of the scope's groups, or is an ancestor of one.
    fn overlaps(&self, id: &PathId) -> bool {
        self.contains(id) || self.groups.iter().any(|group| group.is_within(id))
    }

    /// Checks that this scope allows a change to the app or group `id`.
    ///
    /// # Errors
    /// If `id` is in none of the scope's groups.
    pub fn check_id(&self, id: &PathId) -> Result<(), Refusal> {
        require(self.contains(id), || Forbidden::Outside(id.clone(), self.clone()))
    }

    #[expect(
        clippy::wildcard_enum_match_arm,
        reason = "a new command is refused until it has a rule"
    )]
    pub(crate) fn check(&self, state: &Snapshot, command: &Command) -> Result<(), Refusal> {
        match command {
            Command::ChangeApps(request) => {
                let planned = self.plan_apps(state, &request.changes, request.force)?;
                self.check_roots(state, planned.plan.targets())
            }
            Command::ChangeGroup(request) => {
                let planned =
                    self.plan_group(state, &request.id, &request.change, request.force)?;
                self.check_roots(state, planned.targets())
            }
            Command::CancelDeployment { deployment, force: false, .. } => {
                self.check_deployment(state, deployment)?;
                let edit = Edit::reverting(state, state.running(deployment)?, Outcome::RolledBack);
                self.check_plan(state, &edit.dry_run(state)?, true)
            }
            Command::CancelDeployment { deployment, .. }
            | Command::ControlDeployment { deployment, .. } => {
                self.check_deployment(state, deployment)
            }
            Command::SetStrategy { app, .. }
            | Command::SetProtection { app, .. }
            | Command::ResetDelay { app, .. } => self.check_id(app),
            Command::ChangeDomain { change, .. } => self.check_domain_change(state, change),
            Command::Job { change, .. } => {
                self.check_job(state, change)?;
                let Request::Put { definition, .. } = change else { return Ok(()) };
                self.check_roots(state, [definition.spec()].into_iter())
            }
            Command::Content { change, .. } => self.check_content(state, change),
            Command::KillTasks(kill) => self.check_kill(state, kill),
            Command::ChangeVolume { volume, change, .. } => {
                self.check_volume(state, volume, change)
            }
            Command::PutDocument(put) => {
                self.check_id(secret_of(&put.key).ok_or(Forbidden::OperatorsOnly)?.scope())
            }
            _ => Err(Forbidden::OperatorsOnly.into()),
        }
    }

    /// Checks that a deployer may make changes to single apps and pods, even with `force`.
    ///
    /// # Errors
    /// If a change is forbidden, or cannot be planned.
    pub fn check_apps(&self, state: &Snapshot, changes: &[AppChange]) -> Result<(), Refusal> {
        self.plan_apps(state, changes, true).map(drop)
    }

    fn plan_apps(
        &self,
        state: &Snapshot,
        changes: &[AppChange],
        force: bool,
    ) -> Result<Planned, Refusal> {
        changes.iter().try_for_each(|change| self.check_id(change.app()))?;
        let planned = Edit::of_apps(changes.to_vec()).dry_run(state);
        let planned = planned.map_err(|refusal| self.discreet(refusal))?;
        self.check_plan(state, &planned, force).map(|()| planned)
    }

    /// Checks that a deployer may make a change to a group. The changed group may be an ancestor of a group in the
    /// deployer's scope, provided that the change affects nothing outside that scope.
    ///
    /// # Errors
    /// If the change is forbidden, cannot be planned, or touches a locked app without `force`.
    pub fn check_group(
        &self,
        state: &Snapshot,
        id: &PathId,
        change: &GroupChange,
        force: bool,
    ) -> Result<(), Refusal> {
        self.plan_group(state, id, change, force).map(drop)
    }

    fn plan_group(
        &self,
        state: &Snapshot,
        id: &PathId,
        change: &GroupChange,
        force: bool,
    ) -> Result<Planned, Refusal> {
        require(self.overlaps(id), || Forbidden::Outside(id.clone(), self.clone()))?;
        match Edit::of_group(state, id, change.clone()).and_then(|edit| edit.dry_run(state)) {
            Ok(planned) => self.check_plan(state, &planned, force).map(|()| planned),
            Err(refusal) if self.contains(id) => Err(self.discreet(refusal)),
            // Hide the real reason, which might name an app outside the scope.
            Err(_) => Err(Forbidden::ScopeTooWide(self.clone()).into()),
        }
    }

    /// Checks that a deployer may store this definition.
    ///
    /// # Errors
    /// If the app is outside the scope, or only operators may define it.
    pub fn check_definition(&self, state: &Snapshot, spec: &RunSpec) -> Result<(), Refusal> {
        self.check_id(spec.id())?;
        self.check_domains(state, [spec].into_iter())?;
        self.check_confinement(state, spec)
    }

    /// Checks that a deployer may ask this of a job.
    ///
    /// # Errors
    /// If it reaches outside the scope, or changes what runs with access to an agent.
    pub fn check_job(&self, state: &Snapshot, request: &Request) -> Result<(), Refusal> {
        self.check_id(request.job())?;
        let old = state.jobs.jobs.get(request.job()).map(|it| &it.definition);
        let changed = match request {
            Request::Put { definition: new, .. } => {
                let mut parents =
                    new.after.iter().filter(|it| old.is_none_or(|old| !old.after.contains(it)));
                parents.try_for_each(|it| self.check_id(it))?;
                old.is_none_or(|old| old.spec() != new.spec()).then_some(new)
            }
            Request::Run { arguments, .. } => old.filter(|_| arguments.is_some()),
            Request::Remove { .. } | Request::Stop { .. } | Request::MarkSucceeded { .. } => None,
        };
        changed.iter().try_for_each(|it| self.check_zones_of_job(state, it))?;
        changed
            .iter()
            .try_for_each(|it| self.check_secrets(state, it.spec(), self.predecessor(state, it)))?;
        changed.iter().try_for_each(|it| self.check_network_of(state, it.spec()))?;
        changed.iter().try_for_each(|it| self.check_mounts(state, it.spec()))?;
        match changed.filter(|_| !self.may_access_agents).and_then(|it| it.spec().host_access()) {
            Some(access) => Err(Forbidden::JobHostAccess(request.job().clone(), access).into()),
            None => Ok(()),
        }
    }

    fn check_confinement(&self, state: &Snapshot, spec: &RunSpec) -> Result<(), Refusal> {
        // Check every upgrade, even if the app already has access to the host. The deployer could abuse that existing
        // access by changing the app's command, image or variables.
        if !self.may_access_agents
            && state.tree.get(spec.id()).is_none_or(|current| spec.is_upgrade_from(&current.spec))
            && let Some(access) = spec.host_access()
        {
            return Err(Forbidden::HostAccess(spec.id().clone(), access).into());
        }
        if state.tree.get(spec.id()).is_none_or(|current| spec.is_upgrade_from(&current.spec)) {
            self.check_mounts(state, spec)?;
        }
        self.check_secrets(state, spec, state.spec_of(spec.id()))?;
        self.check_published_ports(state, spec)?;
        self.check_zones(state, spec)?;
        self.check_vips(state, spec)
    }

    /// A definition keeps the secrets from above that it has, since an operator has given or left them to it.
    fn check_secrets(
        &self,
        state: &Snapshot,
        spec: &RunSpec,
        old: Option<&RunSpec>,
    ) -> Result<(), Refusal> {
        spec.secret_paths().try_for_each(|path| {
            let is_kept = || old.is_some_and(|old| old.secret_paths().any(|it| it == path));
            require(
                self.contains(path.scope()) || state.is_shared(&path.to_string()) || is_kept(),
                || Forbidden::UnsharedSecret(spec.id().clone(), path.to_string()),
            )
        })
    }

    fn check_mounts(&self, state: &Snapshot, spec: &RunSpec) -> Result<(), Refusal> {
        self.check_network_of(state, spec)?;
        state.volumes.named_in(spec).iter().try_for_each(|it| self.check_data_of(state, it))
    }

    /// Checks that a deployer may choose the files in the volumes of `owner`, whose users may run what they find there.
    fn check_data_of(&self, state: &Snapshot, owner: &Owner) -> Result<(), Refusal> {
        self.check_id(owner.place())?;
        let users = state.volumes.users_of(owner).into_iter().flat_map(|(_, it)| &it.definition);
        let mut all = owner.app().and_then(|it| state.tree.get(it)).into_iter().chain(users);
        let access = all.find_map(|it| {
            Some(Forbidden::HostAccess(it.spec.id().clone(), it.spec.host_access()?))
        });
        access.filter(|_| !self.may_access_agents).map_or(Ok(()), |it| Err(it.into()))
    }

    /// All apps with the same VIP share its traffic, and one with an address can take that of any machine.
    fn check_vips(&self, state: &Snapshot, spec: &RunSpec) -> Result<(), Refusal> {
        if self.may_access_agents || !(spec.is_attached() || state.network.is_in_use()) {
            return Ok(());
        }
        let has = |spec: &RunSpec, host: &VipHost| spec.vips().any(|(.., it)| it.host == *host);
        let is_kept =
            |host: &VipHost| state.tree.get(spec.id()).is_some_and(|it| has(&it.spec, host));
        let is_own = |host: &VipHost| {
            let VipHost::Name(name) = host else { return false };
            // Without their slashes, the names of `/shop` and `/shopping` can be the same.
            self.groups.iter().any(|group| name.starts_with(&group.as_str().replace('/', "")))
                && state
                    .apps
                    .iter()
                    .all(|(id, it)| self.contains(id) || !has(&it.definition.spec, host))
        };
        let is_allowed = spec.vips().all(|(.., vip)| is_kept(&vip.host) || is_own(&vip.host));
        require(is_allowed, || Forbidden::ForeignVip(spec.id().clone(), self.clone()))
    }

    fn check_plan(&self, state: &Snapshot, planned: &Planned, force: bool) -> Result<(), Refusal> {
        let too_wide = || Forbidden::ScopeTooWide(self.clone());
        for (id, group) in planned.groups.iter().filter(|(_, group)| group.is_structural()) {
            // A deployer may also create or remove the groups that are above the deployer's own group in the tree,
            // provided that those groups have no dependencies.
            let is_plain =
                group.before.iter().chain(&group.after).all(|it| it.dependencies.is_empty());
            let [before, after] = group.enforcement();
            require(before == after, || Forbidden::EnforcedRole(id.clone()))?;
            require(self.contains(id) || (is_plain && self.overlaps(id)), too_wide)?;
        }
        for intent in &planned.plan.intents {
            let app = &intent.app;
            // Allow an app outside the scope if this plan only inherited the app's upgrade from a deployment that it
            // supersedes. The caller's access to the superseded deployment is checked below.
            require(self.contains(app) || planned.inherited.contains_key(app), too_wide)?;
        }
        for target in planned.plan.intents.iter().filter_map(|intent| intent.target.as_ref()) {
            self.check_confinement(state, &target.spec)?;
        }
        self.check_domains(state, planned.plan.targets())?;
        let jobs = planned
            .tree
            .jobs_before(planned.plan.intents.iter().filter(|_| planned.kind != Kind::Rollback));
        require(jobs.iter().all(|it| self.contains(it)), || Forbidden::ForeignJob(self.clone()))?;
        require(planned.project.places().all(|it| self.contains(&it)), too_wide)?;
        planned
            .project
            .renames
            .iter()
            .try_for_each(|rename| self.check_data_of(state, &rename.from))?;
        for definition in planned.project.jobs.values().filter_map(|it| it.after.clone()) {
            self.check_job(state, &Request::Put { definition, expected: Expected::Absent })?;
        }
        if !force && !planned.locked_by.is_empty() {
            return Err(Refusal::Locked(planned.locked_by.clone()));
        }
        planned.replaced.iter().try_for_each(|id| self.check_deployment(state, id))
    }

    fn check_deployment(&self, state: &Snapshot, id: &DeploymentId) -> Result<(), Refusal> {
        let deployment = state.running(id)?;
        let mut places = state.project_of(deployment).into_iter().flat_map(|it| it.places());
        let is_own = deployment.plan.intents.iter().all(|intent| self.contains(&intent.app))
            && places.all(|it| self.contains(&it));
        require(is_own, || Forbidden::ForeignDeployment(id.clone()))
    }

    fn check_volume(
        &self,
        state: &Snapshot,
        volume: &str,
        change: &VolumeChange,
    ) -> Result<(), Refusal> {
        let set = state.volumes.with_uuid(volume).filter(|it| self.contains(it.owner.place()));
        let owner = set
            .map(|it| it.owner.clone())
            .or_else(|| VolumePath::parse(volume).ok().map(Owner::Name));
        let owner = owner.ok_or_else(|| VolumeRefusal::Unknown(volume.to_owned()))?;
        self.check_id(owner.place())?;
        // Only its first app is known, and it may have served another group since.
        require(set.is_none_or(|it| it.reason() != Some(Reason::Found)), || {
            Forbidden::OperatorsOnly
        })?;
        let is_path =
            set.map_or_else(|| state.volumes.is_host_path(&owner), |it| it.folder.is_some());
        require(!is_path, || Forbidden::OperatorsOnly)?;
        match change {
            VolumeChange::Give { to, .. }
            | VolumeChange::Copy(CopyChange::Restore(Restore { to: Some(to), .. })) => {
                self.check_data_of(state, to)
            }
            VolumeChange::Copy(CopyChange::Import(_) | CopyChange::Export(_)) => {
                self.check_data_of(state, &owner)
            }
            // Like the destruction of an app, this keeps the data for a while.
            VolumeChange::Delete => {
                require(owner.is_name() && set.is_none_or(|it| it.is_held()), || {
                    Forbidden::OperatorsOnly
                })
            }
            // Linked volumes are moved and restored together, and may be those of another group.
            VolumeChange::Copy(_) => {
                let linked = state.volumes.linked(&owner);
                require(linked.iter().all(|it| self.contains(it.place())), || {
                    Forbidden::ScopeTooWide(self.clone())
                })
            }
            VolumeChange::Create(_)
            | VolumeChange::Protect(_)
            | VolumeChange::Wipe
            | VolumeChange::Accept => Ok(()),
        }
    }

    fn check_kill(&self, state: &Snapshot, kill: &KillTasks) -> Result<(), Refusal> {
        let breaks_locks = kill.force && kill.after == AfterKill::Scale;
        let check = |app: &AppId| -> Result<(), Refusal> {
            self.check_id(app)?;
            let lock = state.locks.get(app).filter(|_| breaks_locks);
            lock.map_or(Ok(()), |id| self.check_deployment(state, id))
        };
        match &kill.tasks {
            TaskSelection::OfApp { app, .. } | TaskSelection::One { app, .. } => check(app),
            TaskSelection::Named(tasks) => {
                tasks.iter().filter_map(app_of_task).try_for_each(|app| check(&app))
            }
        }
    }
}

fn require(is_allowed: bool, reason: impl FnOnce() -> Forbidden) -> Result<(), Refusal> {
    if is_allowed { Ok(()) } else { Err(reason().into()) }
}

fn app_of_task(task: &TaskId) -> Option<AppId> {
    app_of(&instance_of(task)?.0)
}

fn secret_of(key: &DocumentKey) -> Option<SecretPath> {
    let is_secret = matches!(
        key.collection,
        Collection::Secrets | Collection::FormerSecrets | Collection::SharedSecrets
    );
    SecretPath::parse(&key.name).ok().filter(|_| is_secret)
}
