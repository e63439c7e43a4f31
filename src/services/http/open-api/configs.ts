import { confirmation, withPlan } from './plans.ts';
import { listOf, objectOf, requestBody } from './schemas.ts';

const text = { type: ['string', 'null'] } as const;

export const brokerParams = objectOf({
  id: { type: 'string', pattern: '^(default|[0-9]{1,9})$', description: 'A broker ID, or `default` for all brokers' },
});

export const configList = objectOf({
  configs: listOf({
    name: { type: 'string' },
    value: { ...text, description: 'The effective value, null if unset or sensitive' },
    source: { type: 'string', enum: ['topic', 'broker', 'all brokers', 'file', 'default'] },
    isSet: {
      type: 'boolean',
      description: 'Whether the config is set directly on this resource, and can therefore be removed',
    },
    inherited: { ...text, description: 'The value that applies if the config is not set on this resource' },
    isReadOnly: { type: 'boolean' },
    isSecret: { type: 'boolean' },
    hasEffect: { type: 'boolean', description: 'False if Samsa stores the value but ignores it' },
    unit: { enum: ['ms', 'bytes', null] },
    allowed: { ...text, description: 'A description of the valid values' },
    choices: {
      type: 'array',
      items: { type: 'string' },
      description: 'The list of valid values, for configs that accept only a fixed set',
    },
    explanation: text,
  }),
});

export const configChanges = requestBody(['configs'], [{ configs: { 'retention.ms': '7 days' }, preview: true }], {
  configs: {
    type: 'object',
    description:
      'New values by Kafka config name; null removes a config. Times and sizes may have a unit: `7 days`, `1 GB`',
    additionalProperties: { type: ['string', 'number', 'boolean', 'null'], maxLength: 32_767 },
    propertyNames: { maxLength: 1000 },
    minProperties: 1,
    maxProperties: 500,
  },
  ...confirmation,
});

export const changedConfigs = withPlan({
  configs: listOf({
    name: { type: 'string' },
    from: text,
    to: { ...text, description: 'The new value. Null if the config is unset or sensitive' },
  }),
  changed: { type: 'boolean', description: 'Whether the changes were applied. False for a preview' },
});
