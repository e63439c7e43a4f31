import { describe, expect, test } from 'vitest';
import { clientFamilies } from '../../../src/broker/metrics/client-push-metrics.ts';
import { TimeBudget } from '../../../src/common/async/time-budget.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';

const slices = new TimeBudget(new SystemClock()).slices();

const sample = (
  name: string,
  value: number,
  attributes: Record<string, string> = {},
  kind: 'counter' | 'gauge' = 'counter',
) => ({
  clientInstanceId: 'c1',
  name,
  kind,
  value,
  attributes: new Map(Object.entries(attributes)),
});

describe('pushed client metrics', () => {
  test('keep their Kafka name, and are labelled with the client instance ID and attributes', async () => {
    const pushed = sample('org.apache.kafka.producer.connection.creation.total', 3, {
      'client.rack': 'a',
      node_id: '1',
    });
    expect(await clientFamilies([pushed], slices)).toEqual([
      {
        name: 'kafka_client_producer_connection_creation_total',
        help: 'org.apache.kafka.producer.connection.creation.total, as pushed by clients',
        type: 'counter',
        samples: [{ value: 3, labels: { client_rack: 'a', node_id: '1', client_instance_id: 'c1' } }],
      },
    ]);
  });

  test('produce valid Prometheus output, whatever names the client gives them', async () => {
    const pushed = [
      sample('a.b', 1, { x: '1' }),
      sample('a_b', 2, { x: '1' }, 'gauge'),
      sample('a b', 3, { __name__: 'z', '9': 'y', '': 'w', client_instance_id: 'other' }),
    ];
    const families = await clientFamilies(pushed, slices);
    expect(families).toMatchObject([{ name: 'kafka_client_a_b', type: 'counter' }]);
    expect([...families[0]!.samples]).toEqual([
      { value: 1, labels: { x: '1', client_instance_id: 'c1' } },
      { value: 3, labels: { a_name__: 'z', a_9: 'y', a_: 'w', client_instance_id: 'c1' } },
    ]);
  });
});
