//! The actions that ACLs control, and their names in the JSON.

macro_rules! actions {
    ($($(#[$doc:meta])* $action:ident: $key:literal on $objects:literal,)*) => {
        /// An operation that a caller can request from a master or an agent.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Action {
            $($(#[$doc])* $action,)*
        }

        impl Action {
            pub(super) const ALL: &[Self] = &[$(Self::$action,)*];

            /// The JSON key under which this action's ACL rules are listed.
            pub(super) fn key(self) -> &'static str {
                match self {
                    $(Self::$action => $key,)*
                }
            }

            /// The JSON key that lists the objects to which a rule applies.
            pub(super) fn objects_key(self) -> &'static str {
                match self {
                    $(Self::$action => $objects,)*
                }
            }
        }
    };
}

actions! {
    RegisterFramework: "register_frameworks" on "roles",
    RunTask: "run_tasks" on "users",
    TeardownFramework: "teardown_frameworks" on "framework_principals",
    GetQuota: "get_quotas" on "roles",
    UpdateQuota: "update_quotas" on "roles",
    Reserve: "reserve_resources" on "roles",
    Unreserve: "unreserve_resources" on "reserver_principals",
    CreateVolume: "create_volumes" on "roles",
    DestroyVolume: "destroy_volumes" on "creator_principals",
    ResizeVolume: "resize_volumes" on "roles",
    UpdateWeight: "update_weights" on "roles",
    ViewRole: "view_roles" on "roles",
    GetEndpoint: "get_endpoints" on "paths",
    ViewFramework: "view_frameworks" on "users",
    ViewTask: "view_tasks" on "users",
    ViewExecutor: "view_executors" on "users",
    ViewContainer: "view_containers" on "users",
    AttachContainerOutput: "attach_containers_output" on "users",
    WaitContainer: "wait_nested_containers" on "users",
    OpenSessionIn: "launch_nested_container_sessions_under_parent_with_user" on "users",
    OpenSessionAs: "launch_nested_container_sessions_as_user" on "users",
    LaunchNestedIn: "launch_nested_containers_under_parent_with_user" on "users",
    LaunchNestedAs: "launch_nested_containers_as_user" on "users",
    RemoveNested: "remove_nested_containers" on "users",
    AttachContainerInput: "attach_containers_input" on "users",
    KillContainer: "kill_nested_containers" on "users",
    AccessSandbox: "access_sandboxes" on "users",
    AccessLog: "access_mesos_logs" on "logs",
    ViewFlags: "view_flags" on "flags",
    SetLogLevel: "set_log_level" on "level",
    RegisterAgent: "register_agents" on "agents",
    UpdateMaintenanceSchedule: "update_maintenance_schedules" on "machines",
    GetMaintenanceSchedule: "get_maintenance_schedules" on "machines",
    StartMaintenance: "start_maintenances" on "machines",
    StopMaintenance: "stop_maintenances" on "machines",
    GetMaintenanceStatus: "get_maintenance_statuses" on "machines",
    DrainAgent: "drain_agents" on "agents",
    DeactivateAgent: "deactivate_agents" on "agents",
    ReactivateAgent: "reactivate_agents" on "agents",
    MarkAgentGone: "mark_agents_gone" on "agents",
    /// Covers the features that Mesos lacks: accounts, cluster membership, backups and the audit trail.
    Administer: "administer_clusters" on "clusters",
}

/// Mesos actions that are not implemented here. ACL rules for them are accepted, but have no effect.
pub(super) const UNAVAILABLE: &[&str] = &[
    "remove_quotas",
    "launch_standalone_containers",
    "kill_standalone_containers",
    "wait_standalone_containers",
    "remove_standalone_containers",
    "view_standalone_containers",
    "modify_resource_provider_configs",
    "mark_resource_providers_gone",
    "view_resource_providers",
    "prune_images",
    "create_block_disks",
    "destroy_block_disks",
    "create_mount_disks",
    "destroy_mount_disks",
    "destroy_raw_disks",
];

impl Action {
    /// Whether ACL rules for this action may list objects by name. If not, a rule applies either to all objects or to
    /// none.
    pub(super) fn has_named_objects(self) -> bool {
        matches!(self.objects_key(), "roles" | "users" | "paths")
            || self.objects_key().ends_with("_principals")
    }

    /// Whether viewers and deployers may perform the action. `Caller::check_session` keeps viewers out of sessions.
    pub(super) fn is_open_to_all_roles(self) -> bool {
        matches!(
            self,
            Self::GetQuota
                | Self::ViewRole
                | Self::GetEndpoint
                | Self::ViewFramework
                | Self::ViewTask
                | Self::ViewExecutor
                | Self::ViewContainer
                | Self::AttachContainerOutput
                | Self::WaitContainer
                | Self::OpenSessionIn
                | Self::OpenSessionAs
                | Self::LaunchNestedIn
                | Self::LaunchNestedAs
                | Self::RemoveNested
                | Self::AttachContainerInput
                | Self::KillContainer
                | Self::AccessSandbox
                | Self::ViewFlags
                | Self::GetMaintenanceSchedule
                | Self::GetMaintenanceStatus
        )
    }
}
