import type { ConfigKey } from './key.ts';

/**
 * KRaft configs: roles, quorum, metadata log and broker lifecycle. Names, types, defaults and limits match Apache
 * Kafka.
 */
export const quorumKeys = {
  'auto.leader.rebalance.enable': { type: 'BOOLEAN', default: 'true' },
  'broker.heartbeat.interval.ms': { type: 'INT', default: '2000' },
  'broker.id': { type: 'INT', default: '-1' },
  'broker.rack': { type: 'STRING', default: null },
  'broker.session.timeout.ms': {
    type: 'INT',
    default: '9000',
    description:
      'How long the controller waits for a heartbeat before it fences a broker and elects other leaders for its partitions.',
  },
  'controller.listener.names': {
    type: 'LIST',
    nonEmpty: true,
    description: 'The listeners that carry controller traffic. This node uses the first one to reach the controllers.',
  },
  'controller.performance.always.log.threshold.ms': {
    type: 'LONG',
    default: '2000',
    valid: '[0,...]',
    internal: true,
    ignored: true,
  },
  'controller.performance.sample.period.ms': {
    type: 'LONG',
    default: '60000',
    valid: '[100,...]',
    internal: true,
    ignored: true,
  },
  'controller.quorum.append.linger.ms': { type: 'INT', default: '25', valid: '[0,...]', ignored: true },
  'controller.quorum.auto.join.enable': {
    type: 'BOOLEAN',
    default: 'false',
    description: 'Whether a new controller adds itself to the voters of a dynamic quorum.',
  },
  'controller.quorum.bootstrap.servers': {
    type: 'LIST',
    default: '',
    valid: 'non-empty list',
    description: 'The addresses at which this node looks for the controllers of a dynamic quorum, as host:port.',
  },
  'controller.quorum.election.backoff.max.ms': { type: 'INT', default: '1000', valid: '[0,...]' },
  'controller.quorum.election.timeout.ms': { type: 'INT', default: '1000', valid: '[0,...]' },
  'controller.quorum.fetch.max.bytes': { type: 'INT', default: '1048576', valid: '[1,...]' },
  'controller.quorum.fetch.snapshot.max.bytes': { type: 'INT', default: '1048576', valid: '[1,...]' },
  'controller.quorum.fetch.timeout.ms': { type: 'INT', default: '2000', valid: '[0,...]' },
  'controller.quorum.request.timeout.ms': { type: 'INT', default: '2000', valid: '[0,...]' },
  'controller.quorum.retry.backoff.ms': { type: 'INT', default: '20', valid: '[0,...]' },
  'controller.quorum.voters': {
    type: 'LIST',
    default: '',
    valid: 'non-empty list',
    description: 'The controllers of a static quorum, as id@host:port.',
  },
  'controller.quota.window.num': { type: 'INT', default: '11', valid: '[1,...]' },
  'controller.quota.window.size.seconds': { type: 'INT', default: '1', valid: '[1,...]' },
  'controller.socket.timeout.ms': { type: 'INT', default: '30000', ignored: true },
  'early.start.listeners': { type: 'LIST', default: null },
  'initial.broker.registration.timeout.ms': { type: 'INT', default: '60000' },
  'internal.metadata.delete.delay.millis': { type: 'LONG', default: '60000', internal: true, ignored: true },
  'internal.metadata.log.segment.bytes': { type: 'INT', default: null, internal: true, ignored: true },
  'internal.metadata.max.batch.size.in.bytes': { type: 'INT', default: '8388608', internal: true, ignored: true },
  'leader.imbalance.check.interval.seconds': { type: 'LONG', default: '300', valid: '[1,...]' },
  'metadata.log.dir': {
    type: 'STRING',
    default: null,
    description: 'The directory for the metadata log. If unset, it is the first data directory.',
  },
  'metadata.log.max.record.bytes.between.snapshots': { type: 'LONG', default: '20971520', valid: '[1,...]' },
  'metadata.log.max.snapshot.interval.ms': { type: 'LONG', default: '3600000', valid: '[0,...]' },
  'metadata.log.segment.bytes': { type: 'INT', default: '1073741824', valid: '[8388608,...]' },
  'metadata.log.segment.ms': { type: 'LONG', default: '604800000' },
  'metadata.max.idle.interval.ms': {
    type: 'INT',
    default: '500',
    valid: '[0,...]',
    description: 'How often the active controller writes a no-op record to the metadata log. 0 means never.',
  },
  'metadata.max.retention.bytes': { type: 'LONG', default: '104857600' },
  'metadata.max.retention.ms': { type: 'LONG', default: '604800000' },
  'node.id': {
    type: 'INT',
    valid: '[0,...]',
    description: 'The ID of this node, which must be unique among all brokers and controllers of the cluster.',
  },
  'process.roles': {
    type: 'LIST',
    valid: '[broker, controller]',
    nonEmpty: true,
    description: 'Whether this node is a broker, a controller, or both.',
  },
  'server.max.startup.time.ms': {
    type: 'LONG',
    default: '9223372036854775807',
    valid: '[0,...]',
    internal: true,
    ignored: true,
  },
  'unstable.api.versions.enable': { type: 'BOOLEAN', default: 'false', internal: true, ignored: true },
  'unstable.feature.versions.enable': { type: 'BOOLEAN', default: 'false', internal: true, ignored: true },
} as const satisfies Record<string, ConfigKey>;
