/** `promtool check metrics` on a broker that has served producers, a group and a queue. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'vitest';
import { exec, outputOf, samsaCommand } from '../harness/commands.ts';
import { post } from '../harness/http.ts';
import { unpackDebian } from '../harness/install.ts';
import { useBroker } from '../harness/suite.ts';

/** Names that come from other exporters are fixed by the dashboards that query them. */
const BORROWED_NAME =
  /^(kafka|jvm|nodejs|process)_\w+ (metric names should|.* should (not )?have "_(total|count|sum)" suffix|use base unit)/;

// Before Debian 13, promtool is part of Prometheus.
const unpacked = unpackDebian('promtool', 'prometheus');

const broker = await useBroker({ http: true });

test('every sample fits the type of its family', async () => {
  await post(`${broker.url}/produce`, { topic: 'orders', value: 'tea' });
  await outputOf(
    samsaCommand('consume', 'orders', '--group', 'billing', '-o', 'earliest', '--count', '1', '-b', broker.address),
  );
  await post(`${broker.url}/queues/orders/receive`, {});

  const input = await (await fetch(`${broker.url}/metrics`)).text();
  const { out, err } = await exec([join(unpacked, 'usr/bin/promtool'), 'check', 'metrics'], { input });
  const problems = (out + err).split('\n').filter((line) => line !== '' && !BORROWED_NAME.test(line));
  assert.deepEqual(problems, []);
});
