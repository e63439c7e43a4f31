/** Adds up the brokers' shares of each topic's traffic (ADR 0391). Rates are per second, and null if unknown. */
import { nanToNull } from '../../../protocol/samsa/schema/define.ts';
import { DESCRIBE_TRAFFIC } from '../../../protocol/samsa/schema/describe-traffic.ts';
import type { Cluster } from '../cluster.ts';
import { fromBrokers } from './reports.ts';
import { sendIfSupported } from './send.ts';

const TIMEOUT_MS = 3000;

/** Returns a function from a topic to its messages in the last minute. */
export async function messageRates(cluster: Cluster): Promise<(topic: string) => number | null> {
  const reports = await reportsOf(cluster, null);
  const byTopic = Map.groupBy(reports?.flatMap(({ topics }) => topics) ?? [], ({ topic }) => topic);
  return (topic) => reports && sum(byTopic.get(topic) ?? [], 'messagesIn');
}

/** The last hour, oldest first. Omits the times for which a broker has no sample, such as those before its start. */
export async function trafficHistory(cluster: Cluster, topic: string) {
  const reports = (await reportsOf(cluster, topic)) ?? [];
  const samples = reports.flatMap(({ history }) => history);
  const byTime = [...Map.groupBy(samples, ({ timeMs }) => timeMs)].filter(([, all]) => all.length === reports.length);
  return byTime.map(([timeMs, shares]) => ({
    timeMs,
    messagesIn: sum(shares, 'messagesIn'),
    bytesIn: sum(shares, 'bytesIn'),
    bytesOut: sum(shares, 'bytesOut'),
  }));
}

/** Resolves with null unless every live broker reports its share. */
async function reportsOf(cluster: Cluster, topic: string | null) {
  const ask = (id: number) => sendIfSupported(cluster, id, DESCRIBE_TRAFFIC, { topic });
  const responses = await fromBrokers(cluster, { timeoutMs: TIMEOUT_MS }, ask);
  const reports = responses.flatMap(({ report }) => report ?? []);
  return reports.length === responses.length ? reports : null;
}

function sum<Name extends string>(shares: readonly Record<Name, number>[], name: Name): number | null {
  return nanToNull(Math.round(1000 * shares.reduce((total, each) => total + each[name], 0)) / 1000);
}
