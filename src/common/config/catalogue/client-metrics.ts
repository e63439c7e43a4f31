import type { ConfigKey } from './key.ts';

/** All client metrics subscription config keys (KIP-714). */
export const clientMetricsKeys = {
  'interval.ms': { type: 'INT', default: '300000' },
  match: { type: 'LIST', default: '' },
  metrics: { type: 'LIST', default: '' },
} as const satisfies Record<string, ConfigKey>;
