# Alerts for Holdfast. Members with the same job, namespace and cluster label count as one cluster.
# The guides are in docs/guide of the package.
groups:
  - name: holdfast
    rules:
      # Asks the other members, so it also finds one that is cut off, or that isn't scraped.
      - alert: HoldfastMemberDown
        expr: max by (cluster, namespace, job, peer) (holdfast_peer_connected) == 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: No member of {{ $labels.job }} can reach member {{ $labels.peer }}.
          description: Start it, or repair its network. If it is lost, replace or remove it (members.md).

      # The leader knows best. The other members stand in if it isn't scraped.
      - alert: HoldfastNoSpareVoter
        expr: |
          (
            max by (cluster, namespace, job) (holdfast_spare_voters and holdfast_leader == 1)
            or max by (cluster, namespace, job) (holdfast_spare_voters)
          ) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: If one more voter of {{ $labels.job }} fails, writes stop.
          description: >-
            Halt any rollout. Run `holdfast status` to see which voter is missing or behind, and bring it
            back. A cluster of one or two needs more members (members.md).

      - alert: HoldfastClusterDown
        expr: |
          group by (cluster, namespace, job) (last_over_time(holdfast_healthy[1d]))
            unless group by (cluster, namespace, job) (holdfast_healthy)
          or on () absent(holdfast_healthy)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No member of {{ or $labels.job "any cluster" }} answers Prometheus.
          description: Start the members. If they run, see the error of their targets in Prometheus.

      - alert: HoldfastNoLeader
        expr: holdfast_has_leader == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} knows no leader, so its writes fail."
          description: >-
            Run `holdfast status` to see which members it can't reach, and start them. If a majority
            is lost, recover the cluster (recovery.md).

      - alert: HoldfastMemberUnhealthy
        expr: holdfast_healthy == 0 and holdfast_has_leader == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} isn't ready, though it has a leader."
          description: Run `holdfast status` for the reason, such as a full or slow disk, and see trouble.md.

      - alert: HoldfastLeaderChangesOften
        expr: max by (cluster, namespace, job) (increase(holdfast_leader_changes_total[15m])) > 6
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The leader of {{ $labels.job }} changes every few minutes.
          description: >-
            Look for the cause in holdfast_sync_seconds (disk), holdfast_event_loop_delay_seconds (CPU)
            and holdfast_peer_ping_seconds (network).

      - alert: HoldfastMembersDiffer
        expr: max by (cluster, namespace, job) (holdfast_differs) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The members of {{ $labels.job }} have different states, so calls of the state machine fail.
          description: >-
            Halt any rollout, and restart no member. Run `holdfast status`, which says which members have
            acknowledged what, and names the command to run, such as `holdfast member adopt 1`. Each state
            is kept in a file, so you can undo that (docs/reference/comparing.md).

      - alert: HoldfastQuotaNear
        expr: max by (cluster, namespace, job) (holdfast_store_bytes / (holdfast_store_quota_bytes > 0)) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The store of {{ $labels.job }} is at {{ $value | humanizePercentage }} of its quota.
          description: Delete keys, or raise the quota of all members, before writes are refused (limits.md).

      - alert: HoldfastIdempotencyKeysNear
        expr: max by (cluster, namespace, job) (holdfast_idempotency_bytes / (holdfast_idempotency_quota_bytes > 0)) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The idempotency keys of {{ $labels.job }} take {{ $value | humanizePercentage }} of their memory.
          description: Lower rememberMs, or give all members more memory, before new keys are refused (limits.md).

      - alert: HoldfastBackupOverdue
        expr: holdfast_backup_age_seconds > 2 * holdfast_backup_interval_seconds
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has had no good backup for {{ $value | humanizeDuration }}."
          description: >-
            Run `holdfast status` for the reason, and check that the directory for backups is mounted
            and has space. Meanwhile take one with `holdfast snapshot save` (backups.md).

      # Comes earlier if backups are rare, or if restarts reset the age. Retries are at most 10m apart.
      - alert: HoldfastBackupFailing
        expr: increase(holdfast_backup_failures_total[15m]) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: The backups of {{ $labels.instance }} keep failing.
          description: Run `holdfast status` for the reason, and correct it. The member tries again by itself.

      - alert: HoldfastCommandsThrow
        expr: max by (cluster, namespace, job) (increase(holdfast_commands_failed_total[15m])) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: A command of the machine of {{ $labels.job }} throws.
          description: Find its stack in the log of a member, and correct it in a new version (changing-code.md).

      - alert: HoldfastTimersFailing
        expr: max by (cluster, namespace, job) (holdfast_timers_failing) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} timers of the machine of {{ $labels.job }} keep failing."
          description: holdfast status names them and their error. Correct their command in a new version (machine.md).

      # A pause doesn't end this alert, because the work of the failed run is still not done.
      # A member that isn't ready may have missed a dismissal or a success.
      - alert: HoldfastScheduleFailed
        expr: >-
          max by (cluster, namespace, job, schedule)
          (holdfast_schedule_failed unless ignoring (schedule) holdfast_healthy == 0) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The last run of {{ $labels.schedule }} has failed in all attempts.
          description: >-
            Run `holdfast jobs history NAME` for the error and its process. Correct it, and repeat the run
            for its own due time with `holdfast jobs retry NAME`. A later run that succeeds ends this
            alert, but doesn't make up for the failed one. `holdfast jobs dismiss NAME` ends it too.

      # One alert stands for all schedules. A member that isn't ready may have an old count.
      - alert: HoldfastOpenFailures
        expr: min by (cluster, namespace, job) (holdfast_schedules_open_failures and holdfast_healthy == 1) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Failed runs of {{ $labels.job }} that were neither repeated nor dismissed: {{ $value }}."
          description: >-
            Run `holdfast jobs` for their schedules and errors. Once the cause is corrected, count them
            with `holdfast jobs retry --all`, and repeat them with `holdfast jobs retry --all --yes`.
            Close those that you don't want to repeat with `holdfast jobs dismiss NAME`.

      # The threshold is three hours. Set it above your longest run, and well below a day.
      # A member that isn't ready may have missed the start or the end of a run.
      - alert: HoldfastScheduleRunsLong
        expr: >-
          min by (cluster, namespace, job, schedule)
          (holdfast_schedule_running_seconds and ignoring (schedule) holdfast_healthy == 1) > 3 * 3600
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.schedule }} has been running for {{ $value | humanizeDuration }}."
          description: >-
            Run `holdfast jobs` for its process. If the task hangs, end the run with
            `holdfast jobs cancel NAME`, repeat it with `holdfast jobs retry NAME`, and give the schedule
            a `timeoutMs`.

      # `min` leaves out a member that is cut off. A paused schedule is never overdue.
      - alert: HoldfastScheduleOverdue
        expr: min by (cluster, namespace, job, schedule) (holdfast_schedule_overdue_seconds) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.schedule }} should have run {{ $value | humanizeDuration }} ago."
          description: >-
            Run `holdfast status` to see whether a run hangs, and in which process. If none does, start
            a process that has the schedule, pause it with `holdfast jobs pause`, or drop it with
            `holdfast jobs remove`.

      # Most members must agree, as each goes by its own clock. One alert stands for all schedules.
      - alert: HoldfastSchedulesStuck
        expr: >-
          count by (cluster, namespace, job)
          (avg by (cluster, namespace, job, schedule) (holdfast_schedule_stuck) > 0.5)
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: A wrong clock has moved schedules into the future, so they don't run.
          description: Correct the clocks of all processes, and run `holdfast jobs repair`.

      # A member that isn't ready may still see a lock that was released long ago.
      - alert: HoldfastLockBlocked
        expr: max by (cluster, namespace, job) (holdfast_lock_longest_wait_seconds and holdfast_healthy == 1) > 60
        for: 4m
        labels: { severity: warning }
        annotations:
          summary: Calls have waited {{ $value | humanizeDuration }} behind one holder of a lock of {{ $labels.job }}.
          description: Run `holdfast status` for the lock and its process. If the task hangs, restart that process.

      - alert: HoldfastLeaseLost
        expr: max by (cluster, namespace, job) (increase(holdfast_leases_lost_total[15m])) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: A process of {{ $labels.job }} has lost a lease, so its task was cut off or may have overlapped.
          description: Run `holdfast status` for the name and the process, and read the log of that process.

      # A caller's own signal, a lock that is taken and a shutdown are no faults.
      - alert: HoldfastCallsFail
        expr: rate(holdfast_calls_failed_total{reason!~"aborted|busy|closed|lease-ended"}[5m]) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Calls of {{ $labels.instance }} keep failing with the reason {{ $labels.reason }}.
          description: Run `holdfast status`, and look the reason up in docs/reference/errors.md.

      - alert: HoldfastCertificate
        expr: holdfast_condition{code="certificate"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: A certificate of {{ $labels.instance }} expires soon, or can't be used.
          description: Run `holdfast status` for the details, and renew or correct the TLS files.

      - alert: HoldfastMemberSlow
        expr: holdfast_condition{code=~"disk-slow|process-slow"} == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps reporting {{ $labels.code }}."
          description: Give it a faster disk or more CPU, or move long work off its event loop.

      # This rule takes what the others leave, and so also the codes that later releases add.
      - alert: HoldfastMemberCondition
        expr: |
          (
            holdfast_condition{code!~"backup-failed|certificate|differs|disk-slow|process-slow|peer-unreachable|quota|timers-failing"} == 1
            or holdfast_condition{code="peer-unreachable"} == 1
              unless on (cluster, namespace, job) max by (cluster, namespace, job, peer) (holdfast_peer_connected) == 0
            or holdfast_condition{code="quota"} == 1
              unless ignoring (code) holdfast_store_bytes / (holdfast_store_quota_bytes > 0) > 0.8
              unless ignoring (code) holdfast_idempotency_bytes / (holdfast_idempotency_quota_bytes > 0) > 0.8
          ) and ignoring (code) holdfast_healthy == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is still ready, but reports {{ $labels.code }}."
          description: Run `holdfast status` for the details, and see docs/guide/monitoring.md for the remedy.
