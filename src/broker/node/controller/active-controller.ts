import { ErrorCode, KafkaError } from '../../../../protocol/errors.ts';
import type { Decoded, Encodable, Message } from '../../../../protocol/schema/table.ts';
import type { Api } from '../../../client/broker-connection.ts';
import { sleep } from '../../../common/async/sleep.ts';
import { ConnectionError } from '../../../common/net/client-socket.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { Peer } from '../../raft/messages.ts';
import type { NodeClient } from '../peers/node-client.ts';

export interface ActiveControllerOptions {
  /**
   * The last known active controller; undefined during a failover. Throws once this node can no longer discover one.
   */
  readonly activeController: () => Peer | undefined;
  readonly nodes: NodeClient;
  readonly clock: Clock;
}

/** The retry backoff. */
const RETRY_MS = 20;

/**
 * Sends requests to the active controller, whichever node that is. In-flight requests are retried if the controller
 * changes or the connection is lost. Corresponds to Kafka's `NodeToControllerRequestThread`.
 */
export class ActiveController {
  readonly #options: ActiveControllerOptions;
  #controllerId = -1;
  #isClosed = false;

  constructor(options: ActiveControllerOptions) {
    this.#options = options;
  }

  /**
   * Rejects with REQUEST_TIMED_OUT if no active controller responds in time.
   * @param connection see `NodeClient.send`
   * @param isRefused recognises responses from nodes that are not the active controller
   */
  async send<Req extends Message, Res extends Message>(
    connection: string,
    api: Api<Req, Res>,
    body: Encodable<Req>,
    timeoutMs: number,
    isRefused: (response: Decoded<Res>) => boolean = hasMoved,
  ): Promise<Decoded<Res>> {
    const { activeController, nodes, clock } = this.#options;
    const deadlineMs = clock.monotonic() + timeoutMs;
    for (;;) {
      if (this.#isClosed) throw new KafkaError('BROKER_NOT_AVAILABLE', 'this node is shutting down');
      const controller = activeController();
      if (controller !== undefined) {
        this.changed(controller.id);
        try {
          const response = await nodes.send(controller, api, body, connection);
          if (!isRefused(response)) return response;
        } catch (failure) {
          if (!(failure instanceof ConnectionError)) throw failure;
        }
      }
      if (clock.monotonic() >= deadlineMs) {
        throw new KafkaError(
          'REQUEST_TIMED_OUT',
          `no active controller responded to ${api[0].name} within ${timeoutMs} ms`,
        );
      }
      await sleep(clock, RETRY_MS);
    }
  }

  /** Abandons in-flight requests to the previous controller. The ID is −1 if there is no active controller. */
  changed(controllerId: number): void {
    if (controllerId !== this.#controllerId) this.#options.nodes.disconnect();
    this.#controllerId = controllerId;
  }

  /** Rejects pending requests. */
  close(): void {
    this.#isClosed = true;
    this.#options.nodes.close();
  }
}

/** A controller also resigns if its metadata log has failed, for instance because the disk is full. */
function hasMoved(response: object): boolean {
  if (!('errorCode' in response)) return false;
  return response.errorCode === ErrorCode.NOT_CONTROLLER || response.errorCode === ErrorCode.KAFKA_STORAGE_ERROR;
}
