import type { Advice } from '../../../../../protocol/samsa/advice.ts';
import type { Cluster } from '../../../../client/cluster.ts';
import { hostAndPort } from '../../../../common/net/address.ts';
import { withRunnableCommands } from '../../../../common/text/advice.ts';

/** Points the commands of findings at a broker of this cluster. */
export async function runnableFindings<F extends Partial<Advice>>(
  cluster: Cluster,
  findings: readonly F[],
): Promise<F[]> {
  const [broker] = findings.length === 0 ? [] : (await cluster.metadata([])).brokers;
  const invocation = { env: process.env, address: broker && hostAndPort(broker.host, broker.port) };
  return findings.map((each) => withRunnableCommands(each, invocation));
}
