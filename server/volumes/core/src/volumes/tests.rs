//! Tests of the part alone, with fake agents and without the scheduler's other parts.

mod cluster;

use model::copying::{Order, Place, Stamp};
use wire::volumes::{Activity, LEASE_SECONDS, Protection, Reason};

use self::cluster::{Cluster, KEPT_SECONDS, create};
use crate::copies::Lease;
use crate::{CopyChange, Event, Restore, VolumeChange};

const SNAPSHOT: VolumeChange = VolumeChange::Copy(CopyChange::Snapshot { user: None });

fn move_to(host: &str) -> VolumeChange {
    VolumeChange::Copy(CopyChange::Move { host: Some(host.to_owned()) })
}

fn protect(restore_on_loss: bool) -> VolumeChange {
    VolumeChange::Protect(Protection { restore_on_loss, ..Protection::default() })
}

#[test]
fn a_named_volume_is_made_from_an_offer_and_usable_once_its_agent_has_reported_it() {
    let mut cluster = Cluster::new();
    cluster.cut_off.insert("S1");
    cluster.change(create(100, "host1")).unwrap();
    cluster.wait(10);
    assert!(cluster.disks().is_empty());
    assert_eq!(cluster.volumes.inventory().requested.len(), 1);

    cluster.cut_off.clear();
    cluster.wait(2);
    let set = cluster.held();
    assert_eq!((cluster.disks(), set.whole_size()), (vec!["S1"], 100));
    assert!(set.is_mountable() && set.disk.written > Stamp::ZERO);
    assert!(cluster.volumes.inventory().requested.is_empty());
}

#[test]
fn a_deleted_volume_is_kept_for_a_while_and_then_destroyed_with_its_snapshots() {
    let mut cluster = Cluster::with_volume();
    cluster.change(SNAPSHOT).unwrap();
    cluster.wait(5);
    let set = cluster.held();
    let has_discard =
        |cluster: &Cluster| cluster.jobs().any(|(_, job)| job.order == Order::Discard);
    cluster.change(VolumeChange::Delete).unwrap();
    cluster.wait(KEPT_SECONDS - 1);
    assert_eq!(cluster.current(&set).unwrap().reason(), Some(Reason::Destroyed));
    assert_eq!((cluster.disks(), has_discard(&cluster)), (vec!["S0"], false));

    cluster.wait(60);
    assert_eq!((cluster.disks(), has_discard(&cluster)), (vec![], true));
    assert!(cluster.records.is_empty() && !cluster.volumes.has_channels());
}

#[test]
fn a_snapshot_is_copied_to_another_agent_and_restored_from_there_into_a_new_volume() {
    let mut cluster = Cluster::with_volume();
    cluster.change(SNAPSHOT).unwrap();
    cluster.wait(5);
    let old = cluster.held();
    let series = old.copies.series.as_ref().unwrap();
    let ([holder], [taken]) = (&series.holders[..], &series.taken[..]) else {
        panic!("{series:?}")
    };
    assert_ne!(holder.agent, old.agent);
    assert!(taken.is_at(&Place::Agent(holder.agent.to_string())));

    cluster.change(VolumeChange::Copy(CopyChange::Restore(Restore::default()))).unwrap();
    cluster.wait(5);
    let fill = Order::Fill { from: taken.copies.clone(), is_final: true };
    let (_, job) = cluster.jobs().find(|(_, job)| job.order == fill).unwrap();
    assert_eq!(job.volumes, [cluster.held().volumes[0].id.clone()]);
    assert_eq!(cluster.current(&old).unwrap().reason(), Some(Reason::Replaced));
}

#[test]
fn a_move_sends_the_rest_only_after_the_volume_is_idle_and_keeps_the_source() {
    let mut cluster = Cluster::with_volume();
    let old = cluster.held();
    cluster.change(move_to("host2")).unwrap();
    cluster.wait(10);
    let phases = cluster.jobs().map(|(agent, job)| (agent, job.id.rsplit('/').next().unwrap()));
    let mut phases = Vec::from_iter(phases);
    phases.dedup();
    let expected = [
        ("S2", "Open"),
        ("S0", "Send"),
        ("S2", "Fetch"),
        ("S0", "Stop"),
        ("S0", "SendRest"),
        ("S2", "Fill"),
    ];
    assert_eq!(phases, expected);

    let new = cluster.held();
    assert_eq!((new.agent.as_str(), new.line()), ("S2", old.line()));
    assert!(new.lineage.generation > old.lineage.generation);
    assert_eq!(cluster.current(&old).unwrap().reason(), Some(Reason::Moved));
    assert!(cluster.events.contains(&Event::MoveEnded(old.label.clone())));
}

#[test]
fn a_move_that_fails_at_its_last_step_leaves_only_the_source() {
    let mut cluster = Cluster::with_volume();
    let old = cluster.held();
    cluster.fails = |order| matches!(order, Order::Fill { is_final: true, .. });
    cluster.change(move_to("host2")).unwrap();
    cluster.wait(10);
    let set = cluster.held();
    assert_eq!((&set.label, cluster.disks()), (&old.label, vec!["S0"]));
    assert_eq!(set.copies.problems[&Activity::Move].1, "host2: disk full");
    assert!(set.is_mountable());
}

