import type { ConfigKey } from './key.ts';

/**
 * Listener, connection, thread, metrics and miscellaneous configs. Names, types, defaults and limits match Apache
 * Kafka.
 */
export const serverKeys = {
  'advertised.listeners': {
    type: 'LIST',
    default: null,
    nonEmpty: true,
    description:
      'The addresses that clients and other nodes are told to connect to. Set them if they differ from listeners, as in a container.',
  },
  'alter.config.policy.class.name': { type: 'CLASS', default: null, ignored: true },
  'background.threads': { type: 'INT', default: '10', valid: '[1,...]', update: 'cluster-wide', ignored: true },
  'client.quota.callback.class': { type: 'CLASS', default: null, ignored: true },
  'config.providers': { type: 'LIST', default: '', update: 'cluster-wide', ignored: true },
  'connections.max.idle.ms': { type: 'LONG', default: '600000' },
  'controlled.shutdown.enable': { type: 'BOOLEAN', default: 'true', ignored: true },
  'create.topic.policy.class.name': { type: 'CLASS', default: null, ignored: true },
  'delete.topic.enable': { type: 'BOOLEAN', default: 'true' },
  'fetch.max.bytes': { type: 'INT', default: '57671680', valid: '[1024,...]' },
  'kafka.metrics.polling.interval.secs': { type: 'INT', default: '10', valid: '[1,...]', ignored: true },
  'kafka.metrics.reporters': { type: 'LIST', default: '', ignored: true },
  'listener.security.protocol.map': {
    type: 'STRING',
    default: 'SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT',
    update: 'per-broker',
    description: 'The security protocol of each listener, as NAME:PROTOCOL.',
  },
  listeners: {
    type: 'LIST',
    default: 'PLAINTEXT://:9092',
    nonEmpty: true,
    update: 'per-broker',
    description: 'The addresses that this node listens on, as NAME://host:port. An empty host means all interfaces.',
  },
  'max.connection.creation.rate': {
    type: 'INT',
    default: '2147483647',
    valid: '[0,...]',
    update: 'cluster-wide',
    description: 'The maximum number of new connections per second. Additional connections are queued.',
  },
  'max.connections': {
    type: 'INT',
    default: '2147483647',
    valid: '[0,...]',
    update: 'cluster-wide',
    description: 'The maximum number of connections to the broker. Connections beyond this limit are closed.',
  },
  'max.connections.per.ip': {
    type: 'INT',
    default: '2147483647',
    valid: '[0,...]',
    update: 'cluster-wide',
    description: 'The maximum number of connections from one IP address. Connections beyond this limit are closed.',
  },
  'max.connections.per.ip.overrides': {
    type: 'STRING',
    default: '',
    update: 'cluster-wide',
    description: 'Per-address connection limits, such as host:100,10.0.0.7:200.',
  },
  'max.incremental.fetch.session.cache.slots': {
    type: 'INT',
    default: '1000',
    valid: '[0,...]',
    description:
      'The maximum number of fetch sessions. A consumer without one lists all its partitions in every fetch.',
  },
  'max.request.partition.size.limit': { type: 'INT', default: '2000', valid: '[1,...]' },
  'metric.reporters': {
    type: 'LIST',
    default: 'org.apache.kafka.common.metrics.JmxReporter',
    update: 'cluster-wide',
    ignored: true,
  },
  'metrics.num.samples': { type: 'INT', default: '2', valid: '[1,...]', ignored: true },
  'metrics.recording.level': { type: 'STRING', default: 'INFO', ignored: true },
  'metrics.sample.window.ms': { type: 'LONG', default: '30000', valid: '[1,...]', ignored: true },
  'num.io.threads': { type: 'INT', default: '8', valid: '[1,...]', update: 'cluster-wide', ignored: true },
  'num.network.threads': { type: 'INT', default: '3', valid: '[1,...]', update: 'cluster-wide', ignored: true },
  'queued.max.request.bytes': {
    type: 'LONG',
    default: '-1',
    description: 'The memory for unfinished requests. When it is used up, the broker pauses reading. -1 means 128 MiB.',
  },
  'queued.max.requests': { type: 'INT', default: '500', valid: '[1,...]', ignored: true },
  'quota.window.num': { type: 'INT', default: '11', valid: '[1,...]' },
  'quota.window.size.seconds': { type: 'INT', default: '1', valid: '[1,...]' },
  'request.timeout.ms': { type: 'INT', default: '30000', ignored: true },
  'share.fetch.purgatory.purge.interval.requests': { type: 'INT', default: '1000', ignored: true },
  'socket.connection.setup.timeout.max.ms': { type: 'LONG', default: '30000', ignored: true },
  'socket.connection.setup.timeout.ms': { type: 'LONG', default: '10000' },
  'socket.listen.backlog.size': { type: 'INT', default: '50', valid: '[1,...]', ignored: true },
  'socket.receive.buffer.bytes': { type: 'INT', default: '102400', ignored: true },
  'socket.request.max.bytes': { type: 'INT', default: '104857600', valid: '[1,...]' },
  'socket.send.buffer.bytes': { type: 'INT', default: '102400', ignored: true },
  'telemetry.max.bytes': { type: 'INT', default: '1048576', valid: '[1,...]' },
} as const satisfies Record<string, ConfigKey>;
