/** A suite of a hundred tests, each on a broker as new, as the README's example has it. */
const { startBroker } = require('samsa-kafka');

let broker;
beforeAll(async () => {
  broker = await startBroker();
});
beforeEach(() => broker.reset());
afterAll(() => broker.close());

test.each(Array.from({ length: 100 }, (_, i) => i))('greeting %i is the only record in its topic', async (i) => {
  await broker.produce('greetings', { key: 'en', value: `Hello, ${i}` });
  const messages = await broker.consume('greetings', { partition: 0, offset: 0, maxMessages: 2 });
  expect(messages.map(({ value }) => String(value))).toEqual([`Hello, ${i}`]);
});
