/**
 * Tests the console end to end in Debian's Chromium: on an empty broker, and on one with 200 topics, 1,000,000 records
 * in one of them, and 20 groups. A scenario fails on any browser console error, including Content-Security-Policy
 * violations, and on any request to another host.
 */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, onTestFinished, test } from 'vitest';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { outputOf, samsaCommand } from '../../harness/commands.ts';
import { type BodyOf, fetchJson, post } from '../../harness/http.ts';
import { Raw } from '../../harness/raw/connection.ts';
import { fullTest, scenarioBroker, useBroker } from '../../harness/suite.ts';
import { STALL_MS, until } from '../../harness/wait.ts';
import { makeSampleGroups, sampleSettings } from '../groups/sample-groups.ts';
import { closeBrowser, fitsWindow, onPage, type PageOptions, seriousOn } from './browser.ts';
import { fill, largeTopic } from './data.ts';
import { startQueue } from './queue.ts';
import { registerSchemas, subject } from './schemas.ts';

const hostile = '<img src=x onerror="document.title=1"><script>document.title=2</script>';

const large = await useBroker({ http: true });
const empty = await useBroker({ http: true });

beforeAll(async () => {
  await fill(large);
  await registerSchemas(large);
});

afterAll(closeBrowser);

/** Settings that apply ACLs to HTTP users. The Kafka listener stays unauthenticated in this test. */
const aclSettings = [
  'listener.name.http.sasl.enabled.mechanisms=PLAIN',
  'listener.name.http.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="secret" user_alice="secret";',
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users=User:admin;User:ANONYMOUS',
];
const pages = {
  topics: '#/topics',
  'a topic': `#/topics/${largeTopic}`,
  partitions: `#/topics/${largeTopic}/partitions`,
  configs: `#/topics/${largeTopic}/configs`,
  groups: '#/groups',
  'a group': '#/groups/shop-reporting',
  'groups of a topic': `#/topics/${largeTopic}/groups`,
  clients: '#/clients',
  cluster: '#/cluster',
  schemas: '#/schemas',
  'a subject': `#/schemas/${subject}`,
  'a diff': `#/schemas/${subject}?compare=2`,
  'schemas of a topic': `#/topics/${largeTopic}/schemas`,
};
/**
 * The selectors that show when a page has finished loading. They are needed for pages that have no table, or that load
 * more content after the table.
 */
const loaded: Record<string, string> = {
  groups: 'text=behind',
  'a group': '.lag-summary >> text=behind',
  schemas: 'table[aria-label=Subjects]',
  'a subject': '.schema-text',
  'a diff': '.diff',
  'schemas of a topic': '.topic-schemas',
};

test('a new user gets from an empty broker to their first message', () =>
  onPage(empty.url, async (page) => {
    await page.getByLabel('Record').fill('my first record');
    await page.getByRole('button', { name: 'New topic' }).waitFor();
    await page.getByRole('button', { name: 'Create topic and send' }).click();
    await page.getByRole('cell', { name: 'my first record' }).waitFor();
  }));

fullTest('records with a schema can be sent, viewed, searched and resent', async () => {
  const fields = [{ name: 'city', type: 'string' }];
  const schemas = {
    arrivals: { schema: JSON.stringify({ type: 'record', name: 'Arrival', fields }) },
    trips: { schemaType: 'PROTOBUF', schema: 'syntax = "proto3"; message A {} message Trip { string city = 1; }' },
  };
  for (const [topic, schema] of Object.entries(schemas)) {
    await post(`${empty.url}/subjects/${topic}-value/versions`, schema);
    const valueSchema = { subject: `${topic}-value`, message: 'Trip' };
    await post(`${empty.url}/produce`, { topic, value: { json: { city: 'Graz' } }, valueSchema });
  }
  await onPage(
    `${empty.url}/#/topics/arrivals`,
    async (page) => {
      await page.getByRole('button', { name: 'Send record' }).click();
      await page.getByText('Schema arrivals-value, version 1').click();
      await page.getByText('"name": "Arrival"').waitFor();
      await page.getByLabel('Value', { exact: true }).fill('{"town": "Linz"}');
      await page.getByRole('button', { name: 'Send', exact: true }).click();
      await page.getByText('town is not a field of Arrival').waitFor();
      await seriousOn(page, 'the form with a schema');
      await page.getByLabel('Value', { exact: true }).fill('{"city": "Linz"}');
      await page.getByRole('button', { name: 'Send', exact: true }).click();
      await page.getByRole('cell', { name: /"city": ?"Linz"/ }).waitFor();
      await page.goto(`${empty.url}/#/topics/trips?search=city:Graz`);
      await page.getByRole('heading', { name: 'trips' }).waitFor();
      await page
        .getByRole('row', { name: /"city": ?"Graz"/ })
        .getByRole('button')
        .click();
      await page.getByText('Protobuf · ID 2').waitFor();
      await page.getByText('Schema trips-value, version 1').click();
      await page.getByText('message Trip').waitFor();
      await seriousOn(page, 'a record with a schema');
      await page.getByRole('button', { name: 'Send again' }).click();
      await page.getByRole('button', { name: 'Send', exact: true }).click();
      await page.getByRole('dialog').waitFor({ state: 'detached' });
    },
    { permits: (text) => text.includes('400') },
  );
  const { messages } = await fetchJson<BodyOf<'page'>>(`${empty.url}/consume?topic=trips&format=base64`);
  assert.deepEqual(messages[1]!.value, messages[0]!.value);
});

