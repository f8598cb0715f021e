//! The handlers of volumes, from the top down. Each can call only those below it, and change only what it borrows mutably.
//!
//! A handler lives for one call: `self.store().put(…)` lends the caller's borrows to the handler that stores sets. Work for a
//! handler further up is noted in [`Pending`] or [`Copying`], and [`Volumes::reconcile_next`] takes it from there.

use matching::entropy::Entropy;

use super::affinities::Affinities;
use super::copying::Copying;
use super::creation::Creation;
use super::inspections::Inspections;
use crate::parts::{Apps, Environment, Pending, Resync, SetIndex};
use crate::{Context, Inventory, Volumes};

/// Exchanges messages with agents, and corrects the records by their disks after a failover or a restore.
pub(super) struct DiskHandler<'a> {
    pub(super) cx: &'a mut Context,
    pub(super) env: &'a Environment,
    pub(super) entropy: &'a mut Entropy,
    pub(super) inventory: &'a mut Inventory,
    pub(super) sets: &'a mut SetIndex,
    pub(super) apps: &'a Apps,
    pub(super) pending: &'a mut Pending,
    pub(super) resync: &'a mut Resync,
    pub(super) inspections: &'a mut Inspections,
    pub(super) creation: &'a mut Creation,
    pub(super) affinities: &'a Affinities,
    pub(super) copying: &'a mut Copying,
}

/// Follows the apps and jobs that mount volumes, and decides their host affinity.
pub(super) struct UserHandler<'a> {
    pub(super) cx: &'a mut Context,
    pub(super) env: &'a Environment,
    pub(super) entropy: &'a mut Entropy,
    pub(super) inventory: &'a mut Inventory,
    pub(super) sets: &'a mut SetIndex,
    pub(super) apps: &'a mut Apps,
    pub(super) pending: &'a mut Pending,
    pub(super) resync: &'a Resync,
    pub(super) inspections: &'a mut Inspections,
    pub(super) creation: &'a mut Creation,
    pub(super) affinities: &'a mut Affinities,
    pub(super) copying: &'a mut Copying,
}

/// Carries out clients' requests, and decides which app or name a set belongs to.
pub(super) struct OwnershipHandler<'a> {
    pub(super) cx: &'a mut Context,
    pub(super) env: &'a Environment,
    pub(super) entropy: &'a mut Entropy,
    pub(super) inventory: &'a mut Inventory,
    pub(super) sets: &'a mut SetIndex,
    pub(super) apps: &'a Apps,
    pub(super) pending: &'a mut Pending,
    pub(super) resync: &'a Resync,
    pub(super) inspections: &'a mut Inspections,
    pub(super) creation: &'a mut Creation,
    pub(super) affinities: &'a Affinities,
    pub(super) copying: &'a mut Copying,
}

/// Compares offers with the sets, and reserves disk in them for new and growing ones.
pub(super) struct PlacementHandler<'a> {
    pub(super) cx: &'a mut Context,
    pub(super) env: &'a Environment,
    pub(super) entropy: &'a mut Entropy,
    pub(super) inventory: &'a mut Inventory,
    pub(super) sets: &'a mut SetIndex,
    pub(super) apps: &'a Apps,
    pub(super) pending: &'a mut Pending,
    pub(super) resync: &'a Resync,
    pub(super) inspections: &'a mut Inspections,
    pub(super) creation: &'a mut Creation,
    pub(super) affinities: &'a Affinities,
    pub(super) copying: &'a mut Copying,
}

/// Reconciles the lease and the transfer of each set, and decides which of its jobs comes next.
pub(super) struct CopyHandler<'a> {
    pub(super) cx: &'a mut Context,
    pub(super) env: &'a Environment,
    pub(super) entropy: &'a mut Entropy,
    pub(super) inventory: &'a mut Inventory,
    pub(super) sets: &'a mut SetIndex,
    pub(super) apps: &'a Apps,
    pub(super) pending: &'a mut Pending,
    pub(super) resync: &'a Resync,
    pub(super) inspections: &'a mut Inspections,
    pub(super) creation: &'a mut Creation,
    pub(super) affinities: &'a Affinities,
    pub(super) copying: &'a mut Copying,
}

