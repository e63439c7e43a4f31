/**
 * A connection that pipelines pre-built, single-batch Produce requests. Frames are contiguous in one buffer, so several
 * can be sent in one write. Only the correlation ID and error code of each response are read.
 */
import { connect, type Socket } from 'node:net';
import type { Histogram } from '../../compat-tests/harness/histogram.ts';
import { produceFrames } from './frames.ts';

/**
 * Field positions in a single-partition Produce v13 response: size, correlation ID, tags, topic count and ID, partition
 * count and index, error code.
 */
const CORRELATION_ID = 4;
const ERROR_CODE = 4 + 4 + 1 + 1 + 16 + 1 + 4;
const READ_BYTES = 256 * 1024;
/** The minimum ring size. A large ring rarely wraps around, and each wraparound costs an extra write. */
const RING_BYTES = 1024 * 1024;
/** How many request send times are remembered, so that latency can still be measured when the consumer lags behind. */
const TIMES = 65_536;

interface ProduceOptions {
  readonly topicId: string;
  /** The partitions to write to, round-robin. */
  readonly partitions: number[];
  readonly batch: Buffer;
  readonly inFlight: number;
  readonly latencies: Histogram;
  /** Checked before sending. After it returns false, call `resume` to continue. */
  readonly maySend?: () => boolean;
}

export class ProduceConnection {
  requests = 0;
  #socket!: Socket;
  #ring;
  #frameBytes;
  #ringFrames;
  /**
   * The total numbers of frames sent and acknowledged. Taken modulo the ring size, each count gives a position in the
   * ring.
   */
  #sent = 0;
  #acknowledged = 0;
  #inFlight;
  /** Send times of recent requests, indexed by request number modulo the array length. */
  #sentAt = new Float64Array(TIMES);
  #latencies;
  #maySend;
  #read = Buffer.allocUnsafeSlow(READ_BYTES);
  #readBytes = 0;
  #stopping = false;
  #resolveDrained: (() => void) | undefined;

  constructor({ topicId, partitions, batch, inFlight, latencies, maySend = () => true }: ProduceOptions) {
    const least = Math.max(inFlight, Math.ceil(RING_BYTES / batch.length));
    const length = Math.ceil(least / partitions.length) * partitions.length;
    const ring = Array.from({ length }, (_, place) => partitions[place % partitions.length]!);
    const frames = produceFrames(topicId, ring, batch);
    this.#frameBytes = frames[0]!.length;
    this.#ring = Buffer.concat(frames);
    this.#ringFrames = length;
    this.#inFlight = inFlight;
    this.#latencies = latencies;
    this.#maySend = maySend;
  }

  /** The send time of a request. Requests are numbered from 0. */
  sentAt(number: number): number {
    return this.#sentAt[number % TIMES]!;
  }

  get acknowledged() {
    return this.#acknowledged;
  }

  connect(address: string): Promise<void> {
    const [host, port] = address.split(':');
    return new Promise((resolve, reject) => {
      const onread = {
        buffer: () => this.#read.subarray(this.#readBytes),
        callback: (bytes: number) => this.#take(bytes),
      };
      this.#socket = connect({ host, port: Number(port), noDelay: true, onread }, resolve);
      this.#socket.on('error', reject).on('close', () => {
        if (!this.#stopping) throw new Error('the broker closed a connection');
      });
    });
  }

  /** Sends more requests until the in-flight limit is reached, unless `maySend` returns false. */
  resume() {
    if (this.#stopping) return;
    if (this.#maySend()) this.#send(this.#inFlight - (this.#sent - this.#acknowledged));
  }

  /** Stops sending. Resolves with the total number of acknowledged requests. */
  async stop() {
    this.#stopping = true;
    if (this.#acknowledged < this.#sent) {
      await new Promise<void>((resolve) => {
        this.#resolveDrained = resolve;
      });
    }
    await new Promise<void>((resolve) => this.#socket.end(resolve));
    return this.#acknowledged;
  }

  #send(frames: number): void {
    const now = performance.now();
    const first = this.#sent;
    for (let i = 0; i < frames; i++) {
      this.#sentAt[(first + i) % TIMES] = now;
    }
    let left = frames;
    while (left > 0) {
      const some = Math.min(left, this.#ringFrames - (this.#sent % this.#ringFrames));
      this.#write(some);
      left -= some;
    }
  }

  #write(frames: number): void {
    const start = (this.#sent % this.#ringFrames) * this.#frameBytes;
    this.#socket.write(this.#ring.subarray(start, start + frames * this.#frameBytes));
    this.#sent += frames;
  }

  #take(bytes: number): boolean {
    const end = this.#readBytes + bytes;
    const read = this.#read;
    const now = performance.now();
    let at = 0;
    let responses = 0;
    while (end - at >= 4) {
      const next = at + 4 + read.readInt32BE(at);
      if (next > end) break;
      this.#check(at);
      this.#latencies.record(now - this.sentAt(this.#acknowledged));
      this.#acknowledged++;
      responses++;
      at = next;
    }
    if (at > 0) read.copyWithin(0, at, end);
    this.#readBytes = end - at;
    this.requests += responses;
    if (this.#stopping) {
      if (this.#acknowledged === this.#sent) this.#resolveDrained?.();
    } else if (responses > 0) this.resume();
    return true;
  }

  #check(at: number): void {
    const correlationId = this.#read.readInt32BE(at + CORRELATION_ID);
    const errorCode = this.#read.readInt16BE(at + ERROR_CODE);
    if (correlationId !== this.#acknowledged % this.#ringFrames) {
      throw new Error(`a response has correlation ID ${correlationId}, not ${this.#acknowledged % this.#ringFrames}`);
    }
    if (errorCode !== 0) throw new Error(`a Produce request failed with error ${errorCode}`);
  }
}
