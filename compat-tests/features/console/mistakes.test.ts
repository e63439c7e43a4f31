/** Tests in Chromium that the console shows what is true, and does what it showed, when users or the network slip. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { Consumer } from '@platformatic/kafka';
import type { Page } from 'playwright-core';
import { afterAll, onTestFinished, test } from 'vitest';
import { outputOf, samsaCommand } from '../../harness/commands.ts';
import { type BodyOf, fetchJson, post } from '../../harness/http.ts';
import { useBroker } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { closeBrowser, fitsWindow, onPage, seriousOn } from './browser.ts';

const { url, address } = await useBroker({
  http: true,
  settings: [
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users=User:ANONYMOUS',
  ],
});

afterAll(closeBrowser);

const permitsFailures = { permits: (fault: string) => /status of 4\d\d|ERR_FAILED/.test(fault) };
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const describeTopic = (name: string) => fetchJson<BodyOf<'topicDetails'>>(`${url}/topics/${name}`);
const endOf = async (topic: string) => (await describeTopic(topic)).partitions[0]!.latest;
const numbered = (length: number) => Array.from({ length }, (_, at) => `${at}`);
const produce = (topic: string, values: readonly string[], partition = 0) =>
  post(`${url}/produce`, { topic, records: values.map((value) => ({ value, partition })) });
const setPassword = (name: string) =>
  fetch(`${url}/users/${name}`, {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: '{"password":"secret"}',
  });

/** Adds jobs to a queue, and acknowledges each of them once. */
async function settleJobs(queue: string, jobs: number, acknowledgement: object): Promise<void> {
  await post(`${url}/queues/${queue}/settings`, { deadLetterTopic: `dlq.${queue}` });
  await produce(queue, numbered(jobs));
  for (let settled = 0; settled < jobs;) {
    const { messages } = await post<BodyOf<'received'>>(`${url}/queues/${queue}/receive?max=100&wait=1000`);
    const receipts = messages.map(({ receipt }) => receipt);
    if (receipts.length > 0) await post(`${url}/queues/${queue}/acknowledge`, { receipts, ...acknowledgement });
    settled += receipts.length;
  }
}

async function csvOf(page: Page): Promise<string[][]> {
  const [file] = await Promise.all([page.waitForEvent('download'), button(page, 'Export CSV').click({ delay: 100 })]);
  const lines = readFileSync(await file.path(), 'utf8')
    .trimEnd()
    .split('\r\n');
  return lines.slice(1).map((line) => line.split(','));
}

test('a second click on Check does not register a schema', () =>
  onPage(`${url}/#/schemas`, async (page) => {
    await page.getByRole('button', { name: 'New schema' }).click();
    await page.getByLabel('Subject').fill('twice-value');
    await page.getByLabel('Schema', { exact: true }).fill('"string"');
    for (let clicks = 0; clicks < 2; clicks++) {
      await Promise.all([page.waitForResponse(/compatibility/), button(page, 'Check').click()]);
      await page.getByText('The schema is valid').waitFor();
    }
    assert.deepEqual(await fetchJson(`${url}/subjects`), []);

    await button(page, 'Register').click();
    await page.getByText('Avro, 1 version').waitFor();
  }));

test('a second Enter does not apply a preview, and a preview that is out of date is shown again', async () => {
  await post(`${url}/topics`, { name: 'grow-a', partitions: 1 });
  await onPage(
    `${url}/#/cluster/operations`,
    async (page) => {
      await button(page, 'Change topics').click();
      const dialog = page.getByRole('dialog');
      await dialog.getByLabel('Topics').fill('grow-*');
      await dialog.getByLabel('Partitions').fill('12');
      for (let presses = 0; presses < 2; presses++) {
        await dialog.locator('[type=submit]:enabled').waitFor();
        await Promise.all([page.waitForResponse(/topics$/), page.keyboard.press('Enter')]);
        await dialog.getByText('grow-a: partitions 1 → 12').waitFor();
      }
      await dialog.locator('[type=submit]:enabled').waitFor();

      await post(`${url}/topics`, { name: 'grow-b', partitions: 1 });
      await button(page, 'Change').and(dialog.getByRole('button')).click();
      await dialog.getByText('has changed since the preview').waitFor();
      await dialog.getByText('grow-b: partitions 1 → 12').waitFor();
      assert.equal((await describeTopic('grow-a')).partitions.length, 1);

      await button(page, 'Change').and(dialog.getByRole('button')).click();
      await until('the partitions', async () => (await describeTopic('grow-b')).partitions.length === 12);
    },
    permitsFailures,
  );
});

