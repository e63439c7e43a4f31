import { printable } from '../../common/platform/printable.ts';

const CHUNK_CHARS = 65_536;

/** Writes lines to a stream in large chunks and awaits each write, so that a slow reader applies backpressure. */
export class LineWriter {
  readonly #stream: NodeJS.WritableStream;
  #pending = '';
  #isClosed = false;

  constructor(stream: NodeJS.WritableStream) {
    this.#stream = stream;
  }

  /** Whether the program that reads the output has closed the pipe, as `head` does. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  async line(text: string): Promise<void> {
    this.#pending += `${text}\n`;
    if (this.#pending.length >= CHUNK_CHARS) await this.flush();
  }

  async flush(): Promise<void> {
    // Escape control characters only on a terminal: piped output must match Kafka's tool exactly.
    const text = 'isTTY' in this.#stream && this.#stream.isTTY === true ? printable(this.#pending) : this.#pending;
    this.#pending = '';
    if (text === '' || this.#isClosed) return;
    await new Promise<void>((resolve, reject) => {
      const settle = (error?: Error | null): void => {
        this.#stream.removeListener('error', settle);
        if (error === undefined || error === null) resolve();
        else if ('code' in error && error.code === 'EPIPE') {
          this.#isClosed = true;
          // The stream also emits this error as an event, which would crash the process if there were no listener.
          this.#stream.on('error', () => {});
          resolve();
        } else reject(error);
      };
      this.#stream.on('error', settle);
      this.#stream.write(text, settle);
    });
  }
}
