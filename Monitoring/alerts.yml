# Alerts about clusters of Grapevine, for Prometheus: load them with rule_files. Each job is one cluster.
#
# `description` has the likely cause, `action` the next step.
#
# increase() misses what an agent counts before its first scrape, after an outage or at a new address. Rules about counters
# therefore also fire if a counter is above zero and did not have that value 15 minutes ago. last_over_time() bridges failed scrapes.

groups:
  - name: grapevine
    rules:
      # A target that has never responded, as behind a firewall, is only known to be an agent by the name of its job.
      # The job of a PodMonitor is NAMESPACE/NAME.
      - alert: GrapevineAgentDown
        expr: |
          up == 0 and on (job, instance) (last_over_time(grapevine_up[1d]) or up{job=~"(.*/)?grapevine[^/]*"})
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} is not reporting metrics."
          description: "The agent or its machine is down, or Prometheus cannot reach it."
          action: "On that machine, run 'systemctl status grapevine' and 'journalctl -u grapevine -n 50' to find the cause. For a pod, run 'kubectl describe pod', and check that network policies admit Prometheus."

      - alert: GrapevineAgentNotReady
        expr: grapevine_ready == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "The agent {{ $labels.instance }} of {{ $labels.job }} is not ready."
          description: "The agent is running, but it has not joined its cluster, has not received the cluster's tuples yet, or has a wrong clock."
          action: "On that machine, run 'grapevine info' to see what the agent is waiting for. Check that it can reach a seed listed in --join."

      - alert: GrapevineMemberFailed
        expr: max by (job) (grapevine_members{status="failed"}) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ if eq $value 1.0 }}1 member of {{ $labels.job }} has{{ else }}{{ $value }} members of {{ $labels.job }} have{{ end }} failed."
          description: "A failed member has crashed, lost power or lost its network. Many failures within seconds indicate a network partition."
          action: "Run 'grapevine members --status failed' on any member, and restart the failed agents. If their machines are gone for good, run 'grapevine forget --failed'."

      # Prometheus scrapes more agents than one of them considers alive, or two agents report different counts.
      - alert: GrapevineClusterSplit
        expr: |
          count by (job) (grapevine_members{status="alive"}) > min by (job) (grapevine_members{status="alive"})
            or max by (job) (grapevine_members{status="alive"}) != min by (job) (grapevine_members{status="alive"})
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: "Members of {{ $labels.job }} disagree about which members are alive."
          description: "The network is partitioned, or some agents never joined the cluster. Each side continues on its own (split brain)."
          action: "Run 'grapevine members' on two machines and compare the lists. The sides merge automatically when a partition heals. If they do not, run 'grapevine join ADDRESS' with the address of a member on the other side."

      - alert: GrapevineAgentCutOff
        expr: grapevine_cut_off == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The agent {{ $labels.instance }} of {{ $labels.job }} is isolated from all other members."
          description: "The agent is partitioned, or all other members have failed. Its clients cannot exchange messages with the rest of the cluster."
          action: "Check the network of that machine, or the network policies of that pod. If the other members are gone for good, run 'grapevine forget --failed' there."

      - alert: GrapevineRolePaused
        expr: grapevine_paused_roles > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The member {{ $labels.instance }} of {{ $labels.job }} cannot reach a majority of the hosts of a role."
          description: "The member runs no entities or jobs of that role, and 'grapevine owner' fails there. If half of the hosts have crashed, no member runs them."
          action: "Run 'grapevine health' there to see the role. Repair the partition, or restart the crashed hosts. If they are gone for good, run 'grapevine forget --failed'."

      - alert: GrapevineCommandsFailed
        expr: grapevine_unapplied_keys > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The agent {{ $labels.instance }} of {{ $labels.job }} has not applied some tuples."
          description: "A command of --on tuple: has failed, so that machine may be running with stale configuration."
          action: "Read the command's output in the agent's log, fix the cause, and run 'systemctl reload grapevine'."

      - alert: GrapevineMessagesLost
        expr: |
          increase(grapevine_messages_lost_total[15m]) > 0
            or (grapevine_messages_lost_total > 0
              unless grapevine_messages_lost_total == last_over_time(grapevine_messages_lost_total[5m] offset 15m))
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} has lost messages."
          description: "The member was offline, or too slow, for longer than the other members retain messages."
          action: "Search the agent's log for 'gap' to find the sender and the sequence numbers. Publish those messages again if they matter."

      - alert: GrapevineMemberSlow
        expr: max by (job) (grapevine_slow_members) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "A member of {{ $labels.job }} is a slow consumer."
          description: "Its program reads too slowly, its link has too little bandwidth, or it has just stopped responding. Either publishers are slowed down, or the member misses messages."
          action: "Run 'grapevine info' on any member to identify the slow consumer. Speed it up, or set --leave-slow-after on all agents."

      - alert: GrapevineAgentSlow
        expr: grapevine_local_health > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The agent {{ $labels.instance }} of {{ $labels.job }} is responding slowly."
          description: "The agent's own probes are failing, because its machine is overloaded or its network is losing packets."
          action: "Check the CPU load on that machine, then check for packet loss. 'grapevine top' shows the agent's traffic."

      - alert: GrapevineClockWrong
        expr: |
          increase(grapevine_tuples_refused_clock_total[15m]) > 0
            or (grapevine_tuples_refused_clock_total > 0
              unless grapevine_tuples_refused_clock_total == last_over_time(grapevine_tuples_refused_clock_total[5m] offset 15m))
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} is refusing tuples with timestamps in the future."
          description: "Another member's clock is ahead, or this member's clock is behind, by more than --clock-skew."
          action: "Search the agent's log for 'clock' to find the member. Run 'timedatectl' on its machine, and correct the clock."

      - alert: GrapevineDiskFailing
        expr: |
          increase(grapevine_snapshot_failures_total[15m]) > 0
            or (grapevine_snapshot_failures_total > 0
              unless grapevine_snapshot_failures_total == last_over_time(grapevine_snapshot_failures_total[5m] offset 15m))
            or increase(grapevine_tuple_store_failures_total[15m]) > 0
            or (grapevine_tuple_store_failures_total > 0
              unless grapevine_tuple_store_failures_total == last_over_time(grapevine_tuple_store_failures_total[5m] offset 15m))
            or increase(grapevine_lines_dropped_total[15m]) > 0
            or (grapevine_lines_dropped_total > 0
              unless grapevine_lines_dropped_total == last_over_time(grapevine_lines_dropped_total[5m] offset 15m))
        labels:
          severity: critical
        annotations:
          summary: "The agent {{ $labels.instance }} of {{ $labels.job }} cannot write to its disk."
          description: "The disk is full or failing. The agent remains a member, but a restart would lose its unsaved state."
          action: "On that machine, run 'df -h' for the --data directory and for the log, and free some space. The agent retries automatically."

      - alert: GrapevineAcceptsPlain
        expr: |
          (grapevine_accepts_plain == 1 and on (job) max by (job) (grapevine_seals) == 1)
            or grapevine_open_to_network == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} accepts unencrypted traffic from hosts without a key."
          description: "The member runs with --insecure, the rollout of encryption is incomplete, or the agent was started at an earlier step of the rollout."
          action: "Give a member with --insecure a key, as Docs/security.md describes. During a rollout, run 'grapevine keys list --all', and advance each member with 'grapevine keys policy STEP', up to require-sealed."

      - alert: GrapevineNearlyFull
        expr: |
          grapevine_fill_percent >= 75
            or label_replace(grapevine_redis_fill_percent, "table", "redisClients", "", "") >= 75
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} uses {{ $value }} % of the limit '{{ $labels.table }}'."
          description: "All entries are in use, so the member cannot evict any. At 100 % it refuses new entries."
          action: "Search the member's log for 'new entries are refused'. That line names the setting to raise."
