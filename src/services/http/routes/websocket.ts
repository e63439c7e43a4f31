/** Routes for producing and consuming messages over WebSockets. */

import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { Duplex } from 'node:stream';
import websocket from '@fastify/websocket';
import type { FastifyInstance } from 'fastify';
import { hasUnfinishedResponse } from '../../../common/platform/network/node-internals.ts';
import type { FromSchema } from '../../records/json/from-schema.ts';
import { openTopic } from '../consume/open-reader.ts';
import type { HttpContext } from '../context.ts';
import { topicParams } from '../open-api/topics.ts';
import { WebSocketConsumer } from '../websocket/consumer.ts';
import { offsetsFrame } from '../websocket/frames.ts';
import { type ConsumerQuery, consumerQuery, serveMember } from '../websocket/member.ts';
import { serveProducer } from '../websocket/producer.ts';
import { serveReceiver } from '../websocket/receiver.ts';
import { watch } from '../websocket/watch.ts';

type TopicRoute = { Params: FromSchema<typeof topicParams> };

/** The only subprotocol. Clients need not request it. */
const SUBPROTOCOL = 'samsa.json.v1';
/** Options missing from the `ws` type definitions. `closeTimeout` limits the close handshake, in milliseconds. */
const UNTYPED_OPTIONS = { closeTimeout: 2000 };

/** Enables WebSocket support on the app. Must be called before any routes are registered. */
export async function acceptWebSockets(app: FastifyInstance, { config }: HttpContext): Promise<void> {
  await app.register(websocket, {
    options: {
      server: webSocketUpgrades(app.server),
      maxPayload: config.httpRequestMaxBytes,
      perMessageDeflate: false,
      ...UNTYPED_OPTIONS,
      handleProtocols: (offered) => offered.has(SUBPROTOCOL) && SUBPROTOCOL,
    },
  });
}

export function webSocketRoutes(app: FastifyInstance, context: HttpContext): void {
  const { clock, origins } = context;
  app.get<TopicRoute>(
    '/topics/:name/produce/ws',
    { websocket: true, preValidation: origins.refuseWebSockets, schema: { params: topicParams } },
    (socket, request) => {
      watch(socket, request, context);
      serveProducer(socket, request.params.name, request, context);
    },
  );

  app.get<TopicRoute & { Querystring: ConsumerQuery }>(
    '/topics/:name/consume/ws',
    {
      websocket: true,
      preValidation: origins.refuseWebSockets,
      schema: { params: topicParams, querystring: consumerQuery },
    },
    (socket, request) =>
      serveReceiver(socket, request, context, async (receiver) => {
        const { query } = request;
        const topic = request.params.name;
        if (query.group !== undefined) {
          await context.outliving(request, (client) => serveMember(topic, query, client, receiver));
          return;
        }

        const { reader, position } = await openTopic(topic, query, { client: context.clientOf(request), clock });
        const consumer = new WebSocketConsumer({ ...receiver, acknowledges: query.ack === true });
        // Send the starting offsets right away. A client that has to reconnect before receiving its first message can
        // then resume without missing any messages.
        void consumer.send(offsetsFrame('assigned', position.offsets, { topicId: position.topicId }));
        consumer.assign(reader);

        socket.resume();
        await consumer.serve();
      }),
  );
}

/**
 * Lets only WebSocket requests upgrade. Others are served as plain HTTP (RFC 9110, 7.8), such as the request for HTTP/2
 * that Java's HttpClient and `curl --http2` send. Returns a server to which WebSocket libraries should attach instead
 * of `server`.
 */
function webSocketUpgrades(server: Server): Server {
  const upgrades = createServer();
  Object.assign(server, { shouldUpgradeCallback: isWebSocket });
  server.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
    // Close the socket if the upgrade request is pipelined behind an unfinished response: the WebSocket library would
    // ignore the request, and no timeout would close the connection. Also close it during shutdown, when the
    // `upgrade` listener has been removed.
    if (hasUnfinishedResponse(socket) || !upgrades.emit('upgrade', request, socket, head)) socket.destroy();
  });
  return upgrades;
}

function isWebSocket({ method, headers }: IncomingMessage): boolean {
  return method === 'GET' && headers.upgrade?.toLowerCase() === 'websocket';
}
