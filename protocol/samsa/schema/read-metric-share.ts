import { array, float64, string } from '../../schema/table.ts';
import { samsaApi } from './define.ts';

/** Asks another broker for the samples of the cluster's metrics that only it knows, as a leader or a coordinator. */
export const READ_METRIC_SHARE = samsaApi({
  name: 'ReadMetricShare',
  versions: '0',
  request: {},
  response: {
    families: array('0+', {
      name: string('0+'),
      labelNames: array('0+', 'string'),
      samples: array('0+', { labelValues: array('0+', 'string'), value: float64('0+') }),
    }),
  },
});
