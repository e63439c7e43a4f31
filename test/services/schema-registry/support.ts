import { afterAll, beforeEach, vi } from 'vitest';
import { IssuedSchemaIds } from '../../../src/embedded/issued-schema-ids.ts';
import { type EmbeddedBroker, startBroker } from '../../../src/index.ts';
import type { HandlerResponse } from '../http/support.ts';

export type Ask = (route: string, body?: unknown) => Promise<Pick<HandlerResponse, 'status' | 'body'>>;

/** Sends requests such as `GET /subjects`, with the content type of Confluent's clients. */
export function registryAt(url: string, headers: Record<string, string> = {}): Ask {
  return async (route, body) => {
    const [method = '', path = ''] = route.split(' ');
    const response = await fetch(url + path, {
      method,
      headers: {
        'content-type': path === '/produce' ? 'application/json' : 'application/vnd.schemaregistry.v1+json',
        ...headers,
      },
      ...(body !== undefined && { body: JSON.stringify(body) }),
    });
    const text = await response.text();
    return { status: response.status, body: /^[[{\d]/.test(text) ? JSON.parse(text) : text };
  };
}

/** Makes test brokers issue IDs as a production broker does, so that a reset leaves a registry that is like new. */
export function forgetSchemaIds(): void {
  beforeEach(() => {
    const add = vi.spyOn(IssuedSchemaIds.prototype, 'add').mockImplementation(() => {});
    return () => add.mockRestore();
  });
}

/** An HTTP-enabled broker shared by all tests in a file and reset before each test. */
export async function sharedRegistry(): Promise<{ readonly broker: EmbeddedBroker; readonly ask: Ask }> {
  const starting = startBroker({ configs: { 'http.listeners': 'http://127.0.0.1:0' } });
  forgetSchemaIds();
  beforeEach(async () => (await starting).reset());
  afterAll(async () => (await starting).close());
  const broker = await starting;
  return { broker, ask: registryAt(broker.schemaRegistryUrl) };
}

/**
 * The request body for an Avro record schema. Each field is either a name, for a string field, or a full definition.
 */
export function avro(fields: readonly (string | object)[], name = 'Order'): { schema: string } {
  const all = fields.map((each) => (typeof each === 'string' ? { name: each, type: 'string' } : each));
  return { schema: JSON.stringify({ type: 'record', name, fields: all }) };
}

export function optional(name: string): object {
  return { name, type: ['null', 'string'], default: null };
}

export function jsonSchema(schema: unknown) {
  return { schemaType: 'JSON', schema: JSON.stringify(schema) };
}

export function proto(text: string, syntax = 'proto3') {
  return { schemaType: 'PROTOBUF', schema: `syntax = "${syntax}";\n${text}` };
}
