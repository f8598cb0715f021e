# Alert rules for one Ekiden cluster. Copy this file before you edit it: upgrades replace it.
groups:
  - name: ekiden-master
    rules:
      - alert: EkidenNoLeader
        expr: absent(mesos_master_elected == 1)
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: No master leads. More than half of the masters must run and reach each other.
      - alert: EkidenMasterMissing
        expr: sum(mesos_registrar_log_recovered) < max(mesos_registrar_log_ensemble_size)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A master is down or cut off. Check which one before another fails.
      - alert: EkidenMasterOutOfService
        expr: mesos_registrar_log_recovered == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Master {{ $labels.instance }} runs but cannot do its work. Its /health says why.
      - alert: EkidenBackupsFailing
        expr: mesos_master_backups_failing > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Master {{ $labels.instance }} cannot take its automatic backup. Its log says why.
      - alert: EkidenLeaderFlapping
        expr: changes(mesos_master_elected[15m]) > 3
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Master {{ $labels.instance }} keeps losing the lead. Check its disk and network.
      - alert: EkidenAgentsLost
        expr: sum(increase(mesos_master_agent_unreachable_completed_total[15m])) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Agents have become unreachable. The cluster console lists them.
      - alert: EkidenClusterNearlyFull
        expr: max by (resource) (mesos_master_resources_used_ratio) > 0.9
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Over 90% of the resource {{ $labels.resource }} is in use. Add agents.
      - alert: EkidenTasksFailing
        expr: sum(increase(mesos_master_tasks_ended_total{state=~"failed|error"}[10m])) > 10
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Tasks keep failing. The cluster console shows why.
      - alert: EkidenSlowWrites
        expr: mesos_registrar_state_store_recent_ms{statistic="p50"} > 250 and on (instance) mesos_master_elected == 1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Storing a change takes over 250 ms. Check the disks of the masters.
      - alert: EkidenFrameworkDisconnected
        expr: mesos_master_framework_subscribed == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Framework {{ $labels.framework }} is disconnected and cannot replace tasks.
  - name: ekiden-marathon
    rules:
      - alert: EkidenMarathonDown
        expr: absent(marathon_uptime_gauge_seconds)
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: No Marathon answers. Check the logs of the masters.
      - alert: EkidenDeploymentStuck
        expr: max(marathon_deployments_active_gauge) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: Deployments have been in progress for an hour. Check what they are waiting for.
      - alert: EkidenMarathonErrors
        expr: max(marathon_http_responses_5xx_rate_meter_m5_rate) > 0.1
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Marathon keeps answering with server errors. Check the log of its leader.
  - name: ekiden-agent
    rules:
      - alert: EkidenAgentNotRegistered
        expr: mesos_agent_registered == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Agent {{ $labels.instance }} is not registered. Its log says why.
      - alert: EkidenAgentRestarting
        expr: resets(mesos_agent_uptime_secs[30m]) > 2
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Agent {{ $labels.instance }} keeps restarting. Check its log.
      - alert: EkidenLaunchesFailing
        expr: increase(mesos_agent_container_launch_errors_total[10m]) > 5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Agent {{ $labels.instance }} fails to start containers. Check Docker and the images.
  - name: ekiden-consumers
    rules:
      - alert: EkidenBalancerFailing
        expr: max(marathon_balancers_failing_gauge) > 0 or ekiden_lb_healthy == 0 or ekiden_lb_masters_reachable == 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: A load balancer does not follow the apps. `ekiden consumers list` and its log say why.
      - alert: EkidenNameServerFailing
        expr: max(mesos_master_name_servers_failing) > 0 or ekiden_dns_healthy == 0 or ekiden_dns_masters_reachable == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A name server gets no updates, or a resolver fails. `ekiden consumers list` and its log say why.
      - alert: EkidenWebhookFailing
        expr: max(marathon_webhooks_failing_gauge) > 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A webhook misses events. `ekiden consumers list` says why.
  # Every Marathon reports the values of the leader, hence `max`.
  - name: ekiden-watching
    rules:
      - alert: EkidenCriticalConcern
        expr: max by (kind) (ekiden_concerns{severity="critical"}) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: Something is down ({{ $labels.kind }}). `ekiden status` has the cause and the fix.
      - alert: EkidenLastingConcern
        expr: max by (kind) (ekiden_concerns{severity="warning"}) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Something needs attention ({{ $labels.kind }}). `ekiden status` has the cause and the fix.
      - alert: EkidenNotWatching
        expr: min(ekiden_concerns_age_seconds) > 60 or (absent(ekiden_concerns_age_seconds) and on () marathon_uptime_gauge_seconds)
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Marathon's leader has stopped looking at concerns, so no alert is sent. Its log says why.
      - alert: EkidenReceiverFailing
        expr: max(ekiden_receivers_failing) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A receiver does not get its alerts. `ekiden alert receiver list` says why.
      - alert: EkidenSnapshotFailing
        expr: max by (owner, volume, host) (ekiden_volume_snapshot_failing) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The snapshots of {{ $labels.owner }} fail. `ekiden status` says why.
      - alert: EkidenSnapshotOverdue
        expr: max by (owner, volume, host) (ekiden_volume_snapshot_overdue) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The snapshot of {{ $labels.owner }} is overdue.
      - alert: EkidenVolumeWithoutSnapshot
        expr: max by (owner, volume, host) (ekiden_volume_snapshots) == 0
        for: 1d
        labels:
          severity: warning
        annotations:
          summary: The data of {{ $labels.owner }} is on one machine only. Run `ekiden volume protect`.
      - alert: EkidenVolumeNearlyFull
        expr: max by (owner, volume, host) (ekiden_volume_used_ratio) >= 0.9
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: A volume of {{ $labels.owner }} is nearly full.
      - alert: EkidenJobFailing
        expr: max by (id) (ekiden_job_failing) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: The latest run of {{ $labels.id }} has failed. `ekiden job logs` has its output.
      - alert: EkidenDiskNearlyFull
        expr: ekiden_disk_used_ratio >= 0.9
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} is nearly full.
      - alert: EkidenDiskFilling
        expr: ekiden_disk_used_ratio > 0.6 and predict_linear(ekiden_disk_used_ratio[1h], 6 * 3600) > 1
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: The disk of {{ $labels.instance }} will be full within six hours.
  - name: ekiden-targets
    rules:
      # With accounts, an agent that is cut off from the masters cannot check the scraper's token, so it has no metrics.
      - alert: EkidenTargetDown
        expr: up{job=~"ekiden.*"} == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Prometheus gets no metrics from {{ $labels.instance }}. It is down or cut off from the masters.