test('a reset applies the offsets of its preview', async () => {
  await produce('moving', numbered(10));
  await post(`${url}/groups/mover/offsets`, { topic: 'moving', to: 'earliest' });
  await onPage(`${url}/#/groups/mover`, async (page) => {
    await button(page, 'Reset offsets').click();
    await page.getByLabel('To', { exact: true }).selectOption('latest');
    await page.getByRole('dialog').getByRole('row', { name: 'moving 0 0 10' }).waitFor();
    await page.getByText('only the topics in which it has committed are known').waitFor();
    await produce('moving', numbered(90));
    await button(page, 'Reset 1 offset').click();
    await page.getByText('90 offsets behind').waitFor();
  });
});

test('a reset counts the last offsets from the end, and an offset from the start', async () => {
  await produce('counting', numbered(10));
  await post(`${url}/groups/counter/offsets`, { topic: 'counting', to: 'earliest' });
  await onPage(`${url}/#/groups/counter`, async (page) => {
    await button(page, 'Reset offsets').click();
    const dialog = page.getByRole('dialog');
    await dialog.getByLabel('To', { exact: true }).selectOption('offset');
    await dialog.getByLabel('Offset', { exact: true }).fill('2');
    await dialog.getByRole('row', { name: 'counting 0 0 2' }).waitFor();
    await dialog.getByLabel('To', { exact: true }).selectOption('last');
    await dialog.getByLabel('Offsets per partition').fill('3');
    await dialog.getByRole('row', { name: 'counting 0 0 7' }).waitFor();
  });
});

test.each(['classic', 'consumer'] as const)(
  'a reset covers a topic in which a %s member has not committed',
  async (protocol) => {
    const topics = [`orders-${protocol}`, `refunds-${protocol}`];
    const records = [3, 3, 0].map((hours) => ({ value: `${hours}h`, timestamp: Date.now() - hours * 3_600_000 }));
    for (const topic of topics) await post(`${url}/produce`, { topic, records });
    await post(`${url}/groups/${protocol}/offsets`, { topic: topics[0], to: 'latest' });
    const consumer = new Consumer({
      bootstrapBrokers: [address],
      clientId: 'billing',
      groupId: protocol,
      groupProtocol: protocol,
    });
    onTestFinished(() => consumer.close(true));
    await consumer.consume({ topics, mode: 'committed', fallbackMode: 'latest', autocommit: false });

    await onPage(`${url}/#/groups/${protocol}`, async (page) => {
      await page.getByRole('row', { name: topics[1]! }).first().waitFor();
      await button(page, 'Reset offsets').click();
      await page.getByLabel('To', { exact: true }).selectOption('offset');
      await page.getByLabel('Offset', { exact: true }).fill('-5');
      await page.getByText('Enter a whole number, 0 or more').waitFor();
      await page.getByLabel('To', { exact: true }).selectOption('time');
      await page.getByText('The group skips 2 offsets').waitFor();
      await page.getByText('Stop them first').waitFor();

      await consumer.close(true);
      await button(page, 'Reset 2 offsets').click();
      await page.getByRole('dialog').waitFor({ state: 'detached' });
    });
    const options = ['-G', protocol, '-o', 'latest', '-e', '-f', '%t %s\\n', '-b', address];
    const output = await outputOf(samsaCommand('consume', ...topics, ...options));
    assert.deepEqual(
      output.trim().split('\n').sort(),
      topics.map((topic) => `${topic} 0h`),
    );
  },
);

test('a confirmation whose response is lost can be repeated, and reports what it did', async () => {
  await settleJobs('unanswered', 2, { outcome: 'reject' });
  const work = async (page: Page) => {
    await page.getByRole('checkbox').nth(1).waitFor();
    await button(page, 'Discard all').click();
    await page.getByText('Discard 2 dead letters').waitFor();
    await page.route(/discard$/, (route) => route.fetch().then(() => route.abort()), { times: 1 });
    await button(page, 'Discard').click();
    await page.getByText('The change may have been applied').waitFor();
    await button(page, 'Discard').click();
    await page.getByText('2 dead letters discarded').waitFor();
  };
  await onPage(`${url}/#/queues/unanswered`, work, permitsFailures);
});

