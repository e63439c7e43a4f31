import {
  array,
  bool,
  type Decoded,
  type Encodable,
  float64,
  int32,
  int64,
  type StructOut,
  string,
  struct,
} from '../../schema/table.ts';
import type { BrokerReports, BrokerStatus, Finding, MirrorReport } from '../broker-reports.ts';
import { NULLABLE, nanToNull, nullToNaN, oneOf, samsaApi, truncated } from './define.ts';
import { suggestedCommand } from './suggested-commands.ts';

const finding = {
  status: oneOf<Finding['status']>('0+'),
  text: string('0+'),
  advice: string('0+', NULLABLE),
  commands: array('0+', suggestedCommand, NULLABLE),
  topics: array('0+', 'string', NULLABLE),
  cause: string('0+', NULLABLE),
  isConsequence: bool('0+'),
};

const tierFailure = {
  partitions: int32('0+'),
  topics: array('0+', 'string'),
  sinceMs: float64('0+'),
  reason: string('0+'),
  waitingBytes: int64('0+'),
};

const tier = {
  remoteBytes: array('0+', { topic: string('0+'), bytes: int64('0+') }),
  failure: struct('0+', tierFailure, NULLABLE),
};

const mirrorSync = {
  problems: array('0+', 'string'),
  notes: array('0+', 'string'),
  waitingFor: string('0+', NULLABLE),
};

const promotionSummary = {
  copied: struct('0+', { groups: int32('0+'), acls: int32('0+'), subjects: int32('0+'), delayedMessages: int64('0+') }),
  notCopied: array('0+', 'string'),
};

const mirror = {
  name: string('0+'),
  source: string('0+'),
  problem: string('0+', NULLABLE),
  partitions: int32('0+'),
  lag: float64('0+'),
  topics: array('0+', { topic: string('0+'), lag: float64('0+'), problem: string('0+', NULLABLE) }),
  sync: struct('0+', mirrorSync, NULLABLE),
  summary: struct('0+', promotionSummary, NULLABLE),
};

const history = {
  intervalMs: int32('0+'),
  seconds: array('0+', 'int64'),
  messagesIn: array('0+', 'float64'),
  bytesIn: array('0+', 'float64'),
  bytesOut: array('0+', 'float64'),
  produceMs: array('0+', 'float64'),
  fetchMs: array('0+', 'float64'),
  residentBytes: array('0+', 'int64'),
  cpu: array('0+', 'float64'),
};

const throttledClient = {
  user: string('0+'),
  clientId: string('0+'),
  ip: string('0+'),
  quota: string('0+'),
  limit: float64('0+'),
  rate: float64('0+'),
  throttleMs: int64('0+'),
};

/** Reads status reports of the receiving broker. `BrokerReports` documents the fields. */
export const DESCRIBE_BROKER_STATUS = samsaApi({
  name: 'DescribeBrokerStatus',
  versions: '0',
  request: {
    /** The names of the response fields to fill. Unknown names are ignored. */
    reports: array('0+', 'string'),
  },
  response: {
    version: string('0+', NULLABLE),
    autoBalance: struct('0+', finding, NULLABLE),
    certificates: array('0+', finding, NULLABLE),
    configs: array('0+', finding, NULLABLE),
    limits: array('0+', finding, NULLABLE),
    dataSafety: array('0+', finding, NULLABLE),
    incidents: array('0+', finding, NULLABLE),
    partitions: array('0+', finding, NULLABLE),
    stalls: array('0+', finding, NULLABLE),
    transactions: array('0+', finding, NULLABLE),
    losses: array('0+', { topic: string('0+'), partition: int32('0+'), effect: string('0+') }, NULLABLE),
    missingHeads: array('0+', { topic: string('0+'), partition: int32('0+'), firstOffset: int64('0+') }, NULLABLE),
    tier: struct('0+', tier, NULLABLE),
    mirrors: array('0+', mirror, NULLABLE),
    history: struct('0+', history, NULLABLE),
    throttled: array('0+', throttledClient, NULLABLE),
    deadLetters: array('0+', finding, { ...NULLABLE, tagged: '0+', tag: 0 }),
    operations: array('0+', finding, { ...NULLABLE, tagged: '0+', tag: 1 }),
  },
});

type Response = (typeof DESCRIBE_BROKER_STATUS)[1];

export function statusToWire({ tier, mirrors, history, ...others }: Partial<BrokerReports>): Encodable<Response> {
  return {
    ...others,
    tier: tier && { ...tier, remoteBytes: tier.remoteBytes.map(([topic, bytes]) => ({ topic, bytes })) },
    mirrors: mirrors?.map(mirrorToWire),
    history: history && {
      ...history,
      produceMs: history.produceMs.map(nullToNaN),
      fetchMs: history.fetchMs.map(nullToNaN),
    },
  };
}

export function statusFromWire(response: Decoded<Response>): BrokerStatus {
  const { version, autoBalance, losses, missingHeads, tier, mirrors, history, throttled } = response;
  return {
    version,
    autoBalance: autoBalance && findingFromWire(autoBalance),
    certificates: response.certificates?.map(findingFromWire) ?? null,
    configs: response.configs?.map(findingFromWire) ?? null,
    limits: response.limits?.map(findingFromWire) ?? null,
    dataSafety: response.dataSafety?.map(findingFromWire) ?? null,
    incidents: response.incidents?.map(findingFromWire) ?? null,
    partitions: response.partitions?.map(findingFromWire) ?? null,
    stalls: response.stalls?.map(findingFromWire) ?? null,
    transactions: response.transactions?.map(findingFromWire) ?? null,
    deadLetters: response.deadLetters?.map(findingFromWire) ?? null,
    losses,
    missingHeads,
    tier: tier && { ...tier, remoteBytes: tier.remoteBytes.map(({ topic, bytes }) => [topic, bytes]) },
    mirrors: mirrors?.map(mirrorFromWire) ?? null,
    history: history && {
      ...history,
      produceMs: history.produceMs.map(nanToNull),
      fetchMs: history.fetchMs.map(nanToNull),
    },
    throttled,
    operations: response.operations?.map(findingFromWire) ?? null,
  };
}

function findingFromWire(found: StructOut<typeof finding>): Finding {
  const { status, text, advice, commands, topics, cause, isConsequence } = found;
  return {
    status,
    text,
    ...(advice !== null && { advice }),
    ...(commands !== null && { commands }),
    ...(topics !== null && { topics }),
    ...(cause !== null && { cause }),
    ...(isConsequence && { isConsequence }),
  };
}

function mirrorToWire(report: MirrorReport) {
  return {
    ...report,
    lag: nullToNaN(report.lag),
    topics: report.topics.map(({ topic, lag, problem }) => ({
      topic,
      lag: nullToNaN(lag),
      problem: problem && truncated(problem),
    })),
  };
}

function mirrorFromWire({ summary, ...report }: StructOut<typeof mirror>): MirrorReport {
  return {
    ...report,
    lag: nanToNull(report.lag),
    topics: report.topics.map((topic) => ({ ...topic, lag: nanToNull(topic.lag) })),
    ...(summary !== null && { summary }),
  };
}
