import type { Message } from '../client/messages.ts';
import type { SchemaChoice } from '../services/schema-registry/wire.ts';

/**
 * Encodes keys or values in Confluent's wire format. The subject defaults to `<topic>-key` or `<topic>-value`. A given
 * `schema` is first registered under it.
 */
interface ProduceSchema extends SchemaChoice {
  readonly schema?: string | object;
  readonly schemaType?: 'AVRO' | 'JSON' | 'PROTOBUF';
}

export interface SchemaOptions {
  readonly keySchema?: ProduceSchema;
  readonly valueSchema?: ProduceSchema;
}

export type WithSchema = SchemaOptions & ({ readonly keySchema: object } | { readonly valueSchema: object });
export type DataMessage = Omit<Message, 'key' | 'value'> & { readonly key?: unknown; readonly value?: unknown };
