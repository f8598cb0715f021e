//! Unsupported flags of the Mesos master, and why each is unsupported.

use crate::flags::Flag;
use crate::flags::reasons::{
    FIXED_ZK_SESSIONS, LOG_IS_UNBUFFERED, NO_DRIVER, NO_HOOKS, NO_MODULES, NO_PROFILER, STDERR_ONLY,
};

pub(in crate::flags) const UNSUPPORTED: &[Flag] = &[

    Flag::ignored("allocation_interval", &["resources are offered as soon as they are free"]),
    Flag::ignored("allocator", &["there is only one allocator, the hierarchical one"]).default("hierarchical"),
    Flag::ignored("allocator_agent_recovery_factor", &["an agent's resources are offered as soon as it has reregistered"]),
    Flag::ignored("allocator_recovery_timeout", &["an agent's resources are offered as soon as it has reregistered"]),
    Flag::ignored("authentication_v0_timeout", &["a login that a scheduler has not finished is kept for two minutes"]),
    Flag::refused("authenticators", NO_MODULES).default("crammd5"),
    Flag::refused("authorizers", NO_MODULES).default("local"),
    Flag::ignored("external_log_file", STDERR_ONLY),
    Flag::ignored("fair_sharing_excluded_resource_names", &["all resources count towards the fair share"]),
    Flag::refused("firewall_rules", &["individual endpoints cannot be blocked yet; block them in a reverse proxy and remove this flag"]),
    Flag::ignored("framework_sorter", &["frameworks always share resources by dominant resource fairness"]).default("drf"),
    Flag::refused("hooks", NO_HOOKS),
    Flag::refused("http_authenticators", NO_MODULES).default("basic"),
    Flag::refused("http_framework_authenticators", NO_MODULES).default("basic"),
    Flag::ignored("initialize_driver_logging", NO_DRIVER).switch("true"),
    Flag::ignored("log_auto_initialize", &["an empty work directory always starts a new log"]).switch("true"),
    Flag::ignored("logbufsecs", LOG_IS_UNBUFFERED).default("0"),
    Flag::ignored("logger", &["the master logs to standard error, which the service manager can forward"]).switch("false"),
    Flag::ignored("master_contender", NO_MODULES),
    Flag::ignored("master_detector", NO_MODULES),
    Flag::ignored("max_executors_per_agent", &["an agent takes as many tasks as its resources allow"])
        .aliases(&["max_executors_per_slave"]),
    Flag::ignored("memory_profiling", NO_PROFILER).switch("false"),
    Flag::ignored("modules", NO_MODULES),
    Flag::ignored("modules_dir", NO_MODULES),
    Flag::ignored("offer_constraints_re2_max_mem", &["offer constraints do not use RE2 for regular expressions"]),
    Flag::ignored("offer_constraints_re2_max_program_size", &["offer constraints do not use RE2 for regular expressions"]),

    Flag::refused("rate_limits", &["the calls of frameworks are not rate-limited; admit only frameworks that you trust, and remove this flag"]),
    Flag::ignored("recovery_agent_removal_limit", &["agents that do not reregister are removed, no matter how many there are"])
        .default("100%").aliases(&["recovery_slave_removal_limit"]),
    Flag::ignored("registry", &["the registry is always durable"]).default("replicated_log"),
    Flag::ignored("registry_fetch_timeout", &["the registry is read from this process's own disk"]),
    Flag::ignored("registry_gc_interval", &["agents that have been gone for too long are removed every 15 minutes"]).default("15mins"),
    Flag::ignored("registry_store_timeout", &["a change waits until it is durable, and is refused at once if the disk is full"]),
    Flag::ignored("registry_strict", &["the registry is always authoritative"]).switch("false"),
    Flag::ignored("require_agent_domain", &["agents need not belong to a region or zone"]).switch("false"),
    Flag::ignored("role_sorter", &["roles always share resources by dominant resource fairness"]).default("drf").aliases(&["user_sorter"]),

    Flag::ignored("webui_dir", &["the consoles are built into the program"]),
    Flag::refused("whitelist", &["offers cannot be limited to a list of agents, so tasks would start on machines that are not in the list; deactivate the agents on those machines instead"]).default("*"),
    Flag::ignored("zk_session_timeout", FIXED_ZK_SESSIONS),
];