fullTest('a schema is checked before it is registered, and its versions can be compared', () =>
  onPage(
    `${large.url}/#/topics/shop.carts/schemas`,
    async (page) => {
      const dialog = page.getByRole('dialog');
      const cart = (...fields: object[]) => JSON.stringify({ type: 'record', name: 'Cart', fields }, null, 2);
      const id = { name: 'id', type: 'string' };
      const check = async (schema: string, verdict: string | RegExp) => {
        await dialog.getByLabel('Schema', { exact: true }).fill(schema);
        assert.ok(await dialog.getByRole('button', { name: 'Register' }).isDisabled(), 'an edit needs a new check');
        await dialog.getByRole('button', { name: 'Check' }).click();
        await dialog.getByRole('status').getByText(verdict).waitFor();
      };
      await page.getByRole('button', { name: 'Register a value schema' }).click();
      await check(cart(), 'The schema is valid');
      await check(cart(id), 'The schema is valid');
      await dialog.getByRole('button', { name: 'Register' }).click();
      // The topic's messages have no schema ID.
      await page.getByRole('dialog', { name: 'Plain value schema' }).getByRole('button', { name: 'Cancel' }).click();
      await page.getByRole('link', { name: 'shop.carts-value' }).click();
      await page.getByText('Avro, 1 version').waitFor();

      await page.getByRole('button', { name: 'New version' }).click();
      await check(cart(id, { name: 'total', type: 'int' }), /^Version 1: .*total/);
      await dialog.locator('ins').getByText('"name": "total"').waitFor();
      await seriousOn(page, 'an incompatible schema');
      await check(cart(id, { name: 'total', type: 'int', default: 0 }), 'The schema is valid');
      await fitsWindow(page, 'a compatible schema');
      assert.deepEqual(await fetchJson(`${large.url}/subjects/shop.carts-value/versions`), [1]);
      await dialog.getByRole('button', { name: 'Register' }).click();
      await page.getByLabel('Compare with').selectOption('1');
      await page.locator('ins').getByText('"name": "total"').waitFor();

      await page.getByRole('button', { name: 'Change compatibility' }).click();
      await dialog.getByLabel('Level').selectOption('NONE');
      await dialog.getByRole('img', { name: 'Danger' }).waitFor();
      await seriousOn(page, 'a dangerous compatibility level');
      await dialog.getByRole('button', { name: 'Save' }).click();
      await page.locator('.compatibility').getByText('NONE').waitFor();

      await page.getByRole('link', { name: 'Topic shop.carts' }).click();
      await page.getByRole('tab', { name: 'Schemas' }).click();
      await page.getByRole('link', { name: 'shop.carts-value' }).click();
      await page.getByText('Avro, 2 versions').waitFor();
    },
    { viewport: { width: 400, height: 800 } },
  ),
);

