// Written by scripts/build/indexes.mjs from the names of the files.
export * from './accept-loss.ts';
export * from './describe-broker-status.ts';
export * from './describe-clients.ts';
export * from './describe-delayed-messages.ts';
export * from './describe-findings.ts';
export * from './describe-lag.ts';
export * from './describe-rebalances.ts';
export * from './describe-traffic.ts';
export * from './find-next-records.ts';
export * from './read-evidence.ts';
export * from './read-metric-share.ts';
export * from './read-trace.ts';
