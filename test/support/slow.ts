/**
 * The test files that `npm test` leaves to `npm run test:slow`, so that it takes about three minutes on two cores. The
 * gate runs both. `npm test -- PATH` runs every file under that path, slow or not.
 */
export const SLOW_FILES = [
  'test/simulation/**/*.test.ts',
  'test/admin/backup/backup.test.ts',
  'test/admin/backup/hostile.test.ts',
  'test/admin/copy-schema-histories.test.ts',
  'test/broker/behaviour/full-disk-cluster.test.ts',
  'test/broker/diagnostics/diagnostics.test.ts',
  'test/broker/log/busy-maintenance.test.ts',
  'test/broker/log/corrupt-headers.test.ts',
  'test/broker/log/interrupted-operations.test.ts',
  'test/broker/log/long-aborted-lists.test.ts',
  'test/broker/scheduler/floods.test.ts',
  'test/broker/scheduler/memory.test.ts',
  'test/broker/scheduler/safeguards.test.ts',
  'test/cli/chaos/chaos.test.ts',
  'test/cli/mirror-security.test.ts',
  'test/cli/recovery-runbook.test.ts',
  'test/client/queue/hostile.test.ts',
  'test/embedded/findings.test.ts',
  'test/layering.test.ts',
  'test/services/http/heavy-reads.test.ts',
  'test/services/http/message-memory.test.ts',
  'test/services/schema-registry/hostile.test.ts',
  'test/services/schema-registry/store.test.ts',
];
