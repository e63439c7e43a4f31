/** Types for config objects. They allow only the keys that have an effect in Samsa. */
import type { ActedOnKey, ActedOnTopicKey } from './acted-on.ts';

type OtherBrokerKey = 'super.users' | 'allow.everyone.if.no.acl.found' | `${'listener.name' | 'rlmm.config'}.${string}`;

export type BrokerConfigs = { readonly [Key in ActedOnKey | OtherBrokerKey]?: string | number | boolean };
export type TopicConfigs = { readonly [Key in ActedOnTopicKey]?: string | number | boolean };
