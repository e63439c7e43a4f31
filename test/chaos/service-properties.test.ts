import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import type { ChaosFlags } from '../../src/chaos/options.ts';
import { valuesIn } from '../../src/chaos/outputs/expected.ts';
import { type Item, rowsOf } from '../../src/chaos/outputs/item.ts';
import { agree } from '../../src/chaos/reference/agreement.ts';
import type { Trait } from '../../src/chaos/run/history.ts';
import { call, expecting, inTopic, record, verdict } from './items.ts';

const RUNS = { numRuns: 40 };
const EFFECTS = ['row', 'charge', 'paid', 'shipped', 'event'] as const;
type Effect = (typeof EFFECTS)[number];

const OUTPUTS: Record<Effect, string> = {
  row: 'state.invoices',
  charge: 'POST /invoices/*/charge',
  paid: 'PUT /orders/*',
  shipped: 'PUT /orders/*',
  event: 'events',
};
const ID_FORMATS = {
  uuid: (n: number) => `${n}e4567-e89b-12d3-a456-426614174000`,
  prefixed: (n: number) => `in_${n}fK9xQ2`,
  snowflake: (n: number) => `7${n}48213904712345`,
};
const ANSWERS = ['unmatched-letter', 'shifted-total', 'reset-total', 'overwritten', 'interleaved', 'unexpected'];
const ACCEPTABLE = ['lost', 'changed', 'repeated', 'duplicated', 'stale', 'bad-record'];

const designs = fc.record({
  orders: fc.integer({ min: 3, max: 5 }),
  idFormat: fc.constantFrom('uuid', 'prefixed', 'snowflake'),
  isDriven: fc.boolean(),
  /** What happens to the last request, if the service is driven. The bugs affect one of the first two. */
  lastRequest: fc.constantFrom('acknowledged', 'retried', 'failed'),
  victim: fc.integer({ min: 1, max: 2 }),
  traits: fc.subarray<Trait>(['bad-record', 'dependency-down', 'call-failed'], { maxLength: 1 }),
  answers: fc.subarray(ANSWERS),
  accepted: fc.array(fc.record({ problem: fc.constantFrom(...ACCEPTABLE), effect: fc.constantFrom(...EFFECTS) })),
});
type Design = typeof designs extends fc.Arbitrary<infer Value> ? Value : never;

/** For each order, it stores an invoice under a generated ID, charges it, updates a status twice and sends an event. */
class Service {
  readonly #design: Design;
  readonly #numbers: number[];

  constructor(design: Design) {
    this.#design = design;
    this.#numbers = Array.from({ length: design.orders }, (_, index) => index + 1);
  }

  /** @param run each run generates other IDs. Runs 1 and 2 have no fault */
  effectsOf(number: number, run = 3): Record<Effect, Item> {
    const order = `order-${number}`;
    const invoiceId = ID_FORMATS[this.#design.idFormat](100 * run + number);
    return {
      row: rowsOf(`${invoiceId}|${order}`, '(state.invoices)')[0]!,
      charge: call(`POST /invoices/${invoiceId}/charge`, { order }),
      paid: call(`PUT /orders/${order}`, { status: 'paid' }),
      shipped: call(`PUT /orders/${order}`, { status: 'shipped' }),
      event: { ...record(order, { invoiceId, order }), topic: 'events' },
    };
  }

  /** Answers some questions, and accepts some problems in other outputs than that of `effect`. */
  flagsExcept(effect: Effect): ChaosFlags {
    const { answers, accepted } = this.#design;
    const others = accepted.filter((each) => OUTPUTS[each.effect] !== OUTPUTS[effect]);
    return {
      exactlyOnce: true,
      accept: [...answers, ...others.map((each) => `${each.problem} in ${OUTPUTS[each.effect]}`)],
    };
  }

  /** Judges a run in which the orders have their usual effects, except as `replacements` says for one order. */
  judge(replacements: Partial<Record<Effect, Item[]>>, flags: ChaosFlags, victim = this.#design.victim) {
    const { isDriven, lastRequest, traits } = this.#design;
    const input = isDriven ? [] : inTopic('orders', ...this.#numbers.map((n) => record(null, { id: `order-${n}`, n })));

    const written = [...input];
    const requests = new Map();
    for (const number of this.#numbers) {
      const outcome = isDriven && number === this.#numbers.length ? lastRequest : 'acknowledged';
      const usual = this.effectsOf(number);
      const replaced = number === victim ? replacements : {};
      const effects = EFFECTS.flatMap((effect) => replaced[effect] ?? usual[effect]);
      if (outcome !== 'failed') written.push(...effects);
      if (outcome === 'retried') written.push(...effects);
      if (isDriven) {
        requests.set(number, { isAcknowledged: outcome !== 'failed', attempts: outcome === 'retried' ? 2 : 1 });
      }
    }
    return verdict(this.#reference(input), written, { requests, traits: new Set(traits) }, flags);
  }

  #reference(input: readonly Item[]) {
    const itemsOf = (run: number, topic: string): Item[] =>
      this.#numbers.flatMap((request) => {
        const items = Object.values(this.effectsOf(request, run)).filter((item) => item.topic === topic);
        return this.#design.isDriven ? items.map((item) => ({ ...item, request })) : items;
      });
    return ['(state.invoices)', '(api)', 'events'].map((topic) =>
      agree(expecting(itemsOf(1, topic), { inputValues: valuesIn(input) }), itemsOf(2, topic), new Set()),
    );
  }
}