fullTest('lag is shown in time and as a trend', async () => {
  await post(`${empty.url}/produce`, { topic: 'late', value: 'x', timestamp: Date.now() - 14_500_000 });
  await post(`${empty.url}/groups/sleeper/offsets`, { topic: 'late', to: 'earliest' });
  await onPage(`${empty.url}/#/groups/sleeper`, async (page) => {
    await page.getByText('4 hours behind, no recent commits').waitFor({ timeout: 40_000 });
    await page.locator('.plot', { hasText: 'Lag' }).getByText('1', { exact: true }).waitFor();
    await seriousOn(page, 'a stopped group');
    await page.goto(`${empty.url}/#/groups`);
    await page.getByRole('row', { name: /^sleeper .* 4 hours behind/ }).waitFor();
  });
});

fullTest('the cluster page shows a mirror with its lag, and what it does not copy', async () => {
  const broker = await scenarioBroker({ http: true });
  await post(`${empty.url}/produce`, {
    topic: 'invoices',
    records: [{ value: 'now' }, { value: 'later', delayMs: 3_600_000 }],
  });
  const start = ['mirror', 'start', 'old', '--from', empty.address, '--topics', 'invoices', '-b', broker.address];
  await outputOf(samsaCommand(...start));
  await onPage(`${broker.url}/#/cluster`, async (page) => {
    await page.getByText(`From ${empty.address}: mirroring`).waitFor();
    await page.getByRole('row', { name: 'invoices mirroring 1 0' }).waitFor();
    await page.getByText('the source has 1 delayed message waiting').waitFor();
    await seriousOn(page, 'a mirror');
    await page.setViewportSize({ width: 360, height: 700 });
    await fitsWindow(page, 'a mirror');
  });
});

test('every page fits a narrow window', () => onEveryPage({ viewport: { width: 360, height: 700 } }, fitsWindow));

fullTest('axe-core finds no serious violations in light mode', () => onEveryPage({ colorScheme: 'light' }, seriousOn));

fullTest('axe-core finds no serious violations in dark mode', () => onEveryPage({ colorScheme: 'dark' }, seriousOn));

test('a queue shows pending and failing messages, and a dead letter is requeued', async () => {
  const broker = await scenarioBroker({ http: true });
  onTestFinished(await startQueue(broker));
  await onPage(broker.url, async (page) => {
    const figures = async () => (await page.locator('.figure-value').allTextContents()).join(' ');
    await page.getByRole('link', { name: 'Queues' }).click();
    await page.getByRole('link', { name: 'emails', exact: true }).click();
    await until('the figures', async () => (await figures()) === '1,270 16 2 0 3');
    const letter = page.getByRole('row').filter({ hasText: 'edsger@' });
    await letter.getByText('Error: the mail server is busy').waitFor();
    await seriousOn(page, 'a queue');
    await letter.getByRole('checkbox').check();
    await page.getByRole('button', { name: 'Retry selected' }).click();
    await page.getByRole('dialog').getByRole('button', { name: 'Retry' }).click();
    await letter.waitFor({ state: 'detached' });
    await page.locator('.figure.is-danger').getByText('2', { exact: true }).waitFor();
    await page.setViewportSize({ width: 360, height: 700 });
    await fitsWindow(page, 'a narrow queue');
  });
});

fullTest('a topic can be created with configs, and deleted', () =>
  onPage(
    large.url,
    async (page) => {
      await page.getByRole('button', { name: 'New topic' }).click();
      await page.getByLabel('Name').fill('parcels');
      await page.getByLabel('Partitions').fill('3');
      await page.getByLabel('Configs').fill('retention.ms=1 hour');
      await seriousOn(page, 'the form of a topic');
      await page.getByRole('button', { name: 'Create' }).click();
      await page.getByText('0 records in 3 partitions').waitFor();
      await page.getByText('No records here').waitFor();
      await page.getByRole('tab', { name: 'Configs' }).click();
      await page.getByRole('row', { name: 'retention.ms 1 hour this topic' }).waitFor();
      await page.getByRole('button', { name: 'Delete', exact: true }).click();
      await page.getByRole('img', { name: 'Danger' }).waitFor();
      await seriousOn(page, 'deleting a topic');
      await page.getByRole('button', { name: 'Delete topic' }).click();
      await page.getByRole('heading', { name: 'Topics' }).waitFor();
      await page.getByRole('link', { name: 'parcels' }).waitFor({ state: 'detached' });
    },
    // Allow 404 responses, because the page may request the topic while the topic is being deleted.
    { permits: (fault) => /status of 404/.test(fault) },
  ),
);

