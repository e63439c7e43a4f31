// Preload this lazily imported module, because virtual time does not wait for imports.
import '../../src/broker/dispatch/sasl-listener.ts';

const MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
const USERS = `${MODULE} username="node" password="node's" user_node="node's" user_alice="alice's";`;

/** Settings under which nodes authenticate to each other, and only the user `node` may send inter-node requests. */
export const SECURE = {
  'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
  'sasl.enabled.mechanisms': 'PLAIN',
  'sasl.mechanism.inter.broker.protocol': 'PLAIN',
  'sasl.mechanism.controller.protocol': 'PLAIN',
  'listener.name.plaintext.plain.sasl.jaas.config': USERS,
  'listener.name.controller.plain.sasl.jaas.config': USERS,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:node',
};
