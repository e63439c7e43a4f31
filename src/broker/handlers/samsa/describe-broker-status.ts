/** DescribeBrokerStatus: returns this broker's status reports. */

import { DESCRIBE_BROKER_STATUS, statusToWire } from '../../../../protocol/samsa/schema/describe-broker-status.ts';
import { handler } from '../handler.ts';
import { SAMSA_HANDLER } from './samsa-handler.ts';

export const describeBrokerStatus = handler({
  ...SAMSA_HANDLER,
  api: DESCRIBE_BROKER_STATUS,
  access: { cluster: 'DESCRIBE_CONFIGS' },

  async handle({ reports }, context, broker) {
    if (!(await context.whenResponseIsNext())) return null;
    return statusToWire(broker.reports.read(reports));
  },
});
