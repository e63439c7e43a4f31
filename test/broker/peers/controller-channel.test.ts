import { describe, expect, it } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { deleteTopicsRequest, deleteTopicsResponse } from '../../../protocol/schema/20-delete-topics.ts';
import { envelopeRequest } from '../../../protocol/schema/58-envelope.ts';
import { ControllerChannel } from '../../../src/broker/peers/controller-channel.ts';
import { NodeClient } from '../../../src/broker/peers/node-client.ts';
import type { BrokerLink } from '../../../src/client/connection/connection-pool.ts';
import { ConnectionError } from '../../../src/common/net/client-socket.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

const SESSION_MS = 9000;
const NEVER = new Promise<never>(() => {});

function controller(id: number) {
  return { id, endpoints: [{ name: 'CONTROLLER', host: 'localhost', port: id }] };
}

/**
 * Simulates three controllers with scripted responses. `active` is the one that the broker believes to be the active
 * controller.
 */
class Controllers {
  readonly time = new VirtualTime();
  readonly asked: string[] = [];
  readonly bodies: object[] = [];
  active: number | undefined = 1;
  /** The IDs of the controllers that the broker cannot connect to. */
  readonly silent = new Set<number>();
  readonly #responses: Readonly<Record<number, () => object | Promise<object>>>;
  readonly channel = new ControllerChannel({
    clock: this.time,
    sessionTimeoutMs: SESSION_MS,
    activeController: () => (this.active === undefined ? undefined : controller(this.active)),
    nodes: new NodeClient({
      listenerName: 'CONTROLLER',
      connect: ({ port: id }) => (this.silent.has(id) ? NEVER : Promise.resolve(this.#link(id))),
    }),
    applied: () => Promise.resolve(),
  });

  constructor(responses: Readonly<Record<number, () => object | Promise<object>>>) {
    this.#responses = responses;
  }

  allocate(): Promise<object> {
    return this.time.finish(this.channel.allocateProducerIds(7, 12), 2 * 60_000);
  }

  #link(id: number): BrokerLink {
    let giveUp = (_failure: Error): void => {};
    const closed = new Promise<never>((_, reject) => {
      giveUp = reject;
    });
    closed.catch(() => {});
    const send = async ([{ name }]: readonly [{ readonly name: string }, unknown], body: object): Promise<object> => {
      this.asked.push(`${id}: ${name}`);
      this.bodies.push(body);
      return Promise.race([this.#responses[id]!(), closed]);
    };
    const link = { isClosed: false, send, close: () => giveUp(new ConnectionError('closed')) };
    return link as unknown as BrokerLink;
  }
}

const block = { errorCode: ErrorCode.NONE, producerIdStart: 5000, producerIdLen: 1000 };
const ASKED = 'AllocateProducerIdsRequest';

describe("a broker's request to the controller", () => {
  it.each(['NOT_CONTROLLER', 'KAFKA_STORAGE_ERROR'] as const)('is retried after %s', async (error) => {
    const controllers = new Controllers({
      1: () => {
        controllers.active = 2;
        return { errorCode: ErrorCode[error] };
      },
      2: () => block,
    });
    expect(await controllers.allocate()).toEqual({ first: 5000, count: 1000 });
    expect(controllers.asked).toEqual([`1: ${ASKED}`, `2: ${ASKED}`]);
  });

  it('is retried when the connection is lost', async () => {
    let count = 0;
    const controllers = new Controllers({
      1: () => (count++ === 0 ? Promise.reject(new ConnectionError('broken')) : block),
    });
    expect(await controllers.allocate()).toEqual({ first: 5000, count: 1000 });
    expect(controllers.asked).toEqual([`1: ${ASKED}`, `1: ${ASKED}`]);
  });

  it.each([[[]], [[1]]])(
    'fails over from an unresponsive controller as soon as another becomes active (unreachable nodes: %j)',
    async (unconnected) => {
      const controllers = new Controllers({ 1: () => NEVER, 2: () => block });
      for (const id of unconnected) controllers.silent.add(id);
      controllers.time.after(500, () => {
        controllers.active = 2;
        controllers.channel.controllerChanged(2);
      });
      expect(await controllers.allocate()).toEqual({ first: 5000, count: 1000 });
      expect(controllers.time.monotonic()).toBeLessThan(600);
    },
  );

  it('waits for an active controller until its own timeout expires', async () => {
    const controllers = new Controllers({ 1: () => block });
    controllers.active = undefined;
    const registration = {
      brokerId: 7,
      clusterId: 'c',
      incarnationId: 'AAAAAAAAAAAAAAAAAAAAyA',
      previousBrokerEpoch: -1,
    };
    const registered = controllers.channel.registerBroker({
      ...registration,
      endpoints: [],
      rack: null,
      directories: [],
      features: [],
    });
    await expect(controllers.time.finish(registered, 60_000)).rejects.toMatchObject({ error: 'REQUEST_TIMED_OUT' });
    expect(Math.round(controllers.time.monotonic() / 100)).toBe(SESSION_MS / 100);
    controllers.time.after(30_000, () => {
      controllers.active = 1;
    });
    expect(await controllers.allocate()).toEqual({ first: 5000, count: 1000 });
  });

  it('fails with the error that the controller returns', async () => {
    const controllers = new Controllers({ 1: () => ({ ...block, errorCode: ErrorCode.STALE_BROKER_EPOCH }) });
    await expect(controllers.allocate()).rejects.toMatchObject({ error: 'STALE_BROKER_EPOCH' });
  });
});

describe('a forwarded client request', () => {
  const request = { topicNames: ['a'], timeoutMs: 1000 };
  const context = { apiVersion: 1, correlationId: 5, clientId: 'test', clientListener: 'PLAINTEXT' };
  const zoe = { type: 'User', name: 'Zoë', tokenAuthenticated: true };
  const api = [deleteTopicsRequest, deleteTopicsResponse] as const;

  // The expected principal bytes are from DefaultKafkaPrincipalBuilder.serialize, and the address bytes from
  // InetAddress.getAddress.
  it.each([
    ['/192.0.2.7', 'c0000207'],
    ['/2001:db8:0:0:0:0:ff:1', '20010db8000000000000000000ff0001'],
  ])('is wrapped in the same envelope as in Kafka (client at %s)', async (clientHost, address) => {
    // A DeleteTopics v1 response has throttle_time_ms and an error code per topic name.
    const responseData = Buffer.from('00000005' + '00000000' + '00000001' + '000161' + '0003', 'hex');
    const controllers = new Controllers({ 1: () => ({ errorCode: ErrorCode.NONE, responseData, metadataOffset: -1 }) });
    const forwarded = controllers.channel.forward(api, request, { ...context, clientHost, principal: zoe });
    const { responses } = await controllers.time.finish(forwarded, 1000);
    expect(responses).toMatchObject([{ name: 'a', errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION }]);
    expect(controllers.asked).toEqual([`1: ${envelopeRequest.name}`]);
    expect(controllers.bodies).toEqual([
      {
        requestData: Buffer.from(
          '0014' + '0001' + '00000005' + '000474657374' + '00000001' + '000161' + '000003e8',
          'hex',
        ),
        requestPrincipal: Buffer.from('00000555736572055a6fc3ab0100', 'hex'),
        clientHostAddress: Buffer.from(address, 'hex'),
        // Samsa's tagged field, which Apache Kafka ignores.
        clientListener: 'PLAINTEXT',
      },
    ]);
  });

  // Expected results follow Kafka's ForwardingManager.onComplete.
  it.each([
    [ErrorCode.CLUSTER_AUTHORIZATION_FAILED, { error: 'UNKNOWN_SERVER_ERROR' }],
    [ErrorCode.UNSUPPORTED_VERSION, { code: 'CLOSE_CONNECTION' }],
  ])(
    'fails with the same error as in Kafka if the controller rejects the Envelope request with error %i',
    async (errorCode, expected) => {
      const controllers = new Controllers({ 1: () => ({ errorCode, responseData: null, metadataOffset: -1 }) });
      const forwarded = controllers.channel.forward(api, request, {
        ...context,
        clientHost: '/192.0.2.7',
        clientListener: 'PLAINTEXT',
        principal: zoe,
      });
      await expect(controllers.time.finish(forwarded, 1000)).rejects.toMatchObject(expected);
    },
  );
});

describe("a client's forwarded requests", () => {
  const forward = ({ channel }: Controllers, name: string, signal?: AbortSignal) => {
    const principal = { type: 'User', name, tokenAuthenticated: false };
    const context = {
      apiVersion: 6,
      correlationId: 1,
      clientId: name,
      clientHost: '/10.0.0.1',
      clientListener: 'PLAINTEXT',
      principal,
    };
    return channel.forward([deleteTopicsRequest, deleteTopicsResponse], {}, context, signal);
  };

  it("wait behind its first 64, without delaying another client's, and are dropped when it has gone", async () => {
    const controllers = new Controllers({ 1: () => NEVER });
    const gone = new AbortController();
    const dropped: unknown[] = [];
    for (let i = 0; i < 70; i++) forward(controllers, 'zoe', gone.signal).catch((reason) => dropped.push(reason));
    void forward(controllers, 'max');
    await new Promise(setImmediate);
    expect(controllers.asked).toHaveLength(65);
    gone.abort('gone');
    await new Promise(setImmediate);
    expect(dropped).toEqual(Array(6).fill('gone'));
  });

  it('all time out after a minute without a controller, including those that waited', async () => {
    const controllers = new Controllers({});
    controllers.active = undefined;
    const errors = Array.from({ length: 65 }, () => forward(controllers, 'zoe').catch(({ error }) => error));
    expect(await controllers.time.finish(Promise.all(errors), 61_000)).toEqual(Array(65).fill('REQUEST_TIMED_OUT'));
  });
});
