/** Whoever reaches a controller can create users, so its listener never becomes PLAINTEXT beside a secured one by default. */
import { expect, test } from 'vitest';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { planNodes } from '../../../src/cli/nodes/node-settings.ts';

const load = (...set: string[]) => loadBrokerConfig({ set: ['sasl.enabled.mechanisms=SCRAM-SHA-256', ...set] }).config;
const REFUSAL = 'The controller listener CONTROLLER has no security protocol';

test.each(['SASL_PLAINTEXT', 'SASL_SSL', 'SSL'])('beside %s, a controller listener needs a protocol', (name) => {
  const listeners = `listeners=${name}://localhost:9092,CONTROLLER://localhost:9093`;
  const map = `listener.security.protocol.map=${name}:${name},CONTROLLER:${name}`;
  expect(() => load(listeners)).toThrow(`Set ${map}.`);
  expect(load(listeners, map).securityProtocols.get('CONTROLLER')).toBe(name);
  expect(load(listeners, map.replace(/\w+$/, 'PLAINTEXT')).securityProtocols.get('CONTROLLER')).toBe('PLAINTEXT');
});

test('a broker does not assume that its controllers use PLAINTEXT', () => {
  const broker = ['process.roles=broker', 'node.id=2', 'controller.quorum.voters=1@localhost:9093'];
  expect(() => load(...broker, 'listeners=SSL://localhost:9092')).toThrow(REFUSAL);
});

test('a single broker needs no controller protocol, and --brokers does', () => {
  const single = load('listeners=SASL_PLAINTEXT://localhost:9092');
  expect(() => planNodes(single, 3)).toThrow(REFUSAL);
});

test('beside PLAINTEXT, a controller listener is PLAINTEXT by default', () => {
  const { securityProtocols } = load('listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093');
  expect(securityProtocols.get('CONTROLLER')).toBe('PLAINTEXT');
});
