/**
 * Verifies that a client that exceeds its quota, ignores its throttle times and floods the broker does not slow down a
 * well-behaved client. Each round measures the well-behaved client three times, in rotating order: alone, alongside the
 * flooding client with a quota, and alongside the flooding client without a quota. Single rounds are noisy, so a
 * slowdown counts only if it appears in a large majority of rounds. The run without a quota is a control, which shows
 * that the test can detect a slowdown.
 */
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { buildBatch } from '../../dist/protocol/index.js';
import { framed } from '../fairness/load.mjs';
import { Raw } from '../support/raw.mjs';

const rounds = 42;
const measuredMs = 150;
/**
 * A slowdown is considered real if it appears in this many rounds. The chance that noise alone makes this many rounds
 * slower is below 1 in 2,000.
 */
const majority = 32;
const tolerance = 0.05;

/** The quota for the client ID `throttled`. */
export const neighbourQuota = { producer_byte_rate: 100_000 };

function produceOf(bytes) {
  const records = buildBatch([{ timestamp: Date.now(), key: null, value: Buffer.alloc(bytes) }]);
  return { acks: 1, timeoutMs: 30_000, topicData: [{ name: 'out', partitionData: [{ index: 0, records }] }] };
}

/**
 * Sends requests as fast as the broker reads them. Returns a function that stops the flood and returns the number of
 * bytes received.
 */
function flood(address, clientId) {
  const requests = Buffer.concat(Array(100).fill(framed('Produce', 9, produceOf(500), clientId)));
  const [host, port] = address.split(':');
  const fill = () => {
    while (socket.write(requests));
  };
  const socket = connect({ host, port: Number(port) }, fill)
    .on('drain', fill)
    .on('error', () => {});
  socket.resume();
  return () => {
    const { bytesRead } = socket;
    socket.resetAndDestroy();
    return bytesRead;
  };
}

/**
 * Checks that a throttled client does not slow down a well-behaved one. The broker must have a topic named `out`, and
 * `neighbourQuota` must already be applied.
 */
export async function checkNeighbour({ address }) {
  const client = await Raw.connect(address);
  const request = produceOf(100);
  const measure = async (neighbour, ms = measuredMs) => {
    const stop = neighbour === 'nobody' ? () => 0 : flood(address, neighbour);
    await sleep(20);
    let requests = 0;
    for (const endMs = performance.now() + ms; performance.now() < endMs; requests++) {
      const { throttleTimeMs, responses } = await client.request('Produce', 9, request);
      assert.deepEqual([throttleTimeMs, responses[0].partitionResponses[0].errorCode], [0, 0]);
    }
    const responseBytes = stop();
    await sleep(50);
    return { requests, responseBytes };
  };
  // Use up the initial burst that the quota allows before measuring.
  await measure('throttled', 3000);
  const neighbours = ['nobody', 'throttled', 'unlimited'];
  const results = [];
  for (let round = 0; round < rounds; round++) {
    const result = {};
    for (const turn of [0, 1, 2]) {
      const neighbour = neighbours[(round + turn) % 3];
      result[neighbour] = await measure(neighbour);
    }
    results.push(result);
  }
  client.close();
  const [throttled, unlimited] = neighbours.slice(1).map((neighbour) => {
    const shares = results.map((each) => each[neighbour].requests / each.nobody.requests).sort((a, b) => a - b);
    const slower = shares.filter((share) => share < 1 - tolerance).length;
    console.log(
      `# beside the ${neighbour} client: ${shares[rounds / 2].toFixed(2)} of the rate alone; slower in ${slower} of ${rounds} rounds`,
    );
    return { slower, responseBytes: results.reduce((sum, each) => sum + each[neighbour].responseBytes, 0) };
  });
  assert.ok(throttled.responseBytes > 0, 'the throttled client was served');
  assert.ok(unlimited.slower >= majority, 'the comparison detects the slowdown caused by an unthrottled client');
  assert.ok(throttled.slower < majority, 'the throttled client slows the other one down');
}
