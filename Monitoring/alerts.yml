# Alerts about clusters of Grapevine, for Prometheus: load them with rule_files. Each job is one cluster.
#
# `description` has the likely cause, `action` the next step.

groups:
  - name: grapevine
    rules:
      - alert: GrapevineAgentDown
        expr: up == 0 and on (job, instance) last_over_time(grapevine_up[1d])
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} gives no metrics."
          description: "Its agent or its machine is down, or Prometheus cannot reach it."
          action: "On that machine run 'systemctl status grapevine', and 'journalctl -u grapevine -n 50' for the reason."

      - alert: GrapevineAgentNotReady
        expr: grapevine_ready == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "The agent {{ $labels.instance }} of {{ $labels.job }} is not ready."
          description: "It runs, but it has not joined its cluster, or has no room or time for new work."
          action: "On that machine run 'grapevine info': it says what the agent waits for. Check that it reaches a member named by --join."

      - alert: GrapevineMemberFailed
        expr: max by (job) (grapevine_members{status="failed"}) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "{{ if eq $value 1.0 }}1 member of {{ $labels.job }} has{{ else }}{{ $value }} members of {{ $labels.job }} have{{ end }} failed."
          description: "They crashed, lost power or lost their network. When many fail within seconds, the network is cut."
          action: "Run 'grapevine members --status failed' on a machine of the cluster, and start those agents again. For machines that never come back: 'grapevine forget --failed'."

      # More agents answer Prometheus than one of them takes for alive, or two of them count differently.
      - alert: GrapevineClusterSplit
        expr: |
          count by (job) (grapevine_members{status="alive"}) > min by (job) (grapevine_members{status="alive"})
            or max by (job) (grapevine_members{status="alive"}) != min by (job) (grapevine_members{status="alive"})
        for: 3m
        labels:
          severity: critical
        annotations:
          summary: "Members of {{ $labels.job }} disagree about who is alive."
          description: "The network between them is cut, or agents were started that never joined the others. Each part goes on alone."
          action: "Run 'grapevine members' on two machines and compare. Once they reach each other, they find together; if not, run 'grapevine join ADDRESS' with a member of the other part."

      - alert: GrapevineAgentCutOff
        expr: grapevine_cut_off == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "The agent {{ $labels.instance }} of {{ $labels.job }} reaches no other member."
          description: "Its network is cut, or all other members have failed. Its clients get no messages of others, and their own messages stay there."
          action: "Check the network of that machine. If the others never come back, run 'grapevine forget --failed' there."

      - alert: GrapevineCommandsFailed
        expr: grapevine_unapplied_keys > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The agent {{ $labels.instance }} of {{ $labels.job }} has not applied some tuples."
          description: "A command of --on tuple: has failed, so that machine may run with old settings."
          action: "Read the command's output in the agent's log, remove the cause, and run 'systemctl reload grapevine'."

      - alert: GrapevineMessagesLost
        expr: increase(grapevine_messages_lost_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} has lost messages."
          description: "It was away, or too slow, for longer than the others keep messages."
          action: "Find 'gap' in the agent's log: it names the sender and the numbers. Have the sender send them again if they matter."

      - alert: GrapevineMemberSlow
        expr: max by (job) (grapevine_slow_members) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "A member of {{ $labels.job }} is too slow for the messages of the others."
          description: "Its program reads slowly, or its link is too thin. Senders wait for it, or it misses messages."
          action: "Run 'grapevine info' on any member: it names the slow one. Speed it up, or give all agents --leave-slow-after."

      - alert: GrapevineAgentSlow
        expr: grapevine_local_health > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The agent {{ $labels.instance }} of {{ $labels.job }} answers late."
          description: "Its machine is overloaded, or its network loses datagrams: its own probes fail."
          action: "Look for what uses the processors of that machine, then for lost packets: 'grapevine top' shows the agent's traffic."

      - alert: GrapevineClockWrong
        expr: increase(grapevine_tuples_refused_clock_total[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} refuses tuples from the future."
          description: "The clock of a member is ahead by more than --clock-skew, or that of this one is behind."
          action: "Find 'clock' in the agent's log: it names the member. Run 'timedatectl' there and set the clock right."

      - alert: GrapevineDiskFailing
        expr: |
          increase(grapevine_snapshot_failures_total[15m]) > 0
            or increase(grapevine_tuple_store_failures_total[15m]) > 0
            or increase(grapevine_lines_dropped_total[15m]) > 0
        labels:
          severity: critical
        annotations:
          summary: "The agent {{ $labels.instance }} of {{ $labels.job }} cannot write to its disk."
          description: "The disk is full or broken. The agent stays a member, but forgets what it could not write when it restarts."
          action: "On that machine run 'df -h' for the directory of --data and for the log, and make room. The agent tries again by itself."

      - alert: GrapevineAcceptsPlain
        expr: grapevine_accepts_plain == 1 and on (job) max by (job) (grapevine_seals) == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} accepts hosts without a key."
          description: "The change from plain to sealed is not finished, or the agent has started with an earlier step."
          action: "Run 'grapevine keys list --all', and move each member on with 'grapevine keys policy STEP', up to require-sealed."

      - alert: GrapevineNearlyFull
        expr: |
          grapevine_fill_percent >= 75
            or label_replace(grapevine_redis_fill_percent, "table", "redisClients", "", "") >= 75
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} of {{ $labels.job }} uses {{ $value }} % of the limit '{{ $labels.table }}'."
          description: "All entries are in use, so the member cannot make room. At 100 % it refuses new ones."
          action: "Find 'new entries are refused' in the member's log: the line names the setting to raise."
