import type { ConfigKey } from './key.ts';

/** All client metrics subscription config keys (KIP-714). */
export const clientMetricsKeys = {
  'interval.ms': { type: 'INT', default: '300000', importance: 'MEDIUM' },
  match: { type: 'LIST', default: '', importance: 'MEDIUM' },
  metrics: { type: 'LIST', default: '', importance: 'MEDIUM' },
} as const satisfies Record<string, ConfigKey>;
