/** Test data for the connectors: one file of numbered lines per source, and checks of the topics and the sink file. */
import assert from 'node:assert/strict';
import { appendFileSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../../harness/wait.ts';
import type { Observer } from '../kafkajs/observer.ts';

const limitMs = 120_000;
/** Lines have a fixed width, so they can be extracted from a partially written file. */
const pattern = /(lines-[a-z]):(\d{6})/g;
const textOf = (name: string, index: number) => `${name}:${String(index).padStart(6, '0')}`;

/** @param sources maps each source name, which is also its topic name, to the partition count */
export function createLines(folder: string, sources: Record<string, number>, observer: () => Observer) {
  const names = Object.keys(sources);
  const written = new Map(names.map((name) => [name, 0]));
  const sinkFile = join(folder, 'sink.txt');
  const fileOf = (name: string) => join(folder, `${name}.txt`);

  function write(name: string, count: number) {
    const from = written.get(name)!;
    const lines = Array.from({ length: count }, (_, index) => `${textOf(name, from + index)}\n`);
    appendFileSync(fileOf(name), lines.join(''));
    written.set(name, from + count);
  }

  /** The line numbers in a topic, per partition and in offset order. */
  async function inTopic(name: string) {
    const records = await observer().read(name);
    return [...records.values()].map((partition) =>
      partition.map(({ value }) => {
        const index = Number(String(value).split(':')[1]);
        assert.equal(String(value), textOf(name, index));
        return index;
      }),
    );
  }

  /** The line numbers in the sink file, by source name. */
  function inSink() {
    const found = new Map<string, number[]>(names.map((name) => [name, []]));
    if (!existsSync(sinkFile)) return found;
    for (const [, name, index] of readFileSync(sinkFile, 'utf8').matchAll(pattern)) {
      found.get(name!)!.push(Number(index));
    }
    return found;
  }

  const missing = (name: string, numbers: number[]) => written.get(name)! - new Set(numbers).size;
  const gaps = (name: string, numbers: number[]) => {
    const found = new Set(numbers);
    return JSON.stringify(
      Array.from({ length: written.get(name)! }, (_, index) => index).filter((index) => !found.has(index)),
    );
  };

  return {
    sinkFile,
    fileOf,
    write,
    written: (name: string) => written.get(name)!,
    inSink,
    /** The byte position of a line in its file. */
    positionOf: (index: number) => index * (textOf(names[0]!, 0).length + 1),
    clearSink: () => rmSync(sinkFile, { force: true }),

    /** Runs `work` while appending ten lines to every file every 50 ms. */
    async whileWritten(work: () => Promise<void>) {
      const writing = setInterval(() => {
        for (const name of names) write(name, 10);
      }, 50);
      try {
        await work();
      } finally {
        clearInterval(writing);
      }
    },

    /** Waits until the topic has at least `count` records. */
    async topicHas(name: string, count: number) {
      const total = async () => [...(await observer().ends(name)).values()].reduce((sum, end) => sum + end, 0);
      await until(`${count} records in ${name}`, async () => (await total()) >= count, limitMs);
    },

    /**
     * Waits until the sink has every line, then compares the topics with the source files. A source connector that was
     * killed resumes from its last commit, so a line may be duplicated, but it must never appear before the lines that
     * precede it in the file.
     */
    async areWhole({ once = false } = {}) {
      await until(
        'every line in the sink',
        () => [...inSink()].every(([name, numbers]) => missing(name, numbers) === 0),
        limitMs,
      ).catch(async (error) => {
        const left = [...inSink()].map(async ([name, numbers]) => {
          const inTopics = (await inTopic(name)).flat();
          return `${name}: sink lacks ${gaps(name, numbers)}, topic lacks ${gaps(name, inTopics)}`;
        });
        throw new Error(`${error.message}; ${(await Promise.all(left)).join('; ')}`);
      });
      for (const [name, partitions] of Object.entries(sources)) {
        const numbers = await inTopic(name);
        assert.equal(missing(name, numbers.flat()), 0, `lines missing in ${name}`);
        if (once) assert.equal(numbers.flat().length, written.get(name)!, `lines in ${name}`);
        if (partitions === 1) inOrder(name, numbers[0]!);
      }
    },

    /** Asserts that the topic ends with all the lines that were written from line number `from` onward. */
    async endsWith(name: string, from: number) {
      const [numbers = []] = await inTopic(name);
      const wanted = Array.from({ length: written.get(name)! - from }, (_, index) => from + index);
      assert.deepEqual(numbers.slice(-wanted.length), wanted);
    },
  };
}

function inOrder(name: string, numbers: number[]) {
  let next = 0;
  for (const number of numbers) {
    assert.ok(number <= next, `${name}: line ${number} before line ${next}`);
    next = Math.max(next, number + 1);
  }
}
