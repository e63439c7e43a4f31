import { once } from 'node:events';
import { onTestFinished } from 'vitest';
import { WebSocket } from 'ws';

/** A WebSocket client whose frames are read one at a time. */
export class Client {
  readonly socket: WebSocket;
  readonly #frames: unknown[] = [];
  #wake: () => void = () => {};

  /** @param protocol the subprotocol to request */
  constructor(url: string, protocol?: string) {
    this.socket = new WebSocket(url.replace('http:', 'ws:'), protocol === undefined ? [] : [protocol]);
    onTestFinished(() => this.socket.terminate());
    this.socket.on('error', () => {});
    this.socket.on('message', (data) => {
      this.#frames.push(JSON.parse(data.toString()));
      this.#wake();
    });
  }

  static async open(url: string, protocol?: string): Promise<Client> {
    const client = new Client(url, protocol);
    await once(client.socket, 'open');
    return client;
  }

  /** Opens a consumer that is not part of a group, and waits until the server has sent its start position. */
  static async consume(url: string): Promise<Client> {
    const client = await Client.open(url);
    await client.next();
    return client;
  }

  send(...frames: object[]): void {
    for (const frame of frames) this.socket.send(JSON.stringify(frame));
  }

  // biome-ignore lint/suspicious/noExplicitAny: the assertions check the shape
  async next(count = 1): Promise<any[]> {
    while (this.#frames.length < count) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    return this.#frames.splice(0, count);
  }

  /** Reads frames up to and including the first that satisfies `isLast`. */
  // biome-ignore lint/suspicious/noExplicitAny: as above
  async until(isLast: (frame: any) => boolean): Promise<any[]> {
    const taken = [];
    do taken.push(...(await this.next()));
    while (!isLast(taken.at(-1)));
    return taken;
  }

  get waiting(): number {
    return this.#frames.length;
  }
}
