/** An operation belongs to the broker that runs it. The others can only see the record that it keeps in its configs. */
import { describeBroker } from '../api/cluster.ts';
import { listConfigs } from '../api/configs.ts';
import { useHealth } from '../app/health.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { Sentences } from '../parts/plan-dialog.tsx';

const RECORD = 'samsa.unfinished.operation';
const REFRESH_MS = 5000;

export function OtherOperations() {
  const nodes = useHealth().data?.nodes ?? [];
  const brokers = nodes.filter(({ roles, state }) => roles.includes('broker') && state === 'up').map(({ id }) => id);
  const { data } = useLoaded(`operations of ${brokers}`, (signal) => describeOthers(brokers, signal), REFRESH_MS);
  return <Sentences lines={data} className="note" />;
}

/** Omits the brokers that do not respond, or whose configs the user may not read. */
async function describeOthers(brokers: readonly number[], signal: AbortSignal): Promise<string[]> {
  const { id: nodeId } = await describeBroker(signal);
  const describe = async (id: number): Promise<string[]> => {
    const record = (await listConfigs(`cluster/brokers/${id}`, signal)).find(({ name }) => name === RECORD)?.value;
    if (!record) return [];
    return [
      `Broker ${id} has an unfinished operation: ${JSON.parse(record).title}. Follow or stop it in that broker’s console.`,
    ];
  };
  const others = await Promise.allSettled(brokers.filter((id) => id !== nodeId).map(describe));
  return others.flatMap((each) => (each.status === 'fulfilled' ? each.value : []));
}