fullTest('a record can be sent, searched for and resent', () =>
  onPage(`${large.url}/#/topics/${largeTopic}`, async (page) => {
    await page.getByRole('button', { name: 'Send record' }).click();
    const dialog = page.getByRole('dialog');
    // The topic has a value schema, which the broker would use.
    await dialog.getByLabel('Value is').selectOption('text');
    await dialog.getByLabel('Key', { exact: true }).fill('needle-key');
    await dialog.getByLabel('Value', { exact: true }).fill('{"amount":12345678901234567890,"note":"a needle"}');
    await dialog.getByRole('button', { name: 'Add header' }).click();
    await dialog.getByLabel('Header name').fill('trace');
    await dialog.getByLabel('Header value').fill('Needle-Header');
    await dialog.getByLabel('Partition').selectOption('4');
    await seriousOn(page, 'the form of a record');
    await dialog.getByRole('button', { name: 'Send', exact: true }).click();
    await page.getByText(/Sent to partition 4, offset \d+/).waitFor();

    const search = page.getByRole('searchbox', { name: 'Search in keys' });
    await search.fill('needle-header');
    await search.press('Enter');
    await page.getByRole('row', { name: 'needle-key' }).getByRole('button').click();
    const details = page.getByRole('complementary');
    await details.getByText('12345678901234567890').waitFor();
    await details.getByText('Needle-Header').waitFor();
    await seriousOn(page, 'a record');

    await details.getByRole('button', { name: 'Send again' }).click();
    assert.equal(await dialog.getByLabel('Header value').inputValue(), 'Needle-Header');
    await dialog.getByLabel('Value', { exact: true }).fill('changed');
    await dialog.getByRole('button', { name: 'Send', exact: true }).click();
    await page.getByRole('cell', { name: 'changed' }).waitFor();
  }),
);

fullTest('a validation error is shown until the input changes', () =>
  onPage(
    `${large.url}/#/topics/${largeTopic}?from=offset&partition=0`,
    async (page) => {
      const offset = page.getByLabel('Offset', { exact: true });
      for (const wrong of ['-5', '1.5', '1e23']) {
        await offset.fill(wrong);
        await offset.press('Enter');
        assert.equal(await offset.getAttribute('aria-invalid'), 'true', wrong);
      }
      await offset.fill('999999999');
      await offset.press('Enter');
      await page.getByText(/has no offset 999,999,999 yet\. Its offsets are 0 to/).waitFor();
      await page.goto(`${large.url}/#/topics`);
      await page.getByRole('button', { name: 'New topic' }).click();
      const failure = page.getByRole('dialog').getByRole('alert');
      await page.getByLabel('Name').fill(largeTopic);
      await page.getByRole('button', { name: 'Create' }).click();
      await failure.waitFor();
      await page.getByLabel('Name').fill('other');
      await failure.waitFor({ state: 'detached' });
    },
    { permits: (fault) => /status of 409/.test(fault) },
  ),
);

fullTest('sending a record does not recreate a deleted topic', async () => {
  await post(`${empty.url}/topics`, { name: 'brief' });
  const work = async (page: Page) => {
    await page.getByText('No records here').waitFor();
    await fetch(`${empty.url}/topics/brief`, { method: 'DELETE' });
    await page.getByRole('button', { name: 'Send record' }).click();
    await page.getByRole('button', { name: 'Send', exact: true }).click();
    await page.getByRole('dialog').getByText('there is no topic brief').waitFor();
    assert.equal((await fetch(`${empty.url}/topics/brief`)).status, 404);
  };
  await onPage(`${empty.url}/#/topics/brief`, work, { permits: (fault) => /status of 404/.test(fault) });
});

fullTest('a search reads the whole topic, shows its progress, and can be stopped', () =>
  onPage(`${large.url}/#/topics/${largeTopic}?search=not-there`, async (page) => {
    await page.getByText(/0 records found, [1-9][\d,]* of 1,000,\d+ searched/).waitFor();
    await page.getByRole('button', { name: 'Stop' }).click();
    await page.getByRole('button', { name: 'Continue search' }).waitFor();
  }),
);

