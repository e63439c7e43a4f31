/** Sample schemas for the Schemas page. */
import { largeTopic, post } from './data.mjs';

export const subject = `${largeTopic}-value`;

const record = (name, ...fields) => JSON.stringify({ type: 'record', name, namespace: 'shop', fields });
const id = { name: 'id', type: 'string' };
const status = { name: 'status', type: 'string' };
const quantity = (type) => ({ name: 'quantity', type });
const coupon = { name: 'coupon', type: ['null', 'string'], default: null };

/** Registers three versions of `subject`, plus one more subject for each of the other schema formats. */
export async function registerSchemas({ url }) {
  const schemas = [
    [subject, { schema: record('Order', id, quantity('int')) }],
    [subject, { schema: record('Order', id, { ...status, default: 'placed' }, quantity('int')) }],
    [subject, { schema: record('Order', id, { ...status, default: 'placed' }, quantity('long'), coupon) }],
    [
      'payments.refunds-value',
      { schemaType: 'PROTOBUF', schema: 'syntax = "proto3"; message Refund { string id = 1; }' },
    ],
    ['address', { schemaType: 'JSON', schema: '{"type":"object","properties":{"city":{"type":"string"}}}' }],
  ];
  for (const [name, schema] of schemas) await post(`${url}/subjects/${name}/versions`, schema);
}
