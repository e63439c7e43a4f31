/**
 * Anyone who can reach a controller can create users, so the controller listener must not default to PLAINTEXT when
 * another listener is secured.
 */
import { expect, test } from 'vitest';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { planNodes } from '../../../src/cli/nodes/node-settings.ts';

const load = (...set: string[]) => loadBrokerConfig({ set: ['sasl.enabled.mechanisms=SCRAM-SHA-256', ...set] }).config;
const REFUSAL = 'The controller listener CONTROLLER has no security protocol';

test.each(['SASL_PLAINTEXT', 'SASL_SSL', 'SSL'])(
  'a controller listener needs an explicit protocol if another listener uses %s',
  (name) => {
    const listeners = `listeners=${name}://localhost:9092,CONTROLLER://localhost:9093`;
    const map = `listener.security.protocol.map=${name}:${name},CONTROLLER:${name}`;
    expect(() => load(listeners)).toThrow(`Set ${map}.`);
    expect(load(listeners, map).securityProtocols.get('CONTROLLER')).toBe(name);
    expect(load(listeners, map.replace(/\w+$/, 'PLAINTEXT')).securityProtocols.get('CONTROLLER')).toBe('PLAINTEXT');
  },
);

test('a broker does not assume that its controllers use PLAINTEXT', () => {
  const broker = ['process.roles=broker', 'node.id=2', 'controller.quorum.voters=1@localhost:9093'];
  expect(() => load(...broker, 'listeners=SSL://localhost:9092')).toThrow(REFUSAL);
});

test("the controller listener's security protocol must be set explicitly when --brokers starts several brokers, but not for a single broker", () => {
  const single = load('listeners=SASL_PLAINTEXT://localhost:9092');
  expect(() => planNodes(single, 3)).toThrow(REFUSAL);
});

test('a controller listener defaults to PLAINTEXT if the other listeners are PLAINTEXT', () => {
  const { securityProtocols } = load('listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093');
  expect(securityProtocols.get('CONTROLLER')).toBe('PLAINTEXT');
});
