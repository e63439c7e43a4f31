export type Json = Readonly<Record<string, unknown>>;

/** A v3 API resource, such as a `KafkaTopic` at `/v3/clusters/…/topics/t`. */
export interface Resource {
  readonly kind: string;
  readonly metadata: { readonly self: string; readonly resource_name?: string };
  readonly cluster_id: string;
  readonly [field: string]: unknown;
}