fullTest('a field search keeps its time range in the URL, and the results can be downloaded', async () => {
  const records = ['Kraków', 'Kraków', 'Lyon', 'Kraków', 'Kraków'].map((city, day) => ({
    timestamp: Date.UTC(2020, 0, 1 + day, 12),
    value: { json: { day, customer: { city } } },
  }));
  await post(`${empty.url}/produce`, { topic: 'visits', records });
  const choose = async (page: Page) => {
    await page.getByLabel('Order').selectOption('time');
    await page.getByLabel('From', { exact: true }).fill('2020-01-02T20:00');
    await page.getByLabel('Until').fill('2020-01-05T20:00');
    await page.getByRole('searchbox').fill('customer.city:kraków /"day":\\d/');
    await page.keyboard.press('Enter');
    await page.getByText('2 records found').waitFor();
    await page.getByRole('button', { name: 'How to search' }).click();
    await seriousOn(page, 'a search');
    return page.url();
  };
  const address = await onPage(`${empty.url}/#/topics/visits`, choose, { timezoneId: 'Asia/Tokyo' });
  const download = async (page: Page) => {
    const [file] = await Promise.all([page.waitForEvent('download'), page.getByText('JSON lines').click()]);
    const lines = readFileSync(await file.path(), 'utf8')
      .trim()
      .split('\n');
    assert.deepEqual(
      lines.map((line) => JSON.parse(line).offset),
      [1, 3],
    );
  };
  await onPage(address, download, { timezoneId: 'America/Denver' });
});

fullTest('a live tail shows records as they are written', () =>
  onPage(`${large.url}/#/topics/pricing.alerts`, async (page) => {
    await page.getByRole('button', { name: 'Live' }).click();
    await page.locator('[aria-pressed=true]').waitFor();
    const records = Array.from({ length: 2000 }, (_, index) => ({ partition: 0, value: `tick ${index}` }));
    await post(`${large.url}/produce`, { topic: 'pricing.alerts', records });
    await page.getByRole('cell', { name: 'tick 1999' }).waitFor();
    // Messages that no longer fit in the live list can still be viewed.
    await page.getByRole('button', { name: 'Live' }).click();
    await page.getByRole('button', { name: 'Older records' }).click();
    await page.getByRole('cell', { name: 'tick 1490' }).waitFor();
  }),
);

fullTest('groups of all types show their members', async () => {
  const broker = await scenarioBroker({ http: true, settings: sampleSettings });
  const raw = await Raw.connect(broker.address);
  onTestFinished(() => raw.close());
  await makeSampleGroups(raw.request);
  await onPage(`${broker.url}/#/groups`, async (page) => {
    for (const [group, type, member] of [
      ['old', 'classic', /bills 0$/],
      ['moving', 'consumer', /first 2 orders 0-3 → orders 0-1/],
      ['counts', 'streams', /counter \d+ 0_0 1_0/],
    ] as const) {
      await page.goto(`${broker.url}/#/groups`);
      await page
        .getByRole('row', { name: `${group} ${type}` })
        .getByRole('link')
        .click();
      await page.getByRole('table', { name: 'Members' }).getByRole('row', { name: member }).waitFor();
      if (type !== 'classic') await seriousOn(page, `a ${type} group`);
    }
    await page.setViewportSize({ width: 360, height: 700 });
    await fitsWindow(page, 'a narrow streams group');
  });
});

test('group offsets are previewed and reset', () =>
  onPage(`${large.url}/#/groups/shop-reporting`, async (page) => {
    await page.getByRole('button', { name: 'Reset offsets' }).click();
    const dialog = page.getByRole('dialog');
    assert.ok(await dialog.getByRole('button', { name: 'Reset', exact: true }).isDisabled(), 'nothing is preselected');
    await dialog.getByLabel('To', { exact: true }).selectOption('earliest');
    await dialog.getByRole('cell', { name: '0', exact: true }).first().waitFor();
    await seriousOn(page, 'the form of a reset');
    await dialog.getByRole('button', { name: /^Reset \d+ offset/ }).click();
    await page
      .getByText(/^Reset \d+ offset/)
      .and(page.locator('.notices p'))
      .waitFor();
    const { offsets } = await fetchJson<BodyOf<'groupDetails'>>(`${large.url}/groups/shop-reporting`);
    assert.ok(offsets.every(({ offset }) => offset === 0));
  }));

