import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { apis } from '../../protocol/schema/requests.ts';
import { SASL_MECHANISMS } from '../../src/broker/config/security/sasl-config.ts';
import { servedApis } from '../../src/broker/dispatch/dispatcher.ts';
import { brokerHandlers, controllerHandlers } from '../../src/broker/handlers/table.ts';
import { brokerKeys } from '../../src/common/config/catalogue/broker.ts';
import { IMPLEMENTED_KEYS } from '../../src/common/config/catalogue/implemented.ts';

/** The rows that docs/reference/support.md must contain, generated from the message schemas and the handlers. */
function rows(): string[] {
  const onBrokers = new Map(servedApis(brokerHandlers).map((api) => [api.apiKey, api]));
  const onControllers = new Map(servedApis(controllerHandlers).map((api) => [api.apiKey, api]));
  return apis.map(({ request }) => {
    const name = request.name.replace(/Request$/, '');
    const onBroker = onBrokers.get(request.apiKey!);
    const onController = onControllers.get(request.apiKey!);
    const served = onBroker ?? onController;
    const versions = served === undefined ? 'not yet' : `${served.minVersion}–${served.maxVersion}`;
    const where = onController === undefined ? '' : onBroker === undefined ? 'only' : 'yes';
    return `| ${request.apiKey} | ${name} | ${versions} | ${where} |`;
  });
}

describe('docs/reference/support.md', () => {
  const text = readFileSync(new URL('../../docs/reference/support.md', import.meta.url), 'utf8');
  const kips = text
    .slice(text.indexOf('## KIP by KIP'))
    .split('\n')
    .filter((line) => /^\| \d/.test(line))
    .map((line) => line.split('|').map((cell) => cell.trim()))
    .map(([, numbers, , needs, samsa]) => ({
      numbers: numbers!,
      keys: needs!.replace(/`.*?`/g, '').match(/\d+/g) ?? [],
      configs: Array.from(needs!.matchAll(/`(.*?)`/g), ([, key]) => key!),
      samsa: samsa!,
    }));

  const served = new Set(
    [...servedApis(brokerHandlers), ...servedApis(controllerHandlers)].map(({ apiKey }) => apiKey),
  );

  it('gives each KIP a status that matches how many of its APIs are implemented', () => {
    const known = new Set(apis.map(({ request }) => request.apiKey));
    const wrong = kips.filter(({ keys, samsa }) => {
      const missing = keys.filter((key) => !served.has(Number(key)));
      if (keys.some((key) => !known.has(Number(key)))) return true;
      if (/^(served|partly: .+)$/.test(samsa)) return missing.length > 0;
      return !/^not yet\b/.test(samsa) || (keys.length > 0 && missing.length === 0);
    });
    expect(wrong).toEqual([]);
    expect(kips).not.toEqual([]);
  });

  it('gives each KIP a status that matches how many of its configs take effect', () => {
    const effective = new Set<string>(IMPLEMENTED_KEYS);
    const withConfigs = kips.filter(({ configs }) => configs.length > 0);
    expect(withConfigs.flatMap(({ configs }) => configs).filter((key) => !(key in brokerKeys))).toEqual([]);
    const wrong = withConfigs.filter(
      ({ configs, samsa }) => (samsa === 'served') !== configs.every((key) => effective.has(key)),
    );
    expect(wrong).toEqual([]);
    expect(withConfigs).not.toEqual([]);
  });

  it('lists the SASL mechanisms', () => {
    const listed = text.slice(text.indexOf('with PLAIN'), text.indexOf('A listener that enables'));
    expect(listed.match(/[A-Z]{5,}[A-Z0-9-]*/g)).toEqual(SASL_MECHANISMS);
  });

  it('cites a KIP for every unsupported API', () => {
    const named = new Set(kips.flatMap(({ keys }) => keys.map(Number)));
    const missing = apis.filter(({ request }) => !served.has(request.apiKey!) && !named.has(request.apiKey!));
    expect(missing.map(({ request }) => request.name)).toEqual([]);
  });

  it('lists every API with its actual support status', () => {
    const listed = text.split('\n').filter((line) => /^\| \d+ \| [A-Z]\w+ \|/.test(line));
    expect(listed).toEqual(rows());
  });
});
