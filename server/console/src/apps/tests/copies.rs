//! Snapshots, moves and lost machines on the Volumes page, in Needs attention, and in the forecast of a drain.

use console_data::Course;
use marathon_core::forecast::{self, Leaving, Room};
use model::copying::Place;
use serde_json::{Value, json};
use volumes_core::copies::{Copies, Series, SnapshotRequest, Taken};
use volumes_core::{Fault, Lifecycle, VolumeSet};
use wire::volumes::{Activity, Protection, Reason};

use super::volumes::start;
use super::*;

/// A state that no longer changes.
struct Frozen(Arc<Snapshot>, Instant);

impl Marathon for Frozen {
    fn snapshot(&self) -> Option<Arc<Snapshot>> {
        Some(Arc::clone(&self.0))
    }

    fn now(&self) -> Instant {
        self.1
    }
}

/// The console of `core`, after `change` to the copies of `/db`. It is given the time.
fn console_with(core: &Core, change: impl FnOnce(&mut Copies, Timestamp)) -> Router {
    console_with_set(core, |set, wall| change(Arc::make_mut(&mut set.copies), wall))
}

fn console_with_set(core: &Core, change: impl FnOnce(&mut VolumeSet, Timestamp)) -> Router {
    let mut state = (*core.snapshot().unwrap()).clone();
    let wall = state.wall(core.now());
    let homes = state
        .volumes
        .sets
        .get_mut(&volumes_core::Owner::App(AppId::parse("/db").unwrap()))
        .unwrap();
    let instance = homes.keys().next().unwrap().clone();
    let home = Arc::make_mut(homes.get_mut(&instance).unwrap());
    change(home, wall);
    console_of(core, state)
}

fn console_of(core: &Core, state: Snapshot) -> Router {
    let frozen = Arc::new(Frozen(Arc::new(state), core.now()));
    let console = AppsConsole::new(Observer::new(frozen, MasterFiles::new(Arc::new(|| None))));
    apps_router(Arc::new(console), ChangeFeed::new().1, config())
}

/// Ann took a snapshot ten minutes ago.
fn add_snapshot(copies: &mut Copies, wall: Timestamp) {
    let (id, user) = (wall.as_millis() - 600_000, Some("ann".to_owned()));
    let request = SnapshotRequest { id, is_manual: true, user, ..SnapshotRequest::default() };
    let places = vec![(Place::Offsite, Vec::new())];
    let taken = vec![Taken { request, added_bytes: 3 << 20, pause_ms: 5, copies: places }];
    copies.series = Some(Series { taken, ..Series::default() });
}

async fn only_concern(console: Router) -> Value {
    let answer: Value = json(&get(console, "/ekiden/v1/attention", &[]).await.body);
    assert_eq!(answer["total"], 1, "{answer}");
    answer["concerns"][0].clone()
}

#[tokio::test]
async fn a_volume_without_a_snapshot_says_so_and_offers_a_schedule() {
    let core = Core::new();
    let id = start(&core, "/db").1.uuid().to_owned();
    let page = get(core.router(), "/ui/volumes", &[]).await;
    assert_has(&page, &["No copy", "When it has changed", "Move…", "/ui/do/snapshot-volume"]);
    assert!(!page.body.contains("Restore…"));
    let address = format!("modal=protect-volume&amp;subject={id}");
    assert_has(&get(core.router(), "/ui/apps/db", &[]).await, &[&address]);
    let address = format!("/ui/volumes?{}", address.replace("&amp;", "&"));
    assert_has(
        &get(core.router(), &address, &[]).await,
        &["/ui/do/protect-volume", "killed 20 s after", "a lost quorum stops the application"],
    );
}

#[tokio::test]
async fn a_failed_snapshot_is_shown_beside_the_older_ones_and_needs_attention() {
    let core = Core::new();
    start(&core, "/db");
    let console = console_with(&core, |copies, wall| {
        add_snapshot(copies, wall);
        copies.problems.insert(Activity::Snapshot, (wall, "the disk is full".to_owned()));
    });
    assert_has(
        &get(console.clone(), "/ui/volumes", &[]).await,
        &["Snapshot failed", "the disk is full", ">ann<", "3 MiB", "off-site", "Restore…"],
    );
    assert_has(&get(console.clone(), "/ui/apps", &[]).await, &["could not take a snapshot"]);
    assert_eq!(
        only_concern(console).await["cause"],
        json!({"kind": "copy_failed", "of": "snapshot", "host": "host-S0"})
    );
}