fullTest('the console is usable by keyboard alone', () =>
  onPage(large.url, async (page) => {
    const focused = () => page.evaluate<string>('document.activeElement.textContent');
    await page.locator('h1:focus').waitFor();
    await page.getByRole('link', { name: 'accounts.alerts', exact: true }).waitFor();
    for (let tabs = 0; tabs < 5; tabs++) await page.keyboard.press('Tab');
    const topic = await page.locator('tbody a').first().textContent();
    assert.equal(await focused(), topic, 'five tabs reach the first topic');
    await page.keyboard.press('/');
    await page.keyboard.type(largeTopic);
    await page.getByRole('link', { name: 'accounts.orders', exact: true }).waitFor({ state: 'detached' });
    await page.keyboard.press('Enter');
    await page
      .getByRole('button', { name: /^Offset/ })
      .first()
      .waitFor();
    assert.match(await focused(), new RegExp(largeTopic), 'the heading has the focus after navigation');
    await page.keyboard.press('ArrowDown');
    const first = await focused();
    assert.match(first, /^Offset [\d,]+$/, 'the arrow keys work immediately');
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: first }).waitFor();
    await page.keyboard.press('ArrowDown');
    const second = await focused();
    assert.notEqual(second, first);
    await page.getByRole('heading', { name: second }).waitFor();
    await page.keyboard.press('Escape');
    await page.getByRole('complementary').waitFor({ state: 'detached' });
    assert.equal(await focused(), second, 'the list has the focus again');
  }),
);

test('markup and scripts are shown as text', async () => {
  const record = {
    key: hostile,
    value: `{"a":"${hostile.replaceAll('"', '\\"')}"}`,
    headers: { [hostile]: hostile },
  };
  await post(`${empty.url}/produce`, { topic: 'hostile', ...record });
  await post(`${empty.url}/groups/${encodeURIComponent(hostile)}/offsets`, { topic: 'hostile', to: 'earliest' });
  await onPage(`${empty.url}/#/topics/hostile`, async (page) => {
    await page.getByRole('cell', { name: hostile }).first().waitFor();
    await page.getByRole('button', { name: 'Offset 0' }).click();
    await page.getByRole('complementary').getByText(hostile).first().waitFor();
    await page.goto(`${empty.url}/#/groups`);
    await page.getByRole('link', { name: hostile }).click();
    await page.getByRole('heading', { name: hostile }).waitFor();
    assert.equal(await page.locator('img, main script').count(), 0);
  });
});

fullTest('invisible characters are shown', async () => {
  const value = 'invoice\u202egnp.exe';
  await post(`${empty.url}/produce`, { topic: 'hidden', value });
  await onPage(`${empty.url}/#/topics/hidden`, async (page) => {
    await page.getByRole('cell', { name: /^invoice\\u202e/ }).waitFor();
    await page.getByRole('button', { name: 'Offset 0' }).click();
    const shown = page.getByRole('region', { name: 'Value' }).locator('pre');
    await shown.waitFor();
    assert.equal(await shown.textContent(), value, 'the original is copied');
    await seriousOn(page, 'hidden characters');
  });
});

fullTest('the URL links to the open record', () =>
  onPage(
    `${large.url}/#/topics/${largeTopic}`,
    async (page) => {
      const details = page.getByRole('complementary');
      const list = page.url();
      const first = page.getByRole('button', { name: /^Offset/ }).first();
      await first.click();
      await page.getByRole('button', { name: 'Next record' }).click();
      const message = await details.getAttribute('aria-label');
      await page.reload();
      assert.equal(await details.getAttribute('aria-label'), message);
      await page.goBack();
      await details.waitFor({ state: 'detached' });
      assert.equal(page.url(), list);
      await first.click();
      await page.getByRole('button', { name: 'Close the record' }).click();
      await details.waitFor({ state: 'detached' });
      assert.equal(page.url(), list);
    },
    { viewport: { width: 360, height: 700 } },
  ),
);

fullTest('a 1 MB record does not freeze the page', async () => {
  const value = JSON.stringify(
    Array.from({ length: 17_000 }, (_, id) => ({ id, text: 'a text of thirty letters, about' })),
  );
  await post(`${empty.url}/produce`, { topic: 'large', value: value.slice(0, -1) });
  await post(`${empty.url}/produce`, { topic: 'large', value });
  await onPage(`${empty.url}/#/topics/large`, async (page) => {
    for (const offset of [1, 0]) {
      await page.getByRole('button', { name: `Offset ${offset}`, exact: true }).click();
      const startedMs = performance.now();
      await page.getByRole('heading', { name: `Offset ${offset}` }).waitFor();
      await page.getByRole('region', { name: 'Value' }).getByText('a text of thirty').first().waitFor();
      const ms = performance.now() - startedMs;
      assert.ok(ms < 2 * STALL_MS, `it took ${ms} ms`);
    }
  });
});

