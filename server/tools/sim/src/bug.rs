//! Bugs that can be switched on in the simulator, to prove that it finds them.
//!
//! Each bug breaks a guarantee of the production drivers; the cores are unchanged. With no bug switched on, the
//! simulator behaves like production.

/// An injectable bug that breaks one guarantee.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Bug {
    /// A leader's driver releases the effects of a batch before its writes have committed.
    ReleaseBeforeDurable,
    /// The agent's driver performs effects first and writes its journal afterwards.
    JournalAfterEngine,
    /// Marathon's acknowledgements of terminal updates are never sent.
    AcknowledgementDropped,
    /// Neither the master nor the agent compares epochs on the link between them. Lease checks are disabled too,
    /// because they would hide this bug.
    EpochNotChecked,
    /// A re-registering agent leaves one task out of its report.
    IncompleteReregistration,
    /// A leader's writes are not fenced, so they are applied even after the leader is deposed. Lease checks are
    /// disabled too, because they would hide the bug.
    FenceNotChecked,
    /// A process acts without checking whether its lease has expired.
    LeaseNotChecked,
    /// A re-registering agent reports its tasks without their resources.
    ResourcesNotReported,
    /// The engine restarts a container that has exited, as with a restart policy.
    EngineRestarts,
    /// A container's name includes the incarnation of the agent that creates it, so the name changes when the agent
    /// restarts.
    ContainerRenamed,
    /// A new leader loads the state before it campaigns, instead of after it wins the election.
    LoadsTooEarly,
    /// Marathon's kill calls are never sent.
    KillDropped,
    /// Frames on one link overtake one another.
    LinkReorders,
    /// An executor's subscription reaches the agent's core without the tasks and updates that it lists.
    HeldTasksNotListed,
    /// An agent confirms the lease on a volume, but nothing kills its users when that ends.
    LeaseNotGuarded,
    /// An agent keeps no notes beside its volumes.
    NotesNotWritten,
    /// A new leader takes a volume that a restore has replaced for one that was never used.
    ReasonMisread,
    /// An agent confirms a copy of content that it has not fetched.
    CopyNotMade,
    /// An agent misses the writes in the volume of an instance.
    WriteUnseen,
    /// The same, but it never says that no container has the volume.
    WriteUnseenInUse,
    /// An agent has the same boot id after every reboot.
    RebootNotNoticed,
    /// A ZooKeeper client's unanswered write is submitted again when its session resumes.
    WriteRepeated,
    /// A ZooKeeper server answers a sync without asking the raft leader.
    SyncSkipped,
    /// Replies overtake watch events.
    EventAfterReply,
    /// A restored watch does not fire for a change made while the client was switching servers.
    MissedEventDropped,
    /// Ephemeral nodes stay when their session ends.
    EphemeralKept,
    /// A ZooKeeper session is closed as soon as its client disconnects from the server.
    SessionEndsWithConnection,
    /// An open connection keeps a ZooKeeper session alive, even if its client is silent.
    SilentSessionKept,
}

impl Bug {
    /// All bugs.
    pub const ALL: [Self; 28] = [
        Self::ReleaseBeforeDurable,
        Self::JournalAfterEngine,
        Self::AcknowledgementDropped,
        Self::EpochNotChecked,
        Self::IncompleteReregistration,
        Self::FenceNotChecked,
        Self::LeaseNotChecked,
        Self::ResourcesNotReported,
        Self::EngineRestarts,
        Self::ContainerRenamed,
        Self::LoadsTooEarly,
        Self::KillDropped,
        Self::LinkReorders,
        Self::HeldTasksNotListed,
        Self::LeaseNotGuarded,
        Self::NotesNotWritten,
        Self::ReasonMisread,
        Self::CopyNotMade,
        Self::WriteUnseen,
        Self::WriteUnseenInUse,
        Self::RebootNotNoticed,
        Self::WriteRepeated,
        Self::SyncSkipped,
        Self::EventAfterReply,
        Self::MissedEventDropped,
        Self::EphemeralKept,
        Self::SessionEndsWithConnection,
        Self::SilentSessionKept,
    ];
}
