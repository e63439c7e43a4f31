import { NativeSelect, Tabs } from '@mantine/core';
import { type Cluster, describeBroker } from '../api/cluster.ts';
import { useHealth } from '../app/health.tsx';
import { adjust, go, usePlace } from '../app/navigation.ts';
import { PageTitle } from '../app/page-title.tsx';
import { useLoaded } from '../app/use-loaded.ts';
import { Configs } from '../configs/configs.tsx';
import { counted } from '../format/numbers.ts';
import { Failure } from '../parts/failure.tsx';
import { Activity } from './activity.tsx';
import { Findings } from './findings.tsx';
import { Mirrors } from './mirrors.tsx';
import { Listeners, LogDirs, Nodes } from './nodes.tsx';
import { Operations } from './operations.tsx';

export default function ClusterPage() {
  const { data: cluster, failure, reload } = useHealth();
  const { data: broker } = useLoaded('broker', describeBroker);
  const { path, query } = usePlace();
  const configured = query.get('broker') ?? 'default';
  const live =
    cluster?.nodes.filter(({ address, state }) => address !== null && state !== 'down').map(({ id }) => String(id)) ??
    [];
  return (
    <>
      <div className="page-head">
        <PageTitle title="Cluster" />
        <span className="facts">{cluster !== undefined && failure === undefined && factsOf(cluster)}</span>
        <a href="docs">HTTP API</a>
        <a href="metrics">Metrics</a>
      </div>
      <Tabs
        value={path[1] === 'configs' || path[1] === 'operations' ? path[1] : 'overview'}
        onChange={(next) => go(next === null || next === 'overview' ? ['cluster'] : ['cluster', next])}
        keepMounted={false}
      >
        <Tabs.List>
          <Tabs.Tab value="overview">Overview</Tabs.Tab>
          <Tabs.Tab value="operations">Operations</Tabs.Tab>
          <Tabs.Tab value="configs">Configs</Tabs.Tab>
        </Tabs.List>
        <Tabs.Panel value="overview">
          {/* Hide stale data while the broker is unreachable. */}
          {failure !== undefined && <Failure failure={failure} retry={reload} />}
          {cluster !== undefined && failure === undefined && (
            <>
              <Findings cluster={cluster} onChanged={reload} />
              <Nodes cluster={cluster} />
              <Mirrors />
              <Activity cluster={cluster} />
              <LogDirs nodes={cluster.nodes} />
              {broker !== undefined && <Listeners broker={broker} />}
            </>
          )}
        </Tabs.Panel>
        <Tabs.Panel value="operations">
          <Operations />
        </Tabs.Panel>
        <Tabs.Panel value="configs">
          <Configs
            owner={`cluster/brokers/${encodeURIComponent(configured)}`}
            name={configured === 'default' ? 'all brokers' : `broker ${configured}`}
          >
            <NativeSelect
              aria-label="Broker"
              value={configured}
              onChange={(event) => adjust({ broker: event.currentTarget.value })}
              data={Array.from(new Set(['default', ...live, configured]), (value) => ({
                value,
                label: value === 'default' ? 'All brokers' : `Broker ${value}`,
              }))}
            />
          </Configs>
        </Tabs.Panel>
      </Tabs>
    </>
  );
}

function factsOf({ nodes, clusterId }: Cluster): string {
  const up = nodes.filter(({ state }) => state === 'up').length;
  return `${up === nodes.length ? '' : `${up} of `}${counted(nodes.length, 'node')} up, cluster ID ${clusterId}`;
}
