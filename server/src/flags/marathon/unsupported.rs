//! Unsupported flags of Marathon, and why each is unsupported.

use crate::flags::Flag;
use crate::flags::reasons::FIXED_ZK_SESSIONS;

const NO_TUNING: &[&str] = &["it tunes internals of the original that do not exist here"];
const NO_LIMIT: &[&str] = &["there is no such limit"];
const NO_REPORTERS: &[&str] = &["metrics are not pushed anywhere; read them from `/metrics`"];
const FIXED_METRICS: &[&str] =
    &["metrics are always collected, and timers keep their latest 1,024 samples"];
const PEM_ONLY: &[&str] = &[
    "the keystore must be a PEM file without a password; convert JKS with `keytool -importkeystore -srckeystore FILE",
    "-destkeystore keystore.p12 -deststoretype PKCS12`, then convert the result with `openssl pkcs12 -in keystore.p12 -nodes -out keystore.pem`",
];
const NO_PROXY: &[&str] = &["forwarded requests do not time out unless the leader changes"];
const NO_ZK_NODES: &[&str] = &["the state is stored in this process's own log, not in ZooKeeper"];
const NO_LOST_TASKS: &[&str] =
    &["the unreachable strategy of an app defines when its lost instances are expunged"];
const SCALES_AT_ONCE: &[&str] =
    &["missing instances are started and surplus ones killed as soon as they are noticed"];
const LAUNCHES_AT_ONCE: &[&str] = &["instances are launched as fast as offers arrive"];
const SENDS_ITS_OWN_LOG: &[&str] =
    &["logs are written to standard error or to the files in `--log_dir`"];
const NO_PLUGINS: &[&str] = &[
    "plugins cannot be loaded, and one that controls access would be missing; remove this flag only if the network keeps",
    "everybody else out",
];

