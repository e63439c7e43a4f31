import { FINDING_CODES } from '../../../protocol/samsa/diagnostics.ts';
import { gauge, type MetricFamily } from '../../common/metrics/metric-family.ts';
import type { ObservedParts } from './observed-parts.ts';

/** The labels are fixed, so clients cannot create time series. */
export function findingMetrics({ diagnostics }: ObservedParts): MetricFamily[] {
  const warnings = diagnostics.latestFindings().filter(({ status }) => status === 'warning');
  return [
    gauge(
      'samsa_application_warnings',
      'Likely mistakes in applications that this broker has found, by code',
      FINDING_CODES.map((code) => ({ labels: { code }, value: warnings.filter((each) => each.code === code).length })),
    ),
  ];
}