test('a long topic name leaves space for the error, and the pager follows Retry all', async () => {
  const queue = 'long-name.'.repeat(12);
  await settleJobs(queue, 52, { outcome: 'reject' });
  await onPage(`${url}/#/queues/${queue}`, async (page) => {
    await page.getByText('1 to 50 of 52').waitFor();
    assert.ok((await page.locator('.handler-error').first().boundingBox())!.width > 150);
    await button(page, 'Next page').click();
    await page.getByText('51 to 52 of 52').waitFor();
    await button(page, 'Retry all').click();
    await page.getByText('Retry 52 dead letters').waitFor();
    await settleJobs(queue, 51, { outcome: 'reject' });
    await button(page, 'Retry').click();
    await page.getByText('1 to 50 of 51').waitFor();
  });
});

test('every page counts the retries of a queue, and deleting it names them', async () => {
  await settleJobs('mail', 3, { outcome: 'release', delayMs: 600_000 });
  await onPage(`${url}/#/queues`, async (page) => {
    await page.getByRole('row', { name: /^mail .*0 0 3 3 0$/ }).waitFor();
    await seriousOn(page, 'queues');
    await page.goto(`${url}/#/groups`);
    await page
      .getByRole('row', { name: /^mail share \w+ \d 3/ })
      .getByRole('link')
      .click();
    await page.locator('.figure', { hasText: 'Retrying' }).getByText('3', { exact: true }).waitFor();

    await button(page, 'Reset offsets').click();
    await page.getByText('Retries that are already scheduled still run').waitFor();
    assert.equal(await page.getByRole('dialog').getByText('samsa.retry').count(), 0);
    await button(page, 'Cancel').click();
    await button(page, 'Delete').click();
    await page.getByText('The pending retries of 3 records will be deleted').waitFor();
  });
});

test('dead letters are counted and paged, and deleting their topic names the queue', async () => {
  await settleJobs('pay', 102, { outcome: 'reject' });
  await onPage(`${url}/#/queues`, async (page) => {
    await page
      .getByRole('row', { name: /^pay .* 102$/ })
      .getByRole('link')
      .click();
    for (const position of ['1 to 50', '51 to 100']) {
      await page.getByText(`${position} of 102`, { exact: true }).waitFor();
      await button(page, 'Next page').click();
    }
    await page.getByText('101 to 102 of 102').waitFor();
    for (const box of await page.getByRole('checkbox').all()) await box.check();
    await button(page, 'Discard selected').click();
    await button(page, 'Discard').click();
    await page.getByText('51 to 100 of 100').waitFor();
    await button(page, 'Previous page').click();
    await page.getByText('1 to 50 of 100', { exact: true }).waitFor();

    await page.getByRole('link', { name: 'dlq.pay', exact: true }).click();
    await page.getByRole('heading', { name: 'dlq.pay' }).waitFor();
    await button(page, 'Delete').click();
    await page.getByText('It holds the dead letters of the queue pay').waitFor();
  });
});

test.each(['', '?search=v'])('Live follows an added partition and a recreated topic (%s)', async (query) => {
  const topic = `live-${query.length}`;
  await produce(topic, ['v-old-1', 'v-old-2', 'v-old-3']);
  const work = async (page: Page) => {
    const values = async () => (await page.locator('td.value').allTextContents()).sort().join();
    await button(page, 'Live').click();
    await page.locator('[aria-pressed=true]').waitFor();

    const headers = { 'content-type': 'application/json' };
    await fetch(`${url}/topics/${topic}`, { method: 'PATCH', headers, body: '{"partitions":2}' });
    await produce(topic, ['v-added'], 1);
    await page.getByRole('cell', { name: 'v-added' }).waitFor();

    await fetch(`${url}/topics/${topic}`, { method: 'DELETE' });
    await produce(topic, ['v1', 'v2', 'v3', 'v4', 'v5']);
    await until('only the new records', async () => (await values()) === 'v1,v2,v3,v4,v5');
    await page.locator('[aria-pressed=true]').waitFor();
    await produce(topic, ['v6']);
    await page.getByRole('cell', { name: 'v6' }).waitFor();
  };
  await onPage(`${url}/#/topics/${topic}${query}`, work, permitsFailures);
});