test('a user with few permissions sees what is denied, and can use the rest', async () => {
  const { url } = await scenarioBroker({ http: true, settings: aclSettings });
  const admin = { authorization: `Basic ${btoa('admin:secret')}` };
  const { data } = await fetchJson<{ data: { cluster_id: string }[] }>(`${url}/v3/clusters`, { headers: admin });
  await post(`${url}/produce`, { topic: 'orders', value: 'tea' }, admin);
  await post(`${url}/produce`, { topic: 'salaries', value: 'a lot' }, admin);
  const permits = (fault: string) => /status of 40[13]/.test(fault);
  const alice = { permits, httpCredentials: { username: 'alice', password: 'secret' } };
  await onPage(url, (page) => page.getByText('no topics that you are authorized to see').waitFor(), alice);
  const acl = { resource_type: 'TOPIC', resource_name: 'orders', pattern_type: 'LITERAL' };
  const right = { principal: 'User:alice', host: '*', operation: 'READ', permission: 'ALLOW' };
  await post(`${url}/v3/clusters/${data[0]!.cluster_id}/acls`, { ...acl, ...right }, admin);
  const work = async (page: Page) => {
    await page.getByText('1 topic', { exact: true }).waitFor();
    await page.getByRole('link', { name: 'orders' }).click();
    await page.getByRole('cell', { name: 'tea' }).waitFor();
    await page.getByRole('button', { name: 'Send record' }).click();
    await page.getByRole('button', { name: 'Send', exact: true }).click();
    await page.getByText('You are not authorized').waitFor();
    await page.getByRole('button', { name: 'Cancel' }).click();
    await page.getByRole('link', { name: 'Cluster' }).click();
    await page.getByText('You are not authorized').waitFor();
  };
  await onPage(url, work, alice);
});

fullTest('http.console=read-only hides the editing controls', async () => {
  const { url } = await scenarioBroker({ http: true, settings: ['http.console=read-only'] });
  await post(`${url}/produce`, { topic: 'orders', value: 'tea' });
  await onPage(url, async (page) => {
    await page.getByRole('link', { name: 'orders' }).click();
    await page.getByRole('button', { name: 'Offset 0' }).click();
    await page.getByRole('heading', { name: 'Offset 0' }).waitFor();
    assert.equal(await page.getByRole('button', { name: /send|delete|empty|new topic/i }).count(), 0);
    for (const hash of ['topics/orders/partitions', 'topics/orders/configs', 'cluster/configs']) {
      await page.goto(`${url}/#/${hash}`);
      await page.getByRole('columnheader', { name: hash.endsWith('configs') ? 'Description' : 'Replicas' }).waitFor();
      assert.equal(await page.locator('[role=tabpanel] button:not(th button)').count(), 0, hash);
    }
  });
});

fullTest('a tiered topic shows local and remote storage', async () => {
  const settings = [
    `samsa.remote.storage=${pathToFileURL(temporaryDirectory('console-tier'))}`,
    'log.segment.bytes=1048576',
    'log.local.retention.bytes=1',
  ];
  const { url } = await scenarioBroker({ http: true, settings });
  await post(`${url}/topics`, { name: 'archive' });
  for (let at = 0; at < 3; at++) await post(`${url}/produce`, { topic: 'archive', value: 'x'.repeat(600_000) });
  await onPage(`${url}/#/topics/archive/partitions`, async (page) => {
    await page.getByRole('row', { name: /0 to 1 2 to 2$/ }).waitFor();
    await page.getByText(/In remote storage: 1\.\d+ MB/).waitFor();
    await seriousOn(page, 'a tiered topic');
  });
});

async function onEveryPage(options: PageOptions, check: (page: Page, name: string) => Promise<void>) {
  await onPage(
    large.url,
    async (page) => {
      for (const [name, hash] of Object.entries(pages)) {
        await page.goto(`${large.url}/${hash}`);
        await page
          .locator(loaded[name] ?? 'table tbody tr')
          .first()
          .waitFor();
        await check(page, `${name}, ${options.colorScheme ?? 'narrow'}`);
      }
    },
    options,
  );
}
