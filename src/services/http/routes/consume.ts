import type { FastifyInstance } from 'fastify';
import type { OversizedRecord } from '../../../client/consume/fetch.ts';
import { listAsJson } from '../../records/json/sliced-json.ts';
import { groupsOf, groupText } from '../../records/messages/message-texts.ts';
import { Undecoded } from '../../records/messages/undecoded.ts';
import { formatOffsets } from '../consume/offset-vector.ts';
import { type ConsumeQuery, openReader, timeRangeOf } from '../consume/open-reader.ts';
import type { HttpContext } from '../context.ts';
import { NoMemory, reserveTogether } from '../messages/message-memory.ts';
import { decoding } from '../messages/schema-messages.ts';
import { type SearchResult, search } from '../messages/search.ts';
import { consumeQuery, page } from '../open-api/consume.ts';
import { documented } from '../open-api/schemas.ts';

export function consumeRoutes(app: FastifyInstance, context: HttpContext): void {
  const { httpConsumeMaxRecords, httpConsumeMaxBytes, httpConsumeMaxWaitMs } = context.config;

  app.get<{ Querystring: ConsumeQuery }>(
    '/consume',
    documented({
      operationId: 'consume',
      summary: 'Read messages from a topic',
      description:
        'Without a partition, all partitions are read. `next` contains the query parameters for the next page to ' +
        'read. If there are no messages, the request waits up to `wait` milliseconds for one. With `search` or a time range, ' +
        'a response can be empty even though there are more messages to search.',
      querystring: consumeQuery(httpConsumeMaxRecords, httpConsumeMaxWaitMs),
      response: { 200: { description: 'The messages and the position to continue from', ...page } },
    }),
    async (request, reply) => {
      const { partition, max: maxMessages, wait: maxWaitMs, format, decode, raw, search: text } = request.query;
      const { clock, timeBudget, stopping: signal } = context;
      const executor = context.executorOf(request);
      const memory = context.admitted(request);

      const ports = { client: context.clientOf(request), clock, slices: timeBudget.slices(), memory };
      const skipped = new Map<string, OversizedRecord>();
      const onOversized = (record: OversizedRecord) => void skipped.set(`${record.partition}:${record.offset}`, record);
      const range = timeRangeOf(request.query, clock.now());
      const { reader: opened, topicId } = await openReader(request.query, range, { ...ports, onOversized });
      const isSearch = text !== undefined;
      if (isSearch) context.checkMayRead(request, 'TOPIC', request.query.topic);
      const needsDecoding = decode && (!raw || isSearch);
      const reader = needsDecoding
        ? await decoding(opened, request.query.topic, request, context, { keepsStored: raw, isSearch })
        : opened;

      const limits = {
        maxMessages,
        maxBytes: httpConsumeMaxBytes,
        maxWaitMs,
        rotation: context.nextRotation(),
        signal,
      };
      const searching = { ...ports, sandbox: context.sandbox, owner: context.poolClientOf(request) };
      const {
        messages,
        undecoded = new Undecoded(),
        ...counts
      }: SearchResult = isSearch
        ? await search(reader, text, { ...limits, decode }, searching)
        : { messages: await reader.read(limits) };

      // Return only the messages that fit in memory, and rewind the reader so that the next page has the rest.
      const fitting = reserveTogether(messages, memory).length;
      if (fitting === 0 && messages.length > 0) throw new NoMemory();
      reader.unread(messages.splice(fitting));

      // A search has counted every message that it examined.
      if (!isSearch) for (const message of messages) undecoded.add(message, message.decodeError);
      const report =
        isSearch || undecoded.count > 0 ? { undecoded: undecoded.count, firstUndecoded: undecoded.first } : {};

      const more = await reader.hasMore();
      const { offsets } = reader;
      const position =
        partition === undefined ? { offset: formatOffsets(offsets) } : { partition, offset: offsets.get(partition) };
      // Later pages can have older messages too. A relative time must not move between pages.
      const since = request.query.order === 'newest' ? undefined : range.since?.toString();
      const next = { ...position, topicId, since };
      const oversized = skipped.size === 0 ? undefined : [...skipped.values()];

      const around = {
        before: '{"messages":',
        after: `,${JSON.stringify({ next, more, ...counts, ...report, oversized }).slice(1)}`,
      };
      const body = await listAsJson(
        groupsOf(messages),
        (group) => groupText(group, { format, raw }, executor),
        timeBudget,
        around,
      );
      return reply.type('application/json; charset=utf-8').send(body);
    },
  );
}