/** Checks a property for each of the given effects of one order, in any service. */
async function forAny(
  effects: readonly Effect[],
  check: (service: Service, effect: Effect, victim: number) => void,
): Promise<void> {
  const property = fc.property(designs, fc.constantFrom(...effects), (design, effect) =>
    check(new Service(design), effect, design.victim),
  );
  await fc.assert(property, RUNS);
}

test('new IDs, failed requests and redelivered updates pass', async () => {
  await forAny(['shipped'], (service, _, victim) => {
    const { paid, shipped } = service.effectsOf(victim);
    expect(service.judge({ shipped: [shipped, paid, shipped] }, { strict: true, exactlyOnce: true }).status).toBe(
      'passed',
    );
  });
});

test('a lost effect fails, whatever is answered or accepted elsewhere', async () => {
  await forAny(['row', 'charge', 'shipped', 'event'], (service, effect) => {
    const otherLetter = inTopic('orders.dlq', service.effectsOf(3).event);
    const replacements = { [effect]: effect === 'event' ? otherLetter : [] };
    expect(service.judge(replacements, service.flagsExcept(effect))).toMatchObject({
      status: 'failed',
      problem: 'lost',
    });
  });
});

test('a repeated effect fails, whatever is answered or accepted elsewhere', async () => {
  await forAny(['row', 'charge', 'event'], (service, effect, victim) => {
    const item = service.effectsOf(victim)[effect];
    expect(service.judge({ [effect]: [item, item] }, service.flagsExcept(effect)).status).toBe('failed');
  });
});

test('an effect with an ID that its row does not have fails', async () => {
  await forAny(['charge', 'event'], (service, effect, victim) => {
    const orphan = service.effectsOf(victim, 4)[effect];
    expect(service.judge({ [effect]: [orphan] }, service.flagsExcept(effect)).status).toBe('failed');
  });
});

test('an accepted ID mismatch hides no other', async () => {
  await forAny(['charge', 'event'], (service, effect, victim) => {
    const { charge, event } = service.effectsOf(victim, 4);
    expect(service.judge({ charge: [charge], event: [event] }, service.flagsExcept(effect)).status).toBe('failed');
  });
});

test('another action at a generated path fails', async () => {
  await forAny(['charge'], (service, effect, victim) => {
    const { charge } = service.effectsOf(victim);
    const cancellation = { ...charge, key: String(charge.key).replace('charge', 'cancellation') };
    expect(service.judge({ charge: [cancellation] }, service.flagsExcept(effect)).status).toBe('failed');
  });
});

test('a path that ends with an old PUT fails', async () => {
  await forAny(['shipped'], (service, effect, victim) => {
    const { paid, shipped } = service.effectsOf(victim);
    expect(service.judge({ shipped: [shipped, paid] }, service.flagsExcept(effect)).problem).toBe('stale');
  });
});

test('an answer about a missing call covers other orders, and no other output', async () => {
  await forAny(['charge', 'paid'], (service, effect) => {
    const { question, missing } = service.judge({ [effect]: [] }, {}, 1);
    const documented = () => `accept: ['lost in ${String(missing[0]!.key).replace(/[^/]*\d[^/]*/g, '*')}']`;
    const flags = parse(question?.split('\n').at(-1) ?? documented());
    expect(service.judge({ [effect]: [] }, flags, 2).status).toBe('passed');
    expect(service.judge({ [effect]: [], shipped: [] }, flags, 2).status).toBe('failed');
  });
});