test('a time range lists and exports messages by their own timestamps', async () => {
  const at = (time: string) => `2026-01-01T${time}:00Z`;
  const times = ['01:00', '02:10', '01:30', '04:00', '02:20'];
  await post(`${url}/topics`, { name: 'times', configs: { 'retention.ms': -1 } });
  const records = times.map((value) => ({ value, timestamp: Date.parse(at(value)) }));
  await post(`${url}/produce`, { topic: 'times', records });

  await onPage(`${url}/#/topics/times?from=time&time=${at('02:00')}&until=${at('03:00')}`, async (page) => {
    await page.locator('td.value', { hasText: '02:20' }).waitFor();
    assert.deepEqual(await page.locator('td.value').allTextContents(), ['02:10', '02:20']);
    assert.deepEqual(
      (await csvOf(page)).map((cells) => cells[4]),
      ['02:10', '02:20'],
    );
  });
});

test('Export CSV applies a search that was only typed, and says when it guards against a formula', async () => {
  await produce('phones', ['+48 123 456', 'other']);
  await onPage(`${url}/#/topics/phones`, async (page) => {
    await page.getByRole('cell', { name: 'other' }).waitFor();
    // The list's search never finishes. Only the export asks for pages of 1,000.
    await page.route(/consume(?!.*max=1000).*search/, () => {});
    await page.getByRole('searchbox').fill('123');
    assert.deepEqual(
      (await csvOf(page)).map((cells) => cells[4]),
      ["'+48 123 456"],
    );
    await page.getByText('do not run it as a formula').waitFor();
  });
});

test('Escape asks before it discards a message, and a lost response does not duplicate it', async () => {
  await post(`${url}/topics`, { name: 'once', partitions: 1 });
  const work = async (page: Page) => {
    await button(page, 'Send record').click();
    await page.getByText('will be written as text').waitFor();
    await page.getByLabel('Value', { exact: true }).fill('draft');
    const question = page.waitForEvent('dialog').then((dialog) => dialog.dismiss());
    await Promise.all([question, page.keyboard.press('Escape')]);

    await page.route('**/produce', (route) => route.fetch().then(() => route.abort()), { times: 1 });
    await button(page, 'Send').click();
    await page.getByText('may have been written').waitFor();
    await button(page, 'Send').click();
    await page.getByRole('cell', { name: 'draft' }).waitFor();
    assert.equal(await endOf('once'), 1);
  };
  await onPage(`${url}/#/topics/once`, work, permitsFailures);
});

test('a new redrive continues an abandoned one, and does not offer the schema registry’s topic', async () => {
  await post(`${url}/subjects/any-value/versions`, { schema: '"string"' });
  await post(`${url}/topics`, { name: 'target', partitions: 1 });
  await produce('source', numbered(2500));
  const open = async (page: Page) => {
    await button(page, 'Send to a topic').click();
    await page.getByRole('combobox', { name: 'Topic', exact: true }).selectOption('target');
    assert.equal(await page.locator('option[value=_schemas]').count(), 0);
  };

  const work = async (page: Page) => {
    let requests = 0;
    await page.route('**/produce', (route) => (++requests === 1 ? route.continue() : route.abort()));
    await open(page);
    await button(page, 'Send 2,500 records').click();
    await page.getByText(/Sent 1,000 of 2,500 records. Retrying/).waitFor();
    await button(page, 'Cancel').click();
    await page.getByText('The redrive stopped').waitFor();
    await page.unrouteAll();
    await page.reload();

    await open(page);
    await page.getByText('already sent 1,000 of these records to target').waitFor();
    await page.getByText('Up to 1,000 records may have been written').waitFor();
    await page.setViewportSize({ width: 360, height: 800 });
    await fitsWindow(page, 'a repeated redrive');
    await seriousOn(page, 'a repeated redrive');
    await button(page, 'Send the remaining 1,500 records').click();
    await page.getByText('Sent 1,500 records to target', { exact: true }).waitFor();
    assert.equal(await endOf('target'), 2500);

    await open(page);
    await page.getByRole('switch', { name: 'Send them again' }).check();
    await button(page, 'Send 2,500 records').click();
    await until('the copies', async () => (await endOf('target')) === 5000);
  };
  await onPage(`${url}/#/topics/source`, work, permitsFailures);
});