#[test]
fn a_lost_request_is_repeated_with_the_same_job_until_it_is_answered() {
    let mut cluster = Cluster::with_volume();
    let takes = |cluster: &Cluster| {
        let takes = cluster.jobs().filter(|(_, job)| matches!(job.order, Order::Take { .. }));
        Vec::from_iter(takes.map(|(_, job)| job.clone()))
    };
    cluster.cut_off.insert("S0");
    cluster.change(SNAPSHOT).unwrap();
    cluster.wait(10);
    let mut lost = takes(&cluster);
    assert!(lost.len() >= 4 && cluster.held().snapshots().is_empty(), "{lost:?}");
    lost.dedup();
    assert_eq!(lost.len(), 1);

    cluster.cut_off.clear();
    cluster.wait(4);
    assert_eq!(cluster.held().snapshots().len(), 1);
    cluster.sent.clear();
    cluster.wait(10);
    assert!(cluster.sent.is_empty() && !cluster.volumes.has_channels());
}

#[test]
fn a_snapshot_fails_once_its_agent_has_been_silent_for_longer_than_a_lease() {
    let mut cluster = Cluster::with_volume();
    cluster.cut_off.insert("S0");
    cluster.change(SNAPSHOT).unwrap();
    cluster.wait(LEASE_SECONDS.into());
    assert!(cluster.held().copies.problems.is_empty());
    cluster.wait(8);
    let set = cluster.held();
    let (_, problem) = &set.copies.problems[&Activity::Snapshot];
    assert_eq!(problem, "the agent host0 is lost");
}

#[test]
fn a_lease_is_on_only_from_its_confirmation_until_its_end_is_asked_for() {
    let mut cluster = Cluster::with_volume();
    for (is_wanted, confirmed) in [(true, Lease::On), (false, Lease::Off)] {
        cluster.cut_off.insert("S0");
        cluster.change(protect(is_wanted)).unwrap();
        cluster.wait(5);
        assert_eq!(cluster.held().copies.lease, Lease::Unsure);
        cluster.cut_off.clear();
        cluster.wait(5);
        assert_eq!(cluster.held().copies.lease, confirmed);
    }
}

#[test]
fn a_lease_is_not_extended_without_a_report_and_a_new_leader_waits_it_out_again() {
    let mut cluster = Cluster::with_volume();
    cluster.change(protect(true)).unwrap();
    cluster.wait(5);
    let is_lost = |cluster: &Cluster| cluster.volumes.inventory().is_lost(&cluster.held());
    cluster.cut_off.insert("S0");
    cluster.sent.clear();
    cluster.wait(LEASE_SECONDS.into());
    let mut ends = Vec::from_iter(cluster.sent.iter().map(|(_, request)| request.until.clone()));
    ends.dedup();
    assert!(matches!(ends[..], [Some(_)]), "{ends:?}");

    cluster.fail_over();
    cluster.wait(LEASE_SECONDS.into());
    assert!(!is_lost(&cluster));
    cluster.wait(7);
    assert!(is_lost(&cluster));
}

#[test]
fn a_new_leader_finishes_a_move_from_the_records_without_repeating_its_phases() {
    let mut cluster = Cluster::with_volume();
    let old = cluster.held();
    cluster.change(move_to("host2")).unwrap();
    cluster.wait(1);
    let transfer = cluster.held().copies.transfer.clone().unwrap();

    cluster.sent.clear();
    cluster.fail_over();
    assert_eq!(cluster.held().copies.transfer.as_ref(), Some(&transfer));
    cluster.wait(10);
    assert!(cluster.jobs().all(|(_, job)| job.order != Order::Hold));
    assert_eq!((cluster.held().agent.as_str(), cluster.disks()), ("S2", vec!["S0", "S2"]));
    assert_eq!(cluster.current(&old).unwrap().reason(), Some(Reason::Moved));
}

#[test]
fn masters_from_a_backup_go_on_with_the_volume_that_was_moved_after_it() {
    let mut cluster = Cluster::with_volume();
    let (backup, old) = (cluster.records.clone(), cluster.held());
    cluster.change(move_to("host2")).unwrap();
    cluster.wait(10);
    let moved = cluster.held();

    cluster.restore(backup);
    assert!(cluster.volumes.is_resyncing() && !cluster.held().is_mountable());
    assert_eq!(cluster.held().label, old.label);
    cluster.wait(10);
    assert!(cluster.events.contains(&Event::Resynced));
    assert_eq!((&cluster.held().label, cluster.held().is_mountable()), (&moved.label, true));
    assert_eq!(cluster.current(&old).unwrap().reason(), Some(Reason::Moved));
}

#[test]
fn after_a_restore_no_volume_is_used_while_an_agent_of_the_backup_has_not_answered() {
    let mut cluster = Cluster::with_volume();
    cluster.cut_off.insert("S2");
    cluster.restore(cluster.records.clone());
    cluster.wait(70);
    assert!(!cluster.volumes.is_resyncing() && !cluster.held().is_mountable());

    cluster.cut_off.clear();
    cluster.wait(12);
    assert!(cluster.held().is_mountable());
}
