import { expect, test } from 'vitest';
import { Settings } from '../../../src/common/config/settings.ts';

function altered(given: Record<string, string>, changes: Record<string, string>): Settings {
  const settings = new Settings(new Map(Object.entries(given)));
  // Read the values first so that they are cached, as in a running broker. The update must then invalidate the cached
  // values.
  for (const key of [...Object.keys(given), ...Object.keys(changes)]) settings.value(key);
  return settings.with(new Map(Object.entries(changes)));
}

test('a dynamic update overrides its key and leaves other keys unchanged', () => {
  const settings = altered({ 'num.partitions': '3', 'message.max.bytes': '5' }, { 'message.max.bytes': '7' });
  expect(settings.value('message.max.bytes')).toBe(7);
  expect(settings.value('num.partitions')).toBe(3);
});

test('a dynamic update also overrides a synonym of the config that uses a different unit', () => {
  const settings = altered({ 'log.retention.hours': '2' }, { 'log.retention.minutes': '5' });
  expect(settings.originals.has('log.retention.hours')).toBe(false);
  expect(settings.value('log.retention.hours')).toBe(168);
});

test('a per-listener update does not affect other listeners', () => {
  const settings = altered(
    { 'ssl.keystore.location': '/all' },
    { 'listener.name.external.ssl.keystore.location': '/external' },
  );
  expect(settings.value('ssl.keystore.location')).toBe('/all');
});