#[tokio::test]
async fn a_lost_machine_offers_a_restore_that_asks_whether_it_is_off() {
    let core = Core::new();
    let (task, volume) = start(&core, "/db");
    core.apply(Command::StatusUpdate(update("S0", &task, TaskState::Unreachable)));
    assert_has(&get(core.router(), "/ui/apps", &[]).await, &["There is no snapshot."]);
    let console = console_with(&core, add_snapshot);
    let concern = only_concern(console.clone()).await;
    assert_eq!(concern["cause"]["kind"], "volume_lost");
    assert_eq!(concern["fixes"][0], json!({"action": "restore", "volume": volume.uuid()}));
    let start_page = get(console.clone(), "/ui/apps", &[]).await.body;
    let link = start_page.split('"').find(|it| it.contains("modal=restore-volume")).unwrap();
    let page = get(console, &link.replace("&amp;", "&"), &[]).await;
    assert_has(&page, &["lost-volume", "The latest snapshot is", "host-S0 is switched off"]);
    assert!(!page.body.contains("Move…"));
}

#[test]
fn an_app_that_moves_on_drain_is_not_stranded_by_one() {
    let core = Core::new();
    start(&core, "/db");
    let mut state = (*core.snapshot().unwrap()).clone();
    let protection = Protection { move_on_drain: true, ..Protection::default() };
    let agents = [AgentId::named("S0").unwrap()].into();
    let course = |state: &Snapshot, leaving| {
        let room = Room {
            offers: &[],
            kept_free: &[],
            maintenance_lead: None,
            wall: state.wall(core.now()),
            attempts: 100,
        };
        let fates = forecast::loss(state, room, &agents, leaving).unwrap();
        let fate = crate::apps::forecast::fate(state, &fates[0], &agents, leaving);
        assert_eq!(fate.home.as_deref(), Some("host-S0"));
        fate.course()
    };
    assert_eq!(course(&state, Leaving::Drained), Course::Stranded);
    state
        .volumes
        .protections
        .insert(volumes_core::Owner::App(AppId::parse("/db").unwrap()), protection);
    assert_eq!(course(&state, Leaving::Drained), Course::Gap);
    assert_eq!(course(&state, Leaving::Lost), Course::Stranded);
}

#[tokio::test]
async fn an_outdated_disk_needs_attention_and_can_be_accepted() {
    let core = Core::new();
    start(&core, "/db");
    let console = console_with_set(&core, |set, _| set.disk.fault = Some(Fault::Outdated));
    assert_has(
        &get(console.clone(), "/ui/volumes", &[]).await,
        &["Disk outdated", "modal=accept-volume"],
    );
    assert_eq!(only_concern(console).await["cause"]["doubt"], "outdated");
}

#[tokio::test]
async fn the_writes_that_a_rescue_has_left_behind_need_attention() {
    let core = Core::new();
    let id = start(&core, "/db").1.uuid()[..8].to_owned();
    let console = console_with_set(&core, |set, until| {
        set.lifecycle =
            Lifecycle::Kept { reason: Reason::Lost, since: Timestamp::from_millis(120_000), until };
        Arc::make_mut(&mut set.copies).forked_at = Some(60_000);
    });
    let sentence =
        ["Writes from 1970-01-01", "00:01:00", "00:02:00", &format!("only on the volume {id}")];
    assert_has(&get(console, "/ui/apps", &[]).await, &sentence);
}

#[tokio::test]
async fn an_agent_that_cannot_copy_is_one_concern_that_names_its_volumes() {
    let core = Core::new();
    for app in ["/db", "/queue"] {
        start(&core, app);
    }
    let mut state = (*core.snapshot().unwrap()).clone();
    let agents = Vec::from_iter(
        state.volumes.all().map(|it| (it.agent.clone(), "install restic".to_owned())),
    );
    state.volumes.obstacles.extend(agents);
    let console = console_of(&core, state);
    assert_has(&get(console.clone(), "/ui/volumes", &[]).await, &["No automatic snapshots"]);
    let concern = only_concern(console).await;
    assert_eq!([&concern["severity"], &concern["subject"]["type"]], ["warning", "agent"]);
    assert_eq!(concern["raw"], "no automatic snapshot is taken of /db, /queue: install restic");
}