/// Takes, checks, lists and deletes snapshots, and chooses the agents that hold them.
pub(super) struct SnapshotHandler<'a> {
    pub(super) cx: &'a mut Context,
    pub(super) env: &'a Environment,
    pub(super) entropy: &'a mut Entropy,
    pub(super) inventory: &'a mut Inventory,
    pub(super) sets: &'a mut SetIndex,
    pub(super) apps: &'a Apps,
    pub(super) pending: &'a mut Pending,
    pub(super) resync: &'a Resync,
    pub(super) inspections: &'a mut Inspections,
    pub(super) creation: &'a mut Creation,
    pub(super) affinities: &'a Affinities,
    pub(super) copying: &'a mut Copying,
}

/// Writes and deletes records, keeps the indexes in step with them, and notes the follow-up work.
pub(super) struct StoreHandler<'a> {
    pub(super) cx: &'a mut Context,
    pub(super) env: &'a Environment,
    pub(super) inventory: &'a mut Inventory,
    pub(super) sets: &'a mut SetIndex,
    pub(super) apps: &'a Apps,
    pub(super) pending: &'a mut Pending,
    pub(super) resync: &'a Resync,
    pub(super) inspections: &'a mut Inspections,
    pub(super) creation: &'a mut Creation,
    pub(super) affinities: &'a Affinities,
    pub(super) copying: &'a mut Copying,
}

/// Has agents run jobs, and waits for their results.
pub(super) struct JobHandler<'a> {
    pub(super) cx: &'a mut Context,
    pub(super) inventory: &'a Inventory,
    pub(super) sets: &'a SetIndex,
    pub(super) pending: &'a mut Pending,
    pub(super) inspections: &'a mut Inspections,
    pub(super) copying: &'a mut Copying,
}

/// Answers questions, and changes nothing. The questions that depend on the time take the context.
#[derive(Clone, Copy)]
pub(super) struct View<'a> {
    pub(super) env: &'a Environment,
    pub(super) inventory: &'a Inventory,
    pub(super) sets: &'a SetIndex,
    pub(super) apps: &'a Apps,
    pub(super) resync: &'a Resync,
    pub(super) inspections: &'a Inspections,
    pub(super) creation: &'a Creation,
    pub(super) affinities: &'a Affinities,
    pub(super) copying: &'a Copying,
}

/// Makes a handler from the fields of another.
macro_rules! lend {
    ($from:ident => JobHandler) => {
        lend!($from => JobHandler { cx, inventory, sets, pending, inspections, copying })
    };
    ($from:ident => View) => {
        lend!($from => View { env, inventory, sets, apps, resync, inspections, creation, affinities, copying })
    };
    ($from:ident => $handler:ident $(, $more:ident)*) => {
        lend!($from => $handler {
            cx, env, inventory, sets, apps, pending, resync, inspections, creation, affinities, copying $(, $more)*
        })
    };
    ($from:ident => $handler:ident { $($field:ident),* }) => {
        $handler { $($field: $from.$field),* }
    };
}

/// Makes a handler from the state of the part.
macro_rules! borrow {
    ($part:ident, $cx:ident => $handler:ident $(, $more:ident)*) => {
        $handler {
            cx: $cx,
            env: &$part.env,
            inventory: &mut $part.inventory,
            sets: &mut $part.sets,
            apps: &mut $part.apps,
            pending: &mut $part.pending,
            resync: &mut $part.resync,
            inspections: &mut $part.inspections,
            creation: &mut $part.creation,
            affinities: &mut $part.affinities,
            copying: &mut $part.copying,
            $($more: &mut $part.$more,)*
        }
    };
}

impl Volumes {
    pub(super) fn disks<'a>(&'a mut self, cx: &'a mut Context) -> DiskHandler<'a> {
        borrow!(self, cx => DiskHandler, entropy)
    }