test('the access pages refuse an existing user and a useless ACL, and list the rules that apply to a user', async () => {
  await setPassword('ann');
  const acls = ['User:*', 'User:anna'].map((principal) => ({
    principal,
    operation: 'read',
    resource: 'topic',
    name: 't',
  }));
  await post(`${url}/acls`, { acls });

  const work = async (page: Page) => {
    const dialog = page.getByRole('dialog');
    await button(page, 'New user').click();
    await setPassword('bob');
    await dialog.getByLabel('Name').fill('bob');
    await dialog.getByLabel('Password').fill('other');
    await dialog.getByText('bob already exists').waitFor();
    await button(page, 'Cancel').click();

    await page.getByRole('row', { name: 'ann' }).getByRole('link', { name: 'ACLs' }).click();
    await page.getByRole('cell', { name: 'User:*', exact: true }).waitFor();
    assert.equal(await page.getByText('User:anna').count(), 0);

    await button(page, 'New ACL').click();
    await dialog.getByLabel('User', { exact: true }).fill('ann ');
    await dialog.getByLabel('Name', { exact: true }).fill('t');
    await dialog.getByLabel('read', { exact: true }).check();
    await dialog.getByText('has a space around its name').waitFor();
  };
  await onPage(`${url}/#/access`, work, permitsFailures);
});

test('throttled clients are listed under their heading', () =>
  onPage(url, async (page) => {
    const client = {
      user: 'ann',
      clientId: '',
      ip: '',
      quota: 'producer_byte_rate',
      limit: 1,
      rate: 2,
      throttleMs: 1000,
    };
    await page.route('**/cluster/throttled', (route) =>
      route.fulfill({ json: { clients: [{ ...client, broker: 1 }] } }),
    );
    await page.goto(`${url}/#/access/quotas`);
    await page.getByRole('heading', { name: 'Throttled clients', exact: true }).waitFor();
  }));

test('a deleted topic shows no messages, and its successor shows and resends only its own', async () => {
  await produce('again', ['OLD']);
  const work = async (page: Page) => {
    const details = page.getByRole('complementary');
    await page.locator('.row-link').click();
    await details.getByText('OLD').waitFor();

    await fetch(`${url}/topics/again`, { method: 'DELETE' });
    await details.waitFor({ state: 'hidden' });
    assert.equal(await button(page, 'Send record').count(), 0);

    await produce('again', ['NEW']);
    await details.getByText('NEW').waitFor();
    await button(page, 'Send again').click();
    assert.equal(await page.getByRole('textbox', { name: 'Value', exact: true }).inputValue(), 'NEW');
  };
  await onPage(`${url}/#/topics/again`, work, permitsFailures);
});

test('a resend after a lost response reports that the topic was emptied, and writes to a recreated one', async () => {
  await post(`${url}/topics`, { name: 'lost', partitions: 1 });
  const work = async (page: Page) => {
    const loseResponse = async (value: string) => {
      await button(page, 'Send record').click();
      await page.getByText('will be written as text').waitFor();
      await page.getByRole('textbox', { name: 'Value', exact: true }).fill(value);
      await page.route('**/produce', (route) => route.fetch().then(() => route.abort()), { times: 1 });
      await button(page, 'Send').click();
      await page.getByText('may have been written').waitFor();
    };

    await loseResponse('emptied');
    await fetch(`${url}/topics/lost/messages`, { method: 'DELETE' });
    await button(page, 'Send').click();
    await page.getByText('was written at offset 0, and has since been deleted').waitFor();
    await button(page, 'Send').click();
    await page.getByText('Sent to partition 0, offset 1').waitFor();

    await loseResponse('recreated');
    await fetch(`${url}/topics/lost`, { method: 'DELETE' });
    await post(`${url}/topics`, { name: 'lost', partitions: 1 });
    await button(page, 'Send').click();
    await page.getByRole('cell', { name: 'recreated' }).waitFor();
    assert.equal(await endOf('lost'), 1);
  };
  await onPage(`${url}/#/topics/lost`, work, permitsFailures);
});

test('a deleted group shows no offsets or buttons, after the back button or while it is open', async () => {
  await produce('left', ['a']);
  const create = () => post(`${url}/groups/leaver/offsets`, { topic: 'left', to: 'earliest' });
  await create();
  const work = async (page: Page) => {
    const offsets = page.getByRole('table', { name: 'Offsets' });
    const isGone = async () => {
      await page.getByText('group leaver not found').waitFor();
      assert.equal(await offsets.or(button(page, 'Reset offsets')).count(), 0);
    };

    await button(page, 'Delete').click();
    await button(page, 'Delete group').click();
    await page.getByRole('heading', { name: 'Groups', exact: true }).waitFor();
    await page.goBack();
    await isGone();

    await create();
    await offsets.waitFor();
    await fetch(`${url}/groups/leaver`, { method: 'DELETE' });
    await isGone();
  };
  await onPage(`${url}/#/groups/leaver`, work, permitsFailures);
});

