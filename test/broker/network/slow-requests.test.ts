import { expect, test } from 'vitest';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { framed, startServer, TestClient } from './support.ts';

test("a client's slow requests on many connections are spread over event loop turns", async () => {
  let nowMs = 0;
  let inTurn = 0;
  let mostInTurn = 0;
  const clock = Object.assign(new SystemClock(), { monotonic: () => nowMs });
  const { port } = await startServer(
    (frame) => {
      if (String(frame) === 'slow') {
        nowMs += 60;
        if (inTurn === 0) {
          setImmediate(() => {
            inTurn = 0;
          });
        }
        mostInTurn = Math.max(mostInTurn, ++inTurn);
      }
      return [Buffer.from(frame)];
    },
    { clock },
  );
  const clients = await Promise.all(Array.from({ length: 10 }, () => TestClient.connect(port)));
  for (const body of ['fast', 'slow']) {
    for (const client of clients) client.send(framed(body));
    for (const client of clients) expect(await client.text()).toBe(body);
  }
  expect(mostInTurn).toBeLessThanOrEqual(2);
});
