import type { FastifyInstance, FastifyReply, FastifyRequest, RouteOptions } from 'fastify';
import { sameClusterId } from '../../../../../protocol/cluster-id.ts';
import type { ClusterMetadata } from '../../../../client/cluster.ts';
import type { LocalClient } from '../../../../client/local/local-client.ts';
import type { HttpContext } from '../../context.ts';
import type { Request } from '../../route.ts';
import { baseUrl } from '../base-url.ts';
import { RestError } from '../rest-error.ts';

export type Json = Readonly<Record<string, unknown>>;

/** A v3 API resource, such as a `KafkaTopic` at `/v3/clusters/…/topics/t`. */
export interface Resource {
  readonly kind: string;
  readonly metadata: { readonly self: string; readonly resource_name?: string };
  readonly cluster_id: string;
  readonly [field: string]: unknown;
}

/** The parameters of a URL. A route has only those that its path names. */
export type Params = Readonly<Record<'topic' | 'partition' | 'broker' | 'config' | 'group' | 'consumer', string>>;

/** Adds a route whose path is relative to `/v3/clusters/:cluster`. */
export type AddRoute = <const Query, const Body>(
  method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE',
  target: string | { readonly path: string; readonly querystring?: Query; readonly body?: Body },
  handle: (scope: Scope, request: Request<unknown, Query, Body>, reply: FastifyReply) => unknown,
) => void;

export function routesInCluster(app: FastifyInstance, context: HttpContext): AddRoute {
  return (method, target, handle) => {
    const { path, ...schema } = typeof target === 'string' ? { path: target } : target;
    const handler = async (request: FastifyRequest, reply: FastifyReply) =>
      handle(await Scope.of(context, request), request as Parameters<typeof handle>[1], reply);
    const options: RouteOptions = { method, url: `/v3/clusters/:cluster${path}`, schema, handler };
    app.route(options);
  };
}

/** Path segments relative to a cluster, such as `['topics', 't']`. */
type Path = readonly (string | number)[];

/** Represents the cluster that a request targets, and builds the resources, links and lists for the response. */
export class Scope {
  readonly client: LocalClient;
  readonly metadata: ClusterMetadata;
  readonly clusterId: string;
  readonly params: Params;
  readonly #base: string;

  private constructor(client: LocalClient, metadata: ClusterMetadata, request: FastifyRequest) {
    this.client = client;
    this.metadata = metadata;
    this.clusterId = metadata.clusterId ?? '';
    this.params = request.params as Params;
    this.#base = `${baseUrl(request)}/v3/clusters`;
  }

  /**
   * Creates the scope for a request. Rejects with status 404 if the URL refers to a different cluster or an unknown
   * broker.
   */
  static async of(context: HttpContext, request: FastifyRequest): Promise<Scope> {
    const client = context.clientOf(request);
    const metadata = await client.metadata([]);
    const scope = new Scope(client, metadata, request);
    const { cluster = scope.clusterId, broker } = request.params as Partial<Record<string, string>>;
    if (!sameClusterId(cluster, scope.clusterId)) {
      throw new RestError(404, `there is no cluster ${cluster} here; GET /v3/clusters shows this cluster's ID`);
    }
    if (broker !== undefined && !metadata.brokers.some(({ nodeId }) => String(nodeId) === broker)) {
      throw new RestError(404, `the cluster has no live broker ${broker}`);
    }
    return scope;
  }

  /**
   * Builds a resource with its link and resource name.
   * @param query the query string, if the resource is the result of a query; such resources have no resource name
   */
  resource(kind: string, path: Path, fields: Json, query?: URLSearchParams): Resource {
    const self = this.#link(path);
    const metadata = query === undefined ? { self, resource_name: this.#nameOf(path) } : { self: `${self}?${query}` };
    return { kind, metadata, cluster_id: this.clusterId, ...fields };
  }

  list(kind: string, path: Path, data: readonly Resource[]) {
    return listAt(this.#link(path), kind, data);
  }

  /** The cluster list, which contains only this cluster. */
  clusters(cluster: Resource) {
    return listAt(this.#base, 'KafkaCluster', [cluster]);
  }

  related(...path: Path): { readonly related: string } {
    return { related: this.#link(path) };
  }

  #link(path: Path): string {
    return [this.#base, ...[this.clusterId, ...path].map((part) => encodeURIComponent(part))].join('/');
  }

  /**
   * Converts a path to a Confluent resource name. For example, `topics/t/partitions/1` becomes
   * `crn:///kafka=…/topic=t/partition=1`.
   */
  #nameOf(path: Path): string {
    let name = `crn:///kafka=${this.clusterId}`;
    for (let at = 0; at < path.length; at += 2) {
      const id = path[at + 1];
      name += id === undefined ? `/${path[at]}` : `/${String(path[at]).replace(/s$/, '')}=${id}`;
    }
    return name;
  }
}

function listAt(self: string, kind: string, data: readonly Resource[]) {
  return { kind: `${kind}List`, metadata: { self, next: null }, data };
}
