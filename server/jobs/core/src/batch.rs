//! What the scheduler needs to change several jobs as one, to keep what they were, and to take the change back.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::Timestamp;
use run_spec::VersionedRunSpec;

use crate::records::Record;
use crate::request::{MAX_JOBS, check_schedules};
use crate::{Definition, Job, JobId, Refusal, Snapshot};

/// The new definition of each job; `None` removes it.
pub type Batch = BTreeMap<JobId, Option<Arc<Definition>>>;

impl Definition {
    /// In the form in which it is stored.
    pub fn to_bytes(&self) -> Vec<u8> {
        Record::of(self).put().value.map(Vec::from).unwrap_or_default()
    }

    /// The reverse of [`Self::to_bytes`].
    ///
    /// # Errors
    /// If they are anything else.
    pub fn from_bytes(bytes: &[u8]) -> Result<Arc<Self>, Box<dyn std::error::Error>> {
        let mut loaded = Snapshot::default();
        loaded.load(bytes)?;
        let job = loaded.jobs.values().next().ok_or("it is not the definition of a job")?;
        Ok(Arc::clone(&job.definition))
    }

    /// The same with another version.
    #[must_use]
    pub fn at(&self, version: Timestamp) -> Self {
        Self { task: Arc::new(VersionedRunSpec::new(self.spec().clone(), version)), ..self.clone() }
    }

    /// The same, paused or not.
    #[must_use]
    pub fn paused(&self, is_paused: bool) -> Self {
        let mut new = self.clone();
        new.json.paused = is_paused.then_some(true);
        new
    }

    /// Whether storing `new` in its place would change nothing.
    pub fn is_same_as(&self, new: &Self) -> bool {
        self.json == new.json && !self.is_rescheduled()
    }
}

impl Snapshot {
    /// Checks that the jobs fit together once all of `batch` is carried out.
    ///
    /// # Errors
    /// If they do not, or if a new schedule would never be due after `now`.
    pub fn check_batch(&self, batch: &Batch, now: Timestamp) -> Result<(), Refusal> {
        let mut after = self.clone();
        for (id, new) in batch {
            match new {
                Some(new) => after.jobs.insert(id.clone(), Arc::new(Job::new(Arc::clone(new)))),
                None => after.jobs.remove(id),
            };
        }
        if after.jobs.len() > MAX_JOBS.max(self.jobs.len()) {
            return Err(Refusal::TooManyJobs);
        }
        for child in after.jobs.values() {
            let mut parents = child.definition.after.iter();
            if let Some(gone) = parents.find(|it| matches!(batch.get(*it), Some(None))) {
                return Err(Refusal::Needed(gone.clone(), child.id().clone()));
            }
        }
        batch.values().flatten().try_for_each(|new| {
            if new.is_one_off() {
                return Err(Refusal::OneOff(new.id().clone()));
            }
            check_schedules(new, self.jobs.get(new.id()), now)?;
            after.check_parents(new)
        })
    }
}
