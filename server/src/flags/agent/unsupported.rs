//! Unsupported flags of the Mesos agent, and why each is unsupported.

use crate::flags::Flag;
use crate::flags::reasons::{
    FIXED_ZK_SESSIONS, LOG_IS_UNBUFFERED, NO_DRIVER, NO_HOOKS, NO_MODULES, NO_PROFILER,
    NO_V0_AUTHENTICATION, STDERR_ONLY,
};

const NO_IMAGES: &[&str] = &["the Docker Engine pulls and stores images"];
const NO_PORT_MAPPING: &[&str] =
    &["it configures the isolator `network/port_mapping`, which is not available"];
const NO_NETWORK_PORTS: &[&str] =
    &["it configures the isolator `network/ports`, which is not available"];
const NO_CNI: &[&str] = &["the networks of containers and commands are those of the Docker Engine"];
const NO_PERF: &[&str] =
    &["it configures the isolator `cgroups/perf_event`, which is not available"];
const NO_NET_CLS: &[&str] =
    &["it configures the isolator `cgroups/net_cls`, which is not available"];
const NO_XFS: &[&str] = &["it configures the isolator `disk/xfs`, which is not available"];
const NO_DISK_QUOTA: &[&str] =
    &["the `disk` of a task is not enforced, so it can write until the disk is full"];
const NO_OVERSUBSCRIPTION: &[&str] =
    &["there is no oversubscription; only free resources are offered"];
const NO_CAPABILITIES: &[&str] = &[
    "the capabilities of commands cannot be restricted yet, so they would have more rights than this flag allows; run them as a",
    "user without privileges, or in Docker with `cap-drop`",
];
const NO_SECCOMP: &[&str] = &[
    "commands run without a seccomp profile, so they would have more rights than this flag allows; run them in Docker with `security-opt`",
];
const NO_NAMESPACE: &[&str] = &[
    "commands share this namespace with the host, which this flag forbids; run them in Docker, or remove this flag",
];

