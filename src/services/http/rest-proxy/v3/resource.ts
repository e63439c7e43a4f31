/** Types of the v3 responses. The web console imports them, so this module must not import any other module. */

export type Json = Readonly<Record<string, unknown>>;

/** A v3 API resource, such as a `KafkaTopic` at `/v3/clusters/…/topics/t`. */
export interface Resource {
  readonly kind: string;
  readonly metadata: { readonly self: string; readonly resource_name?: string };
  readonly cluster_id: string;
  readonly [field: string]: unknown;
}

export interface Config {
  readonly name: string;
  readonly value: string | null;
  readonly source: string;
  readonly is_default: boolean;
  readonly is_read_only: boolean;
  readonly is_sensitive: boolean;
}
