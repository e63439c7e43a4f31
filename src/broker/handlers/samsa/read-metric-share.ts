/** ReadMetricShare: this broker's share of the metrics that another broker serves for the whole cluster (ADR 0025). */

import { READ_METRIC_SHARE } from '../../../../protocol/samsa/schema/read-metric-share.ts';
import { handler } from '../handler.ts';
import { SAMSA_HANDLER } from './samsa-handler.ts';

export const readMetricShare = handler({
  ...SAMSA_HANDLER,
  api: READ_METRIC_SHARE,
  access: { cluster: 'CLUSTER_ACTION' },

  async handle(_request, context, broker) {
    if (!(await context.whenResponseIsNext())) return null;
    return { families: await broker.metricShare() };
  },
});