pub(in crate::flags) const UNSUPPORTED: &[Flag] = &[
    Flag::ignored("agent_features", &["the agent always reports all its capabilities"]),
    Flag::ignored("agent_subsystems", &["the agent stays in the cgroups in which it was started"]).aliases(&["slave_subsystems"]),
    Flag::refused("allowed_devices", &["commands can use every device that their user can; run them in Docker with `device`, and remove this flag"]),
    Flag::ignored("appc_simple_discovery_uri_prefix", NO_IMAGES),
    Flag::ignored("appc_store_dir", NO_IMAGES),
    Flag::refused("authenticatee", NO_MODULES).default("crammd5"),
    Flag::ignored("authentication_backoff_factor", NO_V0_AUTHENTICATION),
    Flag::ignored("authentication_timeout_max", NO_V0_AUTHENTICATION),
    Flag::ignored("authentication_timeout_min", NO_V0_AUTHENTICATION).aliases(&["authentication_timeout"]),
    Flag::refused("authorizer", NO_MODULES).default("local"),
    Flag::refused("bounding_capabilities", NO_CAPABILITIES),
    Flag::ignored("cgroups_cpu_enable_pids_and_tids_count", &["the statistics do not include the number of processes and threads"]).switch("false"),
    Flag::ignored("cgroups_destroy_timeout", &["the agent waits until no process is left in the cgroup of a command, however long that takes"]),
    Flag::ignored("cgroups_hierarchy", &["the agent finds out where cgroups are mounted"]).default("/sys/fs/cgroup"),
    Flag::ignored("cgroups_limit_swap", &["swap is not limited, only the memory of a command"]).switch("false"),
    Flag::ignored("cgroups_net_cls_primary_handle", NO_NET_CLS),
    Flag::ignored("cgroups_net_cls_secondary_handles", NO_NET_CLS),
    Flag::ignored("cgroups_root", &["the agent creates its cgroups below `ekiden`"]),
    Flag::ignored("check_agent_port_range_only", NO_NETWORK_PORTS).switch("false"),
    Flag::ignored("container_disk_watch_interval", NO_DISK_QUOTA),
    Flag::ignored("container_logger", &["output is written to the sandbox; see `--container_logger_max_stdout_size`"])
        .default("org_apache_mesos_LogrotateContainerLogger"),
    Flag::ignored("container_ports_isolated_range", NO_NETWORK_PORTS),
    Flag::ignored("container_ports_watch_interval", NO_NETWORK_PORTS),
    Flag::ignored("csi_plugin_config_dir", &["volumes are directories of the host or volumes of the Docker Engine"]),
    Flag::refused("default_container_info", &["a task gets only the container settings that it specifies, so it would run without these; move them into the apps"]),
    Flag::ignored("default_container_shm_size", &["commands use /dev/shm of the host; Docker tasks can set the parameter `shm-size`"]),
    Flag::refused("default_role", &["a default role is not supported, so other roles could use this agent's resources; name the role in `--resources`, as in `cpus(role):4`"])
        .default("*"),
    Flag::refused("disallow_sharing_agent_ipc_namespace", NO_NAMESPACE).switch("false"),
    Flag::refused("disallow_sharing_agent_pid_namespace", NO_NAMESPACE).switch("false"),
    Flag::ignored("disk_profile_adaptor", NO_MODULES),
    Flag::ignored("docker", &["the agent talks to the socket of the Docker Engine and does not use the program `docker`; see `--docker_socket`"]).default("docker"),
    Flag::ignored("docker_ignore_runtime", NO_IMAGES).switch("false"),
    Flag::ignored("docker_kill_orphans", &["the agent always stops its own containers that belong to no task, and never touches others"]).switch("true"),
    Flag::ignored("docker_mesos_image", &["if the agent runs in a container, commands run in that same container"]),
    Flag::ignored("docker_registry", NO_IMAGES),
    Flag::ignored("docker_store_dir", NO_IMAGES),
    Flag::ignored("docker_volume_checkpoint_dir", &["the Docker Engine mounts the volumes of its drivers"]),
    Flag::ignored("docker_volume_chown", &["the Docker Engine mounts the volumes of its drivers"]).switch("false"),
    Flag::ignored("domain_socket_location", NO_DRIVER),
    Flag::refused("effective_capabilities", NO_CAPABILITIES).aliases(&["allowed_capabilities"]),
    Flag::ignored("egress_burst", NO_PORT_MAPPING),
    Flag::ignored("egress_ceil_limit", NO_PORT_MAPPING),
    Flag::ignored("egress_flow_classifier_parent", NO_PORT_MAPPING),
    Flag::ignored("egress_rate_limit_per_container", NO_PORT_MAPPING),
    Flag::ignored("egress_rate_per_cpu", NO_PORT_MAPPING),
    Flag::ignored("egress_unique_flow_per_container", NO_PORT_MAPPING).switch("false"),
    Flag::ignored("enforce_container_disk_quota", NO_DISK_QUOTA).switch("false"),
    Flag::refused("enforce_container_ports", &["commands can listen on ports that were not given to them; run them in Docker with a bridge network, and remove this flag"]).switch("false"),
    Flag::ignored("ephemeral_ports_per_container", NO_PORT_MAPPING),
    Flag::ignored("eth0_name", NO_PORT_MAPPING),
    Flag::ignored("executor_reregistration_retry_interval", &["executors try again by themselves, or are asked again until they answer"]),
    Flag::ignored("external_log_file", STDERR_ONLY),
    Flag::refused("firewall_rules", &["individual endpoints cannot be blocked yet; block them in a reverse proxy and remove this flag"]),
    Flag::ignored("gc_non_executor_container_sandboxes", &["every container uses the sandbox of its task"]).switch("false"),
    Flag::ignored("hadoop_home", &["files are fetched from the web and from this machine, not from HDFS"]),
    Flag::refused("hooks", NO_HOOKS),
    Flag::ignored("host_path_volume_force_creation", &["the host directory of a volume must already exist"]),
    Flag::refused("http_authenticators", NO_MODULES).default("basic"),
    Flag::ignored("http_command_executor", &["the agent runs commands with its own executor"]).switch("false"),
    Flag::ignored("http_executor_domain_sockets", &["the agent runs commands with its own executor"]).switch("false"),
    Flag::ignored("http_heartbeat_interval", &["streams of output always have a heartbeat every 30 s"]),
    Flag::ignored("image_providers", NO_IMAGES),
    Flag::ignored("image_provisioner_backend", NO_IMAGES),
    Flag::ignored("ingress_burst", NO_PORT_MAPPING),
    Flag::ignored("ingress_ceil_limit", NO_PORT_MAPPING),
    Flag::ignored("ingress_isolate_existing_containers", NO_PORT_MAPPING).switch("true"),
    Flag::ignored("ingress_rate_limit_per_container", NO_PORT_MAPPING),
    Flag::ignored("ingress_rate_per_cpu", NO_PORT_MAPPING),
    Flag::ignored("initialize_driver_logging", NO_DRIVER).switch("true"),
    Flag::ignored("ip6", &["the Docker Engine assigns the addresses of containers"]),
    Flag::ignored("ip6_discovery_command", &["the Docker Engine assigns the addresses of containers"]),
    Flag::refused("jwt_secret_key", &["the agent makes its own key for the tokens of its executors; remove this flag"]).secret().aliases(&["executor_secret_key"]),
    Flag::ignored("launcher", &["the agent runs commands with its own executor"]).default("linux"),
    Flag::ignored("launcher_dir", &["the executor is part of the program"]),
    Flag::ignored("lo_name", NO_PORT_MAPPING),
    Flag::ignored("logbufsecs", LOG_IS_UNBUFFERED).default("0"),
    Flag::ignored("logger", &["the agent logs to standard error, which the service manager can forward"]).switch("false"),
    Flag::ignored("master_detector", NO_MODULES),
    Flag::ignored("maximum_egress_rate_limit", NO_PORT_MAPPING),
    Flag::ignored("maximum_ingress_rate_limit", NO_PORT_MAPPING),
    Flag::ignored("memory_profiling", NO_PROFILER).switch("false"),
    Flag::ignored("minimum_egress_rate_limit", NO_PORT_MAPPING),
    Flag::ignored("minimum_ingress_rate_limit", NO_PORT_MAPPING),
    Flag::ignored("modules", NO_MODULES),
    Flag::ignored("modules_dir", NO_MODULES),
    Flag::ignored("network_cni_config_dir", NO_CNI),
    Flag::ignored("network_cni_metrics", NO_CNI).switch("true"),
    Flag::ignored("network_cni_plugins_dir", NO_CNI),
    Flag::ignored("network_cni_root_dir_persist", NO_CNI).switch("false"),
    Flag::ignored("network_enable_rate_statistics", NO_PORT_MAPPING).switch("false"),
    Flag::ignored("network_enable_snmp_statistics", NO_PORT_MAPPING).switch("false"),
    Flag::ignored("network_enable_socket_statistics_details", NO_PORT_MAPPING).switch("false"),
    Flag::ignored("network_enable_socket_statistics_summary", NO_PORT_MAPPING).switch("false"),
    Flag::ignored("network_link_speed", NO_PORT_MAPPING),
    Flag::ignored("network_rate_statistics_interval", NO_PORT_MAPPING),
    Flag::ignored("network_rate_statistics_window", NO_PORT_MAPPING),
    Flag::ignored("oversubscribed_resources_interval", NO_OVERSUBSCRIPTION),
    Flag::ignored("perf_duration", NO_PERF),
    Flag::ignored("perf_events", NO_PERF),
    Flag::ignored("perf_interval", NO_PERF),
    Flag::ignored("qos_controller", NO_OVERSUBSCRIPTION),
    Flag::ignored("qos_correction_interval_min", NO_OVERSUBSCRIPTION),
    Flag::refused("recover", &["the agent would keep its old tasks instead of ending them; end them first, then empty the work directory, except for `volumes`"])
        .default("reconnect"),
    Flag::ignored("registration_backoff_factor", &["the agent retries at once, and then after pauses of 0.1 to 2 s"]),
    Flag::ignored("resource_estimator", NO_OVERSUBSCRIPTION),
    Flag::ignored("resource_provider_config_dir", &["the agent offers only the resources of this machine; see `--resources`"]),
    Flag::ignored("revocable_cpu_low_priority", NO_OVERSUBSCRIPTION).switch("true"),
    Flag::ignored("runtime_dir", &["all files are kept in `--work_dir`"]),
    Flag::refused("seccomp_profile_name", NO_SECCOMP),
    Flag::refused("secret_resolver", &["a module for secrets cannot be loaded; store them with `ekiden secret`, and remove this flag"]),
    Flag::ignored("strict", &["the agent never starts with damaged records"]).switch("true"),
    Flag::ignored("systemd_enable_support", &["set `KillMode=process` in the agent's unit, so that commands keep running without the agent"]).switch("true"),
    Flag::ignored("systemd_runtime_directory", &["the agent does not use systemd"]),
    Flag::ignored("volume_gid_range", &["volumes keep their owner"]),
    Flag::ignored("xfs_kill_containers", NO_XFS).switch("false"),
    Flag::ignored("xfs_project_range", NO_XFS),
    Flag::ignored("xfs_quota_headroom", NO_XFS),
    Flag::ignored("zk_session_timeout", FIXED_ZK_SESSIONS),
];
