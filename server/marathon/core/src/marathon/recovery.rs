//! Makes the scheduler and its parts, from nothing or from the records that the last leader stored.

use bytes::Bytes;
use content_core::Content;
use jobs_core::Jobs;
use model::{Instant, Timestamp};
use network_core::Network;
use runtime::Hosted;
use volumes_core::Volumes;

use super::Marathon;
use crate::apps::{Apps, recovery};
use crate::entropy::Entropy;
use crate::records::{self, DamagedRecord, Decoded};
use crate::settings::Settings;
use crate::snapshot::Snapshot;
use crate::tree::Tree;
use crate::wall_clock::WallClock;

/// What a core needs to start, apart from its records.
#[derive(Debug, Clone)]
pub struct Start {
    /// Limits and time-outs.
    pub settings: Settings,
    /// A random seed, used to generate ids and choose ports.
    pub seed: u128,
    /// The monotonic time.
    pub now: Instant,
    /// The wall-clock time that corresponds to `now`.
    pub wall: Timestamp,
    /// The cluster's generation, which rises when the masters are restored or recovered.
    pub generation: u64,
}

/// The records of each part.
#[derive(Default)]
struct Records {
    apps: recovery::Records,
    jobs: jobs_core::Snapshot,
    volumes: volumes_core::Records,
    content: content_core::Records,
    network: network_core::Records,
}

impl Records {
    /// Adds a record that does not belong to the apps.
    fn add(&mut self, path: &str, value: &[u8]) -> Result<(), DamagedRecord> {
        let added = if path.starts_with(jobs_core::records::PREFIX) {
            return self.jobs.load(value).map_err(|error| DamagedRecord::new(path, error));
        } else if path.starts_with(network_core::PREFIX) {
            self.network.add(path, value)
        } else if path.starts_with(content_core::PREFIX) {
            self.content.add(path, value)
        } else if path.starts_with(volumes_core::PREFIX) {
            self.volumes.add(path, value)
        } else if value.is_empty() {
            Ok(()) // A folder.
        } else {
            return Err(DamagedRecord::new(path, "unknown type of record"));
        };
        added.map_err(|error| DamagedRecord::new(path, error))
    }
}

impl Marathon {
    /// Creates a core without any records.
    pub fn new(start: Start) -> Self {
        let Start { settings, seed, now, wall, generation } = start;
        let mut seeds = Entropy::new(!seed);
        let state = Snapshot {
            tree: Tree::new(settings.service_ports.clone(), settings.role.clone()),
            // Start from a random revision, so that load balancers do not confuse this leader's revisions with the
            // previous leader's.
            traffic_revision: seeds.below(1 << 52),
            generation,
            clock: WallClock::new(now, wall),
            ..Snapshot::default()
        };
        let volumes =
            Volumes::new(settings.of_volumes(), seed ^ u128::from(seeds.next_u64()), generation);
        let network =
            Network::new(settings.network_ranges, seeds.next_u64()).with_tls(settings.has_tls);
        let content = Content::new(settings.keep_volumes_for, seeds.next_u64(), generation);
        let mut core = Self {
            settings,
            now,
            state,
            subscription: Default::default(),
            outbox: Default::default(),
            apps: Hosted::new(Apps::new(seed)),
            jobs: Hosted::new(Jobs::new(seed.swap_bytes())),
            volumes: Hosted::new(volumes),
            content: Hosted::new(content),
            network: Hosted::new(network),
        };
        core.set_clocks();
        core
    }

    /// Rebuilds the core from the records below [`records::FOLDERS`], in the order of their paths. Send
    /// `Command::Resume` to start the core.
    ///
    /// # Errors
    /// When a record cannot be read, or refers to a record that is missing.
    pub fn recover<'a>(
        start: Start,
        stored: impl IntoIterator<Item = (&'a str, &'a Bytes)>,
    ) -> Result<Self, DamagedRecord> {
        Self::recover_decoded(start, stored.into_iter().map(Decoded::new))
    }

    /// The same for records that the caller has decoded.
    ///
    /// # Errors
    /// As for [`Self::recover`].
    pub fn recover_decoded<'a>(
        start: Start,
        stored: impl IntoIterator<Item = Result<Decoded<'a>, DamagedRecord>>,
    ) -> Result<Self, DamagedRecord> {
        let (mut core, mut records) = (Self::new(start), Records::default());
        for record in stored {
            match record?.0 {
                records::Content::Version(app, version, definition) => {
                    core.state.versions.entry(app).or_default().insert(version, definition);
                }
                records::Content::Instance(instance) => records.apps.instances.push(instance),
                records::Content::Other { path, parsed: Some(parsed), value } => {
                    core.with_apps(|apps| {
                        apps.load_record((path, parsed), value, &mut records.apps)
                    })?;
                }
                records::Content::Other { path, parsed: None, value } => {
                    records.add(path, value)?
                }
            }
        }
        core.restore(records)?;
        Ok(core)
    }

    /// Each step needs what the steps before it have restored.
    fn restore(&mut self, mut records: Records) -> Result<(), DamagedRecord> {
        self.with_apps(|apps| apps.restore_definitions(&mut records.apps))?;
        self.with_volumes(|volumes, cx| volumes.restore(cx, records.volumes));
        self.with_apps(|apps| apps.restore_instances(&mut records.apps));
        self.with_apps(|apps| apps.resume_work(&records.apps));
        self.with_content(|content, cx, _| content.restore(cx, records.content));

        self.with_jobs(|jobs, cx| jobs.restore(cx, records.jobs));
        let jobs = Vec::from_iter(self.state.jobs.jobs.keys().cloned());
        jobs.iter().for_each(|job| self.state.copy_dependencies(job));
        jobs.iter().for_each(|job| self.review_volume_user(job));
        for version in records.apps.unapplied {
            self.with_apps(|apps| apps.deployments().redo_project(version));
        }
        for deployment in self.state.deployments.clone().keys() {
            self.with_apps(|apps| apps.deployments().review_gate(deployment));
        }

        self.with_network(|network, cx, apps| network.restore(cx, records.network, apps));
        Ok(())
    }

    /// Starts the core after its recovery.
    pub(super) fn resume(&mut self) {
        self.with_volumes(Volumes::resume);
        if self.volumes.is_resyncing() {
            self.with_apps(|apps| apps.placement().skip_unknown_runs());
        }
    }
}
