//! Imports and exports. The core has an agent await or offer a tar stream, and the driver carries the bytes.

use model::copying::{Job, Order};
use wire::volumes::{Activity, Doubt};

use crate::copies::{Purpose, Transfer};
use crate::volumes::handlers::CopyHandler;
use crate::{CopyRefusal, Export, VolumeSet};

impl CopyHandler<'_> {
    pub(super) fn import(&mut self, set: &VolumeSet, stream: String) -> Result<(), CopyRefusal> {
        self.inventory.check_usable(set)?;
        self.check_streams(set)?;
        if set.volumes.len() > 1 {
            return Err(CopyRefusal::Several);
        }
        // A volume that has never been used needs no second one beside it.
        let target = (set.incarnation == 0).then(|| (set.label.clone(), set.host.clone()));
        let transfer = self.new_transfer(set, Purpose::Import, Some(set.host.to_string()));
        self.begin_transfer(set, Transfer { id: stream, target, ..transfer });
        Ok(())
    }

    /// Goes on with an import into `set` itself.
    pub(super) fn fill_unused(&mut self, set: &VolumeSet, transfer: &Transfer) {
        let job = super::job(transfer.id.clone(), &transfer.id, Some(set), Order::Import);
        if let Some(result) = self.jobs().run_job(&set.label, (&set.agent, &set.host), job) {
            let set = VolumeSet { incarnation: result.is_ok().into(), ..set.clone() };
            self.store()
                .finish_activity(&set, Activity::Restore, result.err(), |it| it.transfer = None);
        }
    }

    /// A kept or unverified volume may be exported too: that is how a person finds out what it has.
    pub(super) fn export(
        &mut self,
        set: &VolumeSet,
        uuid: &str,
        stream: String,
    ) -> Result<(), CopyRefusal> {
        let volume = set.volumes.iter().find(|it| it.uuid() == uuid).or(set.volumes.first());
        let volume = volume.filter(|_| set.is_confirmed).ok_or(CopyRefusal::NotMade)?.id.clone();
        match self.inventory.exports.get(&set.label) {
            _ if self.inventory.is_lost(set) => Err(CopyRefusal::Lost(set.host.to_string())),
            _ if set.doubt() == Some(Doubt::Missing) => Err(CopyRefusal::Doubted),
            _ if set.copies.transfer.is_some() => Err(CopyRefusal::Busy),
            Some(Export { outcome: None, .. }) => Err(CopyRefusal::Exporting),
            Some(_) | None => self.check_streams(set),
        }?;
        self.inventory.exports.insert(set.label.clone(), Export { stream, volume, outcome: None });
        self.copying.wake(set.label.clone());
        Ok(())
    }

    /// Returns whether a clone for an export is being made.
    pub(super) fn advance_export(&mut self, set: &VolumeSet) -> bool {
        let export = self.inventory.exports.get(&set.label).filter(|it| it.outcome.is_none());
        let Some(export) = export.cloned() else { return false };
        let order = Order::Export {
            max_pause_seconds: self.inventory.protection_of(&set.owner).max_pause_seconds,
        };
        let job = Job {
            volumes: vec![export.volume.clone()],
            ..super::job(export.stream.clone(), &export.stream, None, order)
        };
        if let Some(result) = self.jobs().run_job(&set.label, (&set.agent, &set.host), job) {
            self.inventory
                .exports
                .insert(set.label.clone(), Export { outcome: Some(result.map(drop)), ..export });
            self.copying.wake(set.label.clone());
        }
        true
    }

    fn check_streams(&self, set: &VolumeSet) -> Result<(), CopyRefusal> {
        self.inventory
            .addresses
            .get(&set.agent)
            .map(drop)
            .ok_or_else(|| CopyRefusal::NoStreams(set.host.to_string()))
    }
}