pub(in crate::flags) const UNSUPPORTED: &[Flag] = &[
    Flag::ignored("accepted_resource_roles_default_behavior", &["apps without `acceptedResourceRoles` use unreserved resources and those of their role"])
        .default("any"),
    Flag::ignored("app_info_module_execution_context_size", NO_TUNING),
    Flag::ignored("artifact_store", &["there is no `/v2/artifacts`; let apps fetch their files from a web server"]),
    Flag::ignored("assets_path", &["the console is built into the program"]),
    Flag::ignored("backup_location", &["no backup is written before an upgrade; run `ekiden backup FILE` instead"]),
    Flag::ignored("checkpoint", &["tasks always keep running when the agent's process ends"]).switch("true"),
    Flag::ignored("default_accepted_resource_roles", &["apps without `acceptedResourceRoles` use unreserved resources and those of their role"]).default("*"),
    Flag::ignored("default_info_service_execution_context_size", NO_TUNING),
    Flag::ignored("deployment_manager_request_timeout", NO_TUNING),

    Flag::ignored("enable_features", &["all available features are always enabled"]),
    Flag::ignored("enable_metrics", FIXED_METRICS).switch("false"),
    Flag::ignored("executor", &["the agent runs commands with its own executor"]).default("//cmd"),
    Flag::ignored("feature_akka_http_service_backend", NO_TUNING).switch("false"),
    Flag::ignored("gc_actor_scan_batch_size", NO_TUNING),
    Flag::ignored("gpu_scheduling_behavior", &["only apps with the label `GPU_SCHEDULING_BEHAVIOR=restricted` stay off agents with free GPUs"]).default("restricted"),
    Flag::ignored("graceful_shutdown_timeout", &["when Marathon stops, open requests get 10 s to finish"]),
    Flag::ignored("group_manager_execution_context_size", NO_TUNING),
    Flag::ignored("group_manager_request_timeout", NO_TUNING),
    Flag::ignored("group_versions_cache_size", NO_TUNING),
    Flag::ignored("ha", &["Marathon always takes part in the leader election, even if it is the only candidate"]).switch("true"),
    Flag::ignored("http_compression", &["answers are compressed for clients that accept it"]).switch("true"),
    Flag::ignored("http_event_callback_slow_consumer_timeout", &["each callback URL has its own queue, so a slow one is not suspended"]),
    Flag::refused("http_max_concurrent_requests", &["only connections and large bodies are limited; limit requests in a reverse proxy, and remove this flag"]),

    Flag::ignored("instance_tracker_num_parallel_loads", NO_TUNING),
    Flag::ignored("instance_tracker_num_parallel_updates", NO_TUNING),
    Flag::ignored("instance_tracker_update_queue_size", NO_TUNING),
    Flag::ignored("internal_store_backend", NO_ZK_NODES).default("zk"),
    Flag::ignored("internal_version_caching", NO_TUNING).switch("true"),
    Flag::ignored("killBatchDuration", NO_TUNING).aliases(&["killbatchduration"]),
    Flag::ignored("killsPerBatch", NO_TUNING).aliases(&["killsperbatch"]),
    Flag::ignored("launch_queue_request_timeout", NO_TUNING),
    Flag::ignored("launch_token_refresh_interval", LAUNCHES_AT_ONCE),
    Flag::ignored("launch_tokens", LAUNCHES_AT_ONCE),
    Flag::ignored("leader_election_backend", NO_ZK_NODES).default("curator"),
    Flag::ignored("leader_proxy_connection_timeout", NO_PROXY),
    Flag::ignored("leader_proxy_max_open_connections", NO_PROXY),
    Flag::ignored("leader_proxy_read_timeout", NO_PROXY),
    Flag::ignored("logger", &["Marathon logs to standard error, which the service manager can forward"]).switch("false"),
    Flag::ignored("logstash", SENDS_ITS_OWN_LOG),
    Flag::ignored("marathon_store_timeout", NO_ZK_NODES),
    Flag::ignored("max_actor_startup_time", NO_TUNING),
    Flag::ignored("max_apps", NO_LIMIT),
    Flag::ignored("max_parallel_offers", NO_TUNING),
    Flag::ignored("max_parallel_status_updates", NO_TUNING),
    Flag::ignored("max_queued_offers", NO_TUNING),
    Flag::ignored("max_queued_root_group_updates", NO_TUNING),
    Flag::ignored("max_queued_status_updates", NO_TUNING),
    Flag::ignored("max_tasks_per_offer_cycle", NO_TUNING),
    Flag::ignored("mesos_bridge_name", &["containers use the networks of the Docker Engine"]).default("mesos-bridge"),
    Flag::ignored("mesos_heartbeat_failure_threshold", &["a broken connection to the master is noticed at once"]),
    Flag::ignored("mesos_heartbeat_interval", &["a broken connection to the master is noticed at once"]),
    Flag::ignored("mesos_leader_ui_url", &["the console finds the Mesos master automatically"]),
    Flag::ignored("mesos_offer_constraints", &["Marathon receives all offers and filters them itself"]).switch("false"),
    Flag::ignored("metrics", FIXED_METRICS).switch("false"),
    Flag::ignored("metrics_averaging_window", FIXED_METRICS),
    Flag::ignored("metrics_datadog", NO_REPORTERS).switch("false"),
    Flag::ignored("metrics_datadog_api_key", NO_REPORTERS).secret(),
    Flag::ignored("metrics_datadog_host", NO_REPORTERS),
    Flag::ignored("metrics_datadog_port", NO_REPORTERS),
    Flag::ignored("metrics_datadog_protocol", NO_REPORTERS),
    Flag::ignored("metrics_datadog_transmission_interval_ms", NO_REPORTERS),
    Flag::ignored("metrics_histogram_reservoir_highest_trackable_value", FIXED_METRICS),
    Flag::ignored("metrics_histogram_reservoir_reset_periodically", FIXED_METRICS).switch("true"),
    Flag::ignored("metrics_histogram_reservoir_resetting_chunks", FIXED_METRICS),
    Flag::ignored("metrics_histogram_reservoir_resetting_interval_ms", FIXED_METRICS),
    Flag::ignored("metrics_histogram_reservoir_significant_digits", FIXED_METRICS),
    Flag::ignored("metrics_name_prefix", &["the names of metrics always start with `marathon`"]).default("marathon"),
    Flag::ignored("metrics_prometheus", &["`/metrics/prometheus` is always served"]).switch("true"),
    Flag::ignored("metrics_statsd", NO_REPORTERS).switch("false"),
    Flag::ignored("metrics_statsd_host", NO_REPORTERS),
    Flag::ignored("metrics_statsd_port", NO_REPORTERS),
    Flag::ignored("metrics_statsd_transmission_interval_ms", NO_REPORTERS),
    Flag::ignored("min_mesos_offer_constraints_update_interval", &["Marathon receives all offers and filters them itself"]),
    Flag::ignored("new_group_enforce_role", &["a new group enforces its role only if it is given `enforceRole`"]).default("off"),
    Flag::ignored("offer_matching_timeout", &["matching is limited by a number of comparisons, not by time"]),
    Flag::ignored("on_elected_prepare_timeout", &["a newly elected Marathon can take as long as it needs"]),
    Flag::refused("plugin_conf", NO_PLUGINS),
    Flag::refused("plugin_dir", NO_PLUGINS),
    Flag::ignored("reporter_datadog", NO_REPORTERS).secret(),
    Flag::ignored("reporter_graphite", NO_REPORTERS),
    Flag::ignored("revive_offers_for_new_apps", &["offers are always revived when there is something to launch"]).switch("true"),
    Flag::ignored("revive_offers_repetitions", &["offers are always revived when there is something to launch"]),
    Flag::ignored("save_tasks_to_launch_timeout", NO_TUNING),
    Flag::ignored("scale_apps_initial_delay", SCALES_AT_ONCE),
    Flag::ignored("scale_apps_interval", SCALES_AT_ONCE),
    Flag::ignored("scheduler_actions_execution_context_size", NO_TUNING),
    Flag::ignored("sentry", SENDS_ITS_OWN_LOG).secret(),
    Flag::ignored("sentry_tags", SENDS_ITS_OWN_LOG),
    Flag::refused("ssl_keystore_password", PEM_ONLY).secret().variables(&["MESOSPHERE_KEYSTORE_PASS"]),
    Flag::ignored("storage_compaction_interval", NO_ZK_NODES),
    Flag::ignored("storage_compaction_scan_batch_size", NO_ZK_NODES),
    Flag::ignored("storage_execution_context_size", NO_TUNING),
    Flag::ignored("store_cache", NO_ZK_NODES).switch("true"),
    Flag::ignored("suppress_offers", &["offers are always suppressed while there is nothing to launch"]).switch("true"),
    Flag::ignored("task_launch_notification_timeout", NO_TUNING),
    Flag::ignored("task_lost_expunge_gc", NO_LOST_TASKS),
    Flag::ignored("task_lost_expunge_initial_delay", NO_LOST_TASKS),
    Flag::ignored("task_lost_expunge_interval", NO_LOST_TASKS),
    Flag::ignored("task_operation_notification_timeout", NO_TUNING),
    Flag::ignored("task_tracker_request_timeout", NO_TUNING),
    Flag::ignored("task_update_request_timeout", NO_TUNING),
    Flag::ignored("tracing", NO_TUNING).switch("false").aliases(&["enable_tracing"]),
    Flag::ignored("zk_compression", NO_ZK_NODES).switch("true"),
    Flag::ignored("zk_compression_threshold", NO_ZK_NODES),
    Flag::ignored("zk_connection_timeout", FIXED_ZK_SESSIONS),
    Flag::ignored("zk_max_concurrency", NO_ZK_NODES),
    Flag::ignored("zk_max_node_size", NO_ZK_NODES),
    Flag::ignored("zk_operation_base_retry_sleep_ms", FIXED_ZK_SESSIONS),
    Flag::ignored("zk_operation_max_retries", FIXED_ZK_SESSIONS),
    Flag::ignored("zk_session_timeout", FIXED_ZK_SESSIONS),
    Flag::ignored("zk_timeout", FIXED_ZK_SESSIONS),
];
