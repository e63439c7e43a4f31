import type { Api } from '../../schema/requests.ts';
import { ACCEPT_LOSS } from './accept-loss.ts';
import { DESCRIBE_BROKER_STATUS } from './describe-broker-status.ts';
import { DESCRIBE_CLIENTS } from './describe-clients.ts';
import { DESCRIBE_DELAYED_MESSAGES } from './describe-delayed-messages.ts';
import { DESCRIBE_FINDINGS } from './describe-findings.ts';
import { DESCRIBE_LAG } from './describe-lag.ts';
import { DESCRIBE_REBALANCES } from './describe-rebalances.ts';
import { DESCRIBE_TRAFFIC } from './describe-traffic.ts';
import { FIND_NEXT_RECORDS } from './find-next-records.ts';
import { READ_EVIDENCE } from './read-evidence.ts';
import { READ_METRIC_SHARE } from './read-metric-share.ts';
import { READ_TRACE } from './read-trace.ts';

/** Samsa's own APIs, for tools and tests. They are not part of `samsa-kafka/protocol`. */
export const samsaApis: readonly Api[] = [
  DESCRIBE_BROKER_STATUS,
  ACCEPT_LOSS,
  DESCRIBE_DELAYED_MESSAGES,
  DESCRIBE_FINDINGS,
  DESCRIBE_CLIENTS,
  READ_TRACE,
  READ_EVIDENCE,
  DESCRIBE_LAG,
  DESCRIBE_TRAFFIC,
  FIND_NEXT_RECORDS,
  DESCRIBE_REBALANCES,
  READ_METRIC_SHARE,
].map(([request, response]) => ({ request, response }));
