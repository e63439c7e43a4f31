/** The content of an init file. `init.schema.json` describes the same format. */

import type { HeadersOf } from '../../client/messages.ts';
import type { BrokerConfigs, TopicConfigs } from '../../common/config/config-types.ts';
import type { SchemaChoice } from '../schema-registry/wire.ts';

/** With `plain`, it is saved as the topic's plain schema, and can be a file. */
type TopicSchema = Omit<SchemaChoice, 'id'> & { readonly file?: string; readonly importPaths?: readonly string[] };
type Bytes = string | null | { readonly base64: string } | { readonly json: unknown };

/**
 * Declared state, as in an init file (docs/guides/testing/init.md). Whatever is missing is created, once; nothing is
 * changed or deleted.
 * @example const init: InitState = { topics: [{ name: 'orders', partitions: 3, records: [{ value: 'tea' }] }] };
 */
export interface InitState {
  /** The directory of a backup or a slice. It is restored first, and the rest is applied on top of it. */
  readonly backup?: string;
  readonly topics?: readonly InitTopic[];
  /** Cluster-wide dynamic broker configs. */
  readonly configs?: BrokerConfigs;
  readonly schemas?: readonly InitSchema[];
  readonly users?: readonly InitUser[];
  readonly acls?: readonly InitAcl[];
}

export interface InitTopic {
  readonly name: string;
  readonly partitions?: number;
  readonly replicationFactor?: number;
  readonly configs?: TopicConfigs;
  readonly keySchema?: TopicSchema;
  readonly valueSchema?: TopicSchema;
  readonly records?: readonly InitRecord[];
  /** A CSV file, or the output of `samsa consume --json` or `kcat -J`. Its records come before `records`. */
  readonly recordsFile?: string;
  /** The CSV column, or the field of a JSON value, that gives the records of `recordsFile` their key. */
  readonly keyField?: string;
  /** Marks the records as CSV rows, which is the default for `.csv` and `.tsv` files. What is not set here is detected. */
  readonly csv?: {
    readonly delimiter?: string;
    readonly headerLine?: number;
    readonly nullText?: string;
    readonly timeZone?: string;
  };
}

export interface InitRecord {
  readonly key?: Bytes;
  readonly value?: Bytes;
  readonly headers?: HeadersOf<Bytes>;
  readonly partition?: number;
  readonly timestamp?: number;
  /** `topic` and `offset` are ignored. They are allowed because `samsa consume --json` prints them. */
  readonly topic?: string;
  readonly offset?: number;
}

export interface InitSchema {
  readonly subject: string;
  readonly schemaType?: 'AVRO' | 'JSON' | 'PROTOBUF';
  readonly schema?: string | object;
  readonly file?: string;
  readonly references?: readonly { readonly name: string; readonly subject: string; readonly version: number }[];
  readonly compatibility?: string;
}

export interface InitUser {
  readonly name: string;
  readonly password?: string;
  /** A file that holds the password, instead of `password`. */
  readonly passwordFile?: string;
  readonly mechanisms?: readonly string[];
}

export interface InitAcl {
  readonly principal: string;
  readonly operations: readonly string[];
  readonly resourceType: string;
  readonly resourceName?: string;
  readonly patternType?: 'LITERAL' | 'PREFIXED';
  readonly permission?: 'ALLOW' | 'DENY';
  readonly host?: string;
}
