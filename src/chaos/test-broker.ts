import { once } from 'node:events';
import { Agent, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { type ErrorName, KafkaError } from '../../protocol/errors.ts';

interface ReadyLine {
  readonly controlUrl: string;
  readonly bootstrapServers: string;
  readonly httpUrl: string | null;
  readonly schemaRegistryUrl: string | null;
}

/**
 * A broker in test mode, which `samsa chaos` reaches only through the control interface
 * (docs/guides/testing/test-mode.md).
 */
export class TestBroker {
  readonly ready: ReadyLine;
  /** Unlike the default agent and `HttpClient`, this one never uses a proxy. */
  readonly #agent = new Agent({ keepAlive: true });
  readonly #stop: () => Promise<unknown>;

  constructor(ready: ReadyLine, stop: () => Promise<unknown>) {
    this.ready = ready;
    this.#stop = stop;
  }

  /**
   * Rejects with a `KafkaError` whose `cause` is the problem document. Encode the names in `path` with `route`.
   * @param path a path of the control interface, or a complete URL
   */
  async call<T = unknown>(method: 'GET' | 'POST' | 'DELETE', path: string, body?: object): Promise<T> {
    const outgoing = request(new URL(path, this.ready.controlUrl), { method, agent: this.#agent });
    const [response] = await once(outgoing.end(JSON.stringify(body)), 'response');
    const content = JSON.parse((await text(response)) || '{}');
    if (response.statusCode >= 400) throw new KafkaError(content.error, content.detail, { cause: content });
    return content;
  }

  async stop(): Promise<void> {
    this.#agent.destroy();
    await this.#stop();
  }
}

/** A template tag that percent-encodes the names in a path. */
export function route(parts: TemplateStringsArray, ...names: (string | number)[]): string {
  return String.raw({ raw: parts }, ...names.map(encodeURIComponent));
}

/** Returns a handler that returns the given errors, and rethrows all others. */
export function tolerate(...errors: readonly ErrorName[]): (failure: unknown) => KafkaError {
  return (failure) => {
    if (failure instanceof KafkaError && errors.includes(failure.error)) return failure;
    throw failure;
  };
}
