import { describe, expect, it } from 'vitest';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { ConfigView } from '../../../src/broker/effective-config/config-view.ts';
import { configKey, emptyImage, makeImage } from '../../../src/broker/metadata/image/image.ts';
import { brokerKeys } from '../../../src/common/config/catalogue/broker.ts';
import type { ConfigKey } from '../../../src/common/config/catalogue/key.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';

const { config } = loadBrokerConfig({ set: ['node.id=1'] });
const keys: [string, ConfigKey][] = Object.entries(brokerKeys);
const altered = keys.filter(([, { update }]) => update !== undefined).map(([name]) => name);
const VALUES = [
  '',
  '-9223372036854775808',
  '-2',
  '-1',
  '0',
  '1',
  '1.5',
  '9223372036854775807',
  'true',
  'compact',
  'gzip',
  'LogAppendTime',
  '*',
  'a,b',
  '10.0.0.1:5',
];

/** Returns the config view of a broker for which these configs are stored in the cluster metadata. */
function brokerWith(configs: ReadonlyMap<string, string>, logger = silentLogger): ConfigView {
  const view = new ConfigView(config, { levels: () => new Map() }, logger);
  const { configs: _, ...fields } = emptyImage('cluster');
  const configsByResource = new Map([[configKey(ConfigResourceType.BROKER, '1'), configs]]);
  view.follow(() => makeImage({ ...fields, configsByResource }));
  return view;
}

function isTaken(name: string, value: string): boolean {
  const { controllerConfig } = brokerWith(new Map());
  try {
    controllerConfig.validateConfigs(ConfigResourceType.BROKER, '1', new Map([[name, value]]));
    return true;
  } catch (failure) {
    expect(failure, `${name}=${value}`).toBeInstanceOf(KafkaError);
    return false;
  }
}

describe('a broker', () => {
  it('keeps running after any config change that AlterConfigs accepts', { tags: 'long' }, () => {
    let count = 0;
    for (const name of altered) {
      for (const value of VALUES) {
        if (!isTaken(name, value)) continue;
        count++;
        const ignored: unknown[] = [];
        const logger = { ...silentLogger, error: (about: unknown) => void ignored.push(about) };
        const view = brokerWith(new Map([[name, value]]), logger);
        const use = () => [
          view.logConfig('orders'),
          view.cleanerConfig(),
          view.describe(ConfigResourceType.BROKER, '1'),
        ];
        expect(use, `${name}=${value}`).not.toThrow();
        expect(ignored, `${name}=${value}`).toEqual([]);
      }
    }
    expect(count).toBeGreaterThan(altered.length);
  });

  it('ignores stored dynamic configs that it cannot use, and applies the rest', () => {
    const ignored: unknown[] = [];
    const logger = { ...silentLogger, error: (_about: unknown, message: string) => void ignored.push(message) };
    const configs = new Map([
      ['log.retention.ms', '-1'],
      ['log.flush.interval.ms', '-1'],
      ['log.segment.bytes', '2000000'],
    ]);
    expect(brokerWith(configs, logger).logConfig('orders')).toMatchObject({ retentionMs: -1, segmentBytes: 2_000_000 });
    expect(ignored).toEqual([
      'the value of log.flush.interval.ms in the metadata is invalid for this broker and was ignored',
    ]);
  });
});