    pub(super) fn users<'a>(&'a mut self, cx: &'a mut Context) -> UserHandler<'a> {
        borrow!(self, cx => UserHandler, entropy)
    }

    pub(super) fn ownership<'a>(&'a mut self, cx: &'a mut Context) -> OwnershipHandler<'a> {
        borrow!(self, cx => OwnershipHandler, entropy)
    }

    pub(super) fn placement<'a>(&'a mut self, cx: &'a mut Context) -> PlacementHandler<'a> {
        borrow!(self, cx => PlacementHandler, entropy)
    }

    pub(super) fn copies<'a>(&'a mut self, cx: &'a mut Context) -> CopyHandler<'a> {
        borrow!(self, cx => CopyHandler, entropy)
    }

    pub(super) fn snapshots<'a>(&'a mut self, cx: &'a mut Context) -> SnapshotHandler<'a> {
        borrow!(self, cx => SnapshotHandler, entropy)
    }

    pub(super) fn store<'a>(&'a mut self, cx: &'a mut Context) -> StoreHandler<'a> {
        borrow!(self, cx => StoreHandler)
    }

    pub(super) fn view(&self) -> View<'_> {
        let Self {
            env,
            inventory,
            sets,
            apps,
            resync,
            inspections,
            creation,
            affinities,
            copying,
            ..
        } = self;
        View { env, inventory, sets, apps, resync, inspections, creation, affinities, copying }
    }
}

impl DiskHandler<'_> {
    pub(super) fn ownership(&mut self) -> OwnershipHandler<'_> {
        lend!(self => OwnershipHandler, entropy)
    }

    pub(super) fn snapshots(&mut self) -> SnapshotHandler<'_> {
        lend!(self => SnapshotHandler, entropy)
    }

    pub(super) fn store(&mut self) -> StoreHandler<'_> {
        lend!(self => StoreHandler)
    }

    pub(super) fn view(&self) -> View<'_> {
        lend!(self => View)
    }
}

impl UserHandler<'_> {
    pub(super) fn ownership(&mut self) -> OwnershipHandler<'_> {
        lend!(self => OwnershipHandler, entropy)
    }

    pub(super) fn snapshots(&mut self) -> SnapshotHandler<'_> {
        lend!(self => SnapshotHandler, entropy)
    }

    pub(super) fn store(&mut self) -> StoreHandler<'_> {
        lend!(self => StoreHandler)
    }

    pub(super) fn view(&self) -> View<'_> {
        lend!(self => View)
    }
}

impl OwnershipHandler<'_> {
    pub(super) fn copies(&mut self) -> CopyHandler<'_> {
        lend!(self => CopyHandler, entropy)
    }

    pub(super) fn store(&mut self) -> StoreHandler<'_> {
        lend!(self => StoreHandler)
    }

    pub(super) fn view(&self) -> View<'_> {
        lend!(self => View)
    }
}

impl PlacementHandler<'_> {
    pub(super) fn store(&mut self) -> StoreHandler<'_> {
        lend!(self => StoreHandler)
    }

    pub(super) fn view(&self) -> View<'_> {
        lend!(self => View)
    }
}

impl CopyHandler<'_> {
    pub(super) fn snapshots(&mut self) -> SnapshotHandler<'_> {
        lend!(self => SnapshotHandler, entropy)
    }

    pub(super) fn store(&mut self) -> StoreHandler<'_> {
        lend!(self => StoreHandler)
    }

    pub(super) fn jobs(&mut self) -> JobHandler<'_> {
        lend!(self => JobHandler)
    }

    pub(super) fn view(&self) -> View<'_> {
        lend!(self => View)
    }
}

impl SnapshotHandler<'_> {
    pub(super) fn store(&mut self) -> StoreHandler<'_> {
        lend!(self => StoreHandler)
    }

    pub(super) fn jobs(&mut self) -> JobHandler<'_> {
        lend!(self => JobHandler)
    }

    pub(super) fn view(&self) -> View<'_> {
        lend!(self => View)
    }
}

impl StoreHandler<'_> {
    pub(super) fn view(&self) -> View<'_> {
        lend!(self => View)
    }
}
