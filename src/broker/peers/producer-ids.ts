import { KafkaError } from '../../../protocol/errors.ts';
import type { ProducerIdBlock } from '../metadata/controller-requests.ts';
import type { ControllerChannel } from './controller-channel.ts';

/** Assigns producer IDs from blocks that the controller allocates. Corresponds to Kafka's `ProducerIdManager`. */
export class ProducerIds {
  readonly #allocate: () => Promise<ProducerIdBlock>;
  #next = 0;
  #end = 0;
  #allocation: Promise<void> | undefined;

  constructor(controller: Pick<ControllerChannel, 'allocateProducerIds'>, brokerId: number, brokerEpoch: () => number) {
    this.#allocate = () => controller.allocateProducerIds(brokerId, brokerEpoch());
  }

  /** Returns an unused producer ID. Rejects if the controller cannot allocate a block. */
  async next(): Promise<number> {
    do await this.reserve();
    while (this.#isEmpty);
    return this.take();
  }

  /** Resolves when `take` can return an ID. Rejects if the controller cannot allocate a block. */
  async reserve(): Promise<void> {
    if (!this.#isEmpty) return;
    this.#allocation ??= this.#refill().finally(() => {
      this.#allocation = undefined;
    });
    await this.#allocation;
  }

  /** Returns an unused producer ID. As in Kafka, throws COORDINATOR_LOAD_IN_PROGRESS if a new block is needed first. */
  take(): number {
    if (this.#isEmpty) {
      throw new KafkaError('COORDINATOR_LOAD_IN_PROGRESS', 'the controller has not allocated more producer IDs yet');
    }
    return this.#next++;
  }

  get #isEmpty(): boolean {
    return this.#next >= this.#end;
  }

  async #refill(): Promise<void> {
    const { first, count } = await this.#allocate();
    this.#next = first;
    this.#end = first + count;
  }
}
