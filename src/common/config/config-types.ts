/** Types for config objects. They allow only the keys that have an effect in Samsa. */
import type { ImplementedKey, ImplementedTopicKey } from './catalogue/implemented.ts';

type OtherBrokerKey = 'super.users' | 'allow.everyone.if.no.acl.found' | `${'listener.name' | 'rlmm.config'}.${string}`;

export type BrokerConfigs = { readonly [Key in ImplementedKey | OtherBrokerKey]?: string | number | bigint | boolean };
export type TopicConfigs = { readonly [Key in ImplementedTopicKey]?: string | number | bigint | boolean };
