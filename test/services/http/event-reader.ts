import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { onTestFinished } from 'vitest';

interface Event {
  readonly id?: string;
  readonly event?: string;
  readonly data?: string;
}

/** Reads server-sent events on demand, without reading ahead. */
export class EventReader {
  readonly response: IncomingMessage;
  readonly #bytes: AsyncIterator<Buffer>;
  #text = '';

  constructor(response: IncomingMessage) {
    this.response = response;
    this.#bytes = response[Symbol.asyncIterator]();
  }

  static async open(url: string, lastEventId?: string): Promise<EventReader> {
    const request = get(url, lastEventId === undefined ? {} : { headers: { 'last-event-id': lastEventId } });
    onTestFinished(() => void request.destroy());
    request.on('error', () => {});
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    return new EventReader(response);
  }

  /** Returns the next event block, including comments; undefined at the end of the stream. */
  async next(): Promise<Event | undefined> {
    for (;;) {
      const end = this.#text.indexOf('\n\n');
      if (end >= 0) {
        const block = this.#text.slice(0, end);
        this.#text = this.#text.slice(end + 2);
        return Object.fromEntries(block.split('\n').map((line) => /^([^:]*): ?(.*)$/.exec(line)!.slice(1)));
      }
      const { value, done } = await this.#bytes.next();
      if (done === true) return undefined;
      this.#text += value.toString();
    }
  }

  /** Reads `count` messages. Returns their values and the last event ID. */
  async messages(count: number) {
    const values: string[] = [];
    let id: string | undefined;
    while (values.length < count) {
      const event = await this.next();
      if (event === undefined) throw new Error(`the stream ended after ${values.length} messages`);
      id = event.id ?? id;
      if (event.data) values.push(JSON.parse(event.data).value);
    }
    return { values, id };
  }

  close(): void {
    this.response.destroy();
  }
}
