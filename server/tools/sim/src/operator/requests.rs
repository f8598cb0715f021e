//! What the operator asks of Marathon, and which choices that makes.

use marathon_core::command::{AppChange, ChangeApps, CopyChange, Restore, VolumeChange};
use marathon_core::{Command, Snapshot};
use model::{AppId, RequestId};
use volumes_core::VolumeSet;
use wire::volumes::{Doubt, Protection};

use super::deploys::DB;
use super::{MACHINES, Operator};
use crate::invariants::data::{HOST_PATH, Mounting, folder_on};

/// No client waits for this id, so the replies are dropped.
pub(super) const REQUEST: RequestId = RequestId(u64::MAX);

impl Operator {
    /// Returns what was asked for.
    pub(super) fn request(&mut self, state: &Snapshot) -> Option<&'static str> {
        let Some(app) = state.apps.keys().next().cloned() else {
            return self.deploy(state, DB, "deploy");
        };
        let is_named = self.data().mounting != Mounting::Persistent;
        let is_own = |it: &VolumeSet| it.is_held() && (is_named || it.owner.app() == Some(&app));
        let held = Vec::from_iter(state.volumes.all().filter(|it| is_own(it)).cloned());
        let draw = self.random.below(100);
        if let 0..15 = draw {
            let instances = self.random.pick(&[0, 1, 1, 2])?;
            let new = if is_named { 0 } else { (instances as usize).saturating_sub(held.len()) };
            let writer = self.data().writer(&app, None);
            *self.data().empty_starts(writer) += u32::try_from(new).ok()?;
            return self.change_apps(vec![AppChange::Scale { app, instances }], "scale");
        }
        let set = self.random.pick(&held)?;
        match draw {
            _ if held.iter().any(|it| it.copies.transfer.is_some()) => None,
            15..25 => {
                held.iter().filter(|_| !is_named).for_each(|it| self.give_up(it));
                if draw < 20 {
                    self.rename(state, &app)
                } else {
                    self.change_apps(vec![AppChange::Delete(app)], "destroy")
                }
            }
            84..94 if self.data().mounting.follows_writes() => self.rename(state, &app),
            94.. if self.data().mounting.follows_writes() => self.roll_back(state, &app),
            25..37 if set.folder.is_some() => self.release(app, &set),
            70.. if set.folder.is_some() && set.copies.series.is_none() => self.change_volume(
                &set,
                VolumeChange::Copy(CopyChange::Snapshot { user: None }),
                "take a snapshot",
            ),
            25..29 => {
                self.give_up(&set);
                self.allow_empty_start(&app, &set);
                self.change_volume(&set, VolumeChange::Wipe, "wipe")
            }
            // With two instances, both might get copies of the same data, and the check could not tell whose is whose.
            29..37 if held.len() == 1 => {
                let kept = self.random.pick(&Vec::from_iter(
                    state.volumes.all().filter(|it| it.reason().is_some()),
                ))?;
                self.choose(kept);
                // A move that was cut off leaves an empty volume, and another such one may take its place.
                if self.data().mounting.follows_writes()
                    && self.folder_of(kept).is_none_or(|it| !self.data().has_files(&it))
                {
                    self.allow_empty_start(&app, &set);
                }
                let replace = Some(set.volumes[0].uuid().to_owned());
                self.change_volume(
                    kept,
                    VolumeChange::Give { to: set.owner.clone(), replace },
                    "give",
                )
            }
            37..55 if set.doubt() == Some(Doubt::Superseded) => {
                self.choose(&set);
                self.change_volume(&set, VolumeChange::Accept, "accept")
            }
            37..70 => self.change_volume(
                &set,
                VolumeChange::Copy(CopyChange::Move { host: None }),
                "move",
            ),
            _ if set.copies.series.is_some() => self.change_volume(
                &set,
                VolumeChange::Copy(CopyChange::Restore(Restore::default())),
                "restore a snapshot",
            ),
            _ => {
                let (every_seconds, restore_on_loss) = (Some(20), self.random.percent(60));
                let protection =
                    Protection { every_seconds, restore_on_loss, ..Protection::default() };
                self.send(Command::SetProtection { request: REQUEST, app, protection }, "protect")
            }
        }
    }

    /// The service goes on with whatever another machine has at its path.
    fn release(&mut self, id: AppId, set: &VolumeSet) -> Option<&'static str> {
        let machine = self.random.index(MACHINES);
        let agent = self.world.machines[machine].agent.as_ref()?.driver.pipeline.core().snapshot();
        let host = Some(agent.settings.description.info.hostname.clone())
            .filter(|it| **it != *set.host)?;
        self.data().chosen.insert(folder_on(machine, HOST_PATH));
        self.send(Command::ReleaseMachine { request: REQUEST, id, host: Some(host) }, "release")
    }

    fn allow_empty_start(&mut self, app: &AppId, set: &VolumeSet) {
        let writer = self.data().writer(app, set.owner.instance().map(|(_, number)| number));
        *self.data().empty_starts(writer) += 1;
    }

    fn give_up(&mut self, set: &VolumeSet) {
        let folder = self.folder_of(set);
        self.data().given_up.extend(folder);
    }

    fn choose(&mut self, set: &VolumeSet) {
        let folder = self.folder_of(set);
        self.data().chosen.extend(folder);
    }

    pub(super) fn change_apps(
        &mut self,
        changes: Vec<AppChange>,
        deed: &'static str,
    ) -> Option<&'static str> {
        self.send(
            Command::ChangeApps(ChangeApps {
                request: REQUEST,
                changes,
                force: true,
                caller: None,
            }),
            deed,
        )
    }

    fn change_volume(
        &mut self,
        set: &VolumeSet,
        change: VolumeChange,
        deed: &'static str,
    ) -> Option<&'static str> {
        let volume = set.volumes[0].uuid().to_owned();
        self.world.trace.note(self.world.now, || format!("operator: {volume}: {change:?}"));
        self.send(Command::ChangeVolume { request: REQUEST, volume, change }, deed)
    }

    pub(super) fn send(&mut self, command: Command, deed: &'static str) -> Option<&'static str> {
        let (node, _) = self.world.marathon_leader()?;
        self.world.enqueue_for_marathon(node, command);
        Some(deed)
    }
}
