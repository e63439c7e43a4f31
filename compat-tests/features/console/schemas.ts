/** Sample schemas for the Schemas page. */

import type { Broker } from '../../harness/broker.ts';
import { post } from '../../harness/http.ts';
import { largeTopic } from './data.ts';

export const subject = `${largeTopic}-value`;

const record = (name: string, ...fields: object[]) =>
  JSON.stringify({ type: 'record', name, namespace: 'shop', fields });
const id = { name: 'id', type: 'string' };
const status = { name: 'status', type: 'string' };
const quantity = (type: string) => ({ name: 'quantity', type });
const coupon = { name: 'coupon', type: ['null', 'string'], default: null };

/** Registers three versions of `subject`, plus one more subject for each of the other schema formats. */
export async function registerSchemas({ url }: Broker) {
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
