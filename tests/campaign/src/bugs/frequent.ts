/**
 * The planted bugs that hunts have found within about a dozen seeds. How often seeds find a bug
 * outlasts changes to the simulator, while the seeds that find it don't. So if CI hunts one of
 * these bugs, it demands that some seed finds it.
 */

const NAMES = `
  ack-before-fsync ack-overlap-in-flight acknowledged-when-appended
  acknowledgements-not-remembered all-leases-listed answer-of-another-session any-size-is-a-lock
  append-cuts-without-conflict backup-without-read candidate-asks-before-fsync
  client-stays-at-follower codec-32-bits codec-term-difference command-renumbered commit-old-term
  commit-quorum-even commit-quorum-short compacted-events-dropped compacted-prev-refused
  conflict-not-cut conversion-loses-changes damaged-directory-keeps-its-id deadline-ignored
  deleted-key-unnoticed deletions-not-in-snapshot
  earlier-answers-dropped ended-lease-writes entries-after-snapshot-lost expiry-not-awaited
  failed-wait-keeps-key floor-above-missing-answer forward-applied-twice founding-without-all
  group-commit-wakes-all half-a-revision half-command-read hard-state-after-entries
  heartbeat-acknowledges-tail hint-off-by-one hint-outlives-heartbeat hint-skips-pre-vote
  history-not-in-snapshot identity-before-sync idle-cluster-keeps-leases index-from-backup
  keep-alive-without-effect last-batch-not-rewritten leader-counts-unsynced
  lease-keys-not-restored lease-uses-whole-ttl leaving-waiter-cuts-queue match-from-next
  match-starts-at-commit members-lost-in-snapshot missing-key-meets-conditions
  nested-maps-share-items next-deadline-forgotten no-up-to-date-check
  older-copy-accepted once-looks-only-before other-entry-acknowledged outcome-without-asking
  own-vote-before-fsync pack-name-not-synced pack-not-synced pack-of-older-removed
  pack-removed-early packet-memory-reused past-count-is-current peer-port-for-users
  pre-vote-raises-term pre-vote-spends-vote prefix-deletes-locks promises-leave-with-write
  quorum-check-strict quota-refuses-locks read-before-applied renewal-skips-leases
  restart-frees-others restart-waits-for-ttl restore-ends-leases restore-skipped revision-per-key
  revision-used-again revision-without-change revisions-from-backup root-methods-for-users
  schedule-follows-clock-back segment-name-not-synced segment-not-synced semaphore-one-too-many
  sent-command-not-done sent-snapshot-removed session-reused-after-restart
  sessions-not-in-snapshot snapshot-flow-never-ends snapshot-has-later-changes snapshot-index-high
  snapshot-index-low stale-append-accepted status-for-anyone sync-before-write term-not-persisted
  timeout-called-failure token-never-expires token-outlives-disable transaction-reads-before
  transfer-always-forced transfer-takes-commands ttl-lease-used-too-long uncommitted-bytes-leak
  version-not-reset vote-answered-before-fsync vote-forgotten-at-restart vote-freed-on-step-down
  vote-in-32-bits vote-kept-over-terms vote-quorum-even vote-quorum-short waiter-ends-with-lease
  waiter-follows-own-process waiter-stays-in-queue waiter-takes-turn-early
  waiter-watches-wrong-key watch-cuts-revision watch-hears-first-change
  watch-passes-lost-revisions watch-promises-too-much watch-starts-late watch-starts-too-early
  window-bytes-leak
`;

export const FREQUENT_BUGS: ReadonlySet<string> = new Set(NAMES.trim().split(/\s+/));
