import { expect, it } from 'vitest';
import { Incidents } from '../../../src/broker/log/incidents.ts';

const HOUR_MS = 60 * 60_000;

it('an incident is listed once, until a day after it last happened', () => {
  let nowMs = 0;
  const incidents = new Incidents({ monotonic: () => nowMs });
  expect(incidents.add('repaired', 'check', 'orders')).toBe(true);
  nowMs = 2 * HOUR_MS;
  expect(incidents.add('repaired', 'check', 'orders')).toBe(false);
  nowMs = 25 * HOUR_MS;
  expect(incidents.findings()).toEqual([{ status: 'warning', text: 'repaired', advice: 'check', topics: ['orders'] }]);
  nowMs = 26 * HOUR_MS;
  expect(incidents.findings()).toEqual([]);
});

it('many incidents of one kind are bounded, and do not displace another kind', () => {
  const incidents = new Incidents({ monotonic: () => 0 });
  incidents.add('repaired', 'check', 'orders');
  for (let group = 0; group < 100; group++) incidents.add(`rewound ${group}`, 'produce', 'orders');
  const texts = incidents.findings().map(({ text }) => text);
  expect([texts.length, texts[0], texts.at(-1)]).toEqual([11, 'repaired', 'rewound 99']);
});
