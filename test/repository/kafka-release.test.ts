/** `kafkaRelease` in package.json is the Apache Kafka release that Samsa tracks. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import packageJson from '../../package.json' with { type: 'json' };
import { METADATA_VERSION, supportedFeatures } from '../../src/broker/metadata/features.ts';
import { metadataVersionLevel, NEW_CLUSTER_VERSION } from '../../src/broker/metadata/releases.ts';
import { guides } from '../support/guides.ts';

const root = join(import.meta.dirname, '../..');
const release = packageJson.kafkaRelease;
const minor = release.replace(/\.\d+$/, '');

test('new clusters use the highest metadata.version of the Kafka release that Samsa tracks, and Samsa supports no higher version', () => {
  expect(NEW_CLUSTER_VERSION).toBe(metadataVersionLevel(minor));
  const supported = supportedFeatures.find(({ name }) => name === METADATA_VERSION);
  expect(supported?.maxSupportedVersion).toBe(NEW_CLUSTER_VERSION);
});

test('the compatibility suites use only Apache Kafka jars from the tracked release', () => {
  const poms = ['harness/java/pom.xml', 'features/transactions/streams.pom.xml'].map((path) =>
    readFileSync(join(root, 'compat-tests', path), 'utf8'),
  );
  const kafkas = /<groupId>org\.apache\.kafka<\/groupId>\s*<artifactId>.*<\/artifactId>\s*<version>(.*)<\/version>/g;
  const versions = Array.from(poms.join('\n').matchAll(kafkas), ([, version]) => version);
  expect(versions).not.toEqual([]);
  expect(versions.filter((version) => !/^\$\{kafka\.version\}$/.test(version!))).toEqual([]);
});

test('the documentation refers to the Kafka release that Samsa currently tracks', () => {
  const documents = ['README.md', ...guides()]
    // Skip the performance page, because it refers to the release that was benchmarked rather than the one that Samsa
    // tracks.
    .filter((path) => path !== 'docs/concepts/performance.md');
  const named = documents.flatMap((path) => {
    const text = readFileSync(join(root, path), 'utf8');
    return Array.from(
      text.matchAll(
        /Apache\sKafka\s(\d+\.\d+\.\d+)|metadata\sversion\sup\sto\s(\d+\.\d+)|newer\sKafka\sthan\s(\d+\.\d+)/g,
      ),
      ([words, full, ...short]) => [
        `${path}: ${words}`,
        full === undefined ? short.join('') === minor : full === release,
      ],
    );
  });
  expect(named).not.toEqual([]);
  expect(named.filter(([, isCurrent]) => !isCurrent)).toEqual([]);
});