test('Live and the search survive a search that changes while the list loads, and a visit to another tab', async () => {
  await produce('steady', ['one', 'two']);
  await onPage(`${url}/#/topics/steady`, async (page) => {
    const live = page.locator('[aria-pressed=true]');
    const search = async (text: string) => {
      await page.getByRole('searchbox').fill(text);
      await page.keyboard.press('Enter');
    };
    await button(page, 'Live').click();
    await live.waitFor();

    await page.route(/search=one/, () => {});
    await Promise.all([page.waitForRequest(/search=one/), search('one')]);
    await search('two');
    await live.waitFor();

    await page.getByRole('tab', { name: 'Configs' }).click();
    await page.getByRole('tab', { name: 'Records' }).click();
    await live.waitFor();
    await produce('steady', ['three', 'two more']);
    await page.getByRole('cell', { name: 'two more' }).waitFor();
    assert.deepEqual(await page.locator('td.value').allTextContents(), ['two more', 'two']);
  });
});

test('Send again keeps the order of headers, and an edit keeps CRLF', async () => {
  const headers = ['a', 'b', 'a', '7'].map((key, at) => ({ key, value: `${at}\r\n` }));
  await post(`${url}/produce`, { topic: 'crlf', key: 'k\r\nk', value: 'x\r\ny', headers });
  await onPage(`${url}/#/topics/crlf?message=0:0`, async (page) => {
    await button(page, 'Send again').click();
    const fields = ['Key', 'Value', 'Header value'].map((name) => page.getByRole('textbox', { name, exact: true }));
    for (const field of fields) {
      await field.first().press('Control+Home');
      await page.keyboard.type('<>');
    }
    await button(page, 'Send').click();
    await page.getByText('Sent to partition 0, offset 1').waitFor();
  });

  const { messages } = await fetchJson<BodyOf<'page'>>(`${url}/consume?topic=crlf&partition=0&offset=1&raw=true`);
  assert.partialDeepStrictEqual(messages, [{ key: '<>k\r\nk', value: '<>x\r\ny' }]);
  assert.deepEqual(messages[0]!.headers, headers.with(0, { key: 'a', value: '<>0\r\n' }));
});

test('a queue lists the jobs that await a retry', async () => {
  await settleJobs('sms', 3, { outcome: 'release', delayMs: 600_000 });
  await onPage(`${url}/#/queues/sms`, async (page) => {
    for (const offset of [0, 1, 2]) {
      await page.getByRole('row', { name: new RegExp(`^sms 0:${offset} 1 .*next attempt in`) }).waitFor();
    }
  });
});

test('a reset names the time zone of its time', async () => {
  await produce('zoned', ['a']);
  await post(`${url}/groups/zoned/offsets`, { topic: 'zoned', to: 'earliest' });
  const work = async (page: Page) => {
    await button(page, 'Reset offsets').click();
    await page.getByLabel('To', { exact: true }).selectOption('time');
    await page.locator('[type=datetime-local]').fill('2026-07-01T12:00');
    await page.getByText('Europe/Berlin, GMT+2').waitFor();
  };
  await onPage(`${url}/#/groups/zoned`, work, { timezoneId: 'Europe/Berlin' });
});

test('the access pages refuse a quota and a user that match nobody, and correct an evident one', () =>
  onPage(
    `${url}/#/access/quotas`,
    async (page) => {
      const dialog = page.getByRole('dialog');
      await button(page, 'New quota').click();
      await dialog.getByLabel('User', { exact: true }).fill('default');
      await dialog.getByLabel('Writes').fill('10 MB');
      await dialog.getByText('For the default quota, write <default>').waitFor();
      await dialog.getByLabel('User', { exact: true }).fill('User:carol ');
      await button(page, 'Save').click();
      await page.getByRole('cell', { name: 'user carol', exact: true }).waitFor();

      await page.getByRole('tab', { name: 'Users' }).click();
      await button(page, 'New user').click();
      await dialog.getByLabel('Name').fill('carol ');
      await dialog.getByLabel('Password').fill('secret');
      await dialog.getByText('Write it as "carol"').waitFor();
    },
    permitsFailures,
  ));
