/** The `samsa` command, beside `kcat`. Later paths read the topics that earlier ones have filled. */
import { FORMATS, type Format, RARE_WORD, type Shape } from './inputs.ts';
import { type Job, type Path, printed, shell, stored, writing } from './path.ts';

const kcat = (job: Job, mode: string, topic: string): string =>
  `kcat ${mode} -b ${job.broker.address} -t ${job.topic(topic)}`;

function producing(name: string, topic: string, line: (job: Job) => string, more: Partial<Path> = {}): Path {
  return { name, ...writing(topic), run: (job) => shell(job, line(job)), ...more };
}

function printing(name: string, line: (job: Job) => string, more: Partial<Path> = {}): Path {
  return { name, run: (job) => shell(job, line(job)), count: printed, ...more };
}

const produce = (topic: string, options: string) => (job: Job) => `${job.samsa} produce ${job.topic(topic)} ${options}`;
const consume = (topic: string, options: string) => (job: Job) =>
  `${job.samsa} consume ${job.topic(topic)} -e ${options}`;
const LINES = `-K '|' <lines`;
const SEARCH = `--search recipient.address.city:${RARE_WORD}`;

/** Produces and consumes without a schema, and then with each format beside that. */
function schemaPaths(shape: Shape): Path[] {
  const suffix = shape === 'wide' ? ', wide' : '';
  const plain = [
    producing(`kcat -P${suffix}`, 'kcat', (job) => `${kcat(job, '-P', 'kcat')} ${LINES}`),
    printing(`kcat -C${suffix}`, (job) => kcat(job, '-Ceq', 'kcat')),
    producing(`CLI produce${suffix}`, 'plain', produce('plain', LINES), { baseline: `kcat -P${suffix}` }),
    printing(`CLI consume${suffix}`, consume('plain', ''), { baseline: `kcat -C${suffix}` }),
  ];
  const encoded = (Object.entries(FORMATS) as [Format, string][]).flatMap(([format, label]): Path[] => [
    producing(
      `CLI produce, ${label}${suffix}`,
      format,
      (job) => produce(format, `--schema ${job.topic(format)}-value ${LINES}`)(job),
      {
        baseline: `CLI produce${suffix}`,
        async prepare(job) {
          await writing(format).prepare(job);
          await shell(job, `${job.samsa} schema register ${job.topic(format)}-value ${format} --type ${format}`);
        },
      },
    ),
    printing(`CLI consume, ${label}${suffix}`, consume(format, ''), { baseline: `CLI consume${suffix}` }),
  ]);
  // The topic's saved schema stands for its own subject, and decodes its values.
  const withoutId = [
    producing(
      `CLI produce, plain Protobuf${suffix}`,
      'no-id',
      (job) => produce('no-id', `--schema ${job.topic('no-id')}-value ${LINES}`)(job),
      {
        baseline: `CLI produce${suffix}`,
        async prepare(job) {
          await writing('no-id').prepare(job);
          await shell(job, `${job.samsa} schema use ${job.topic('no-id')} ${job.topic('protobuf')}-value`);
        },
      },
    ),
    printing(`CLI consume, plain Protobuf${suffix}`, consume('no-id', ''), { baseline: `CLI consume${suffix}` }),
  ];
  return [...plain, ...encoded, ...withoutId].map((path) => ({ ...path, shape }));
}

export const cliPaths: Path[] = [
  ...schemaPaths('nested'),
  ...schemaPaths('wide'),
  producing('CLI produce --csv, wide', 'csv', produce('csv', '--csv <csv'), {
    baseline: 'CLI produce, wide',
    shape: 'wide',
  }),
  producing('CLI produce --json', 'import', produce('import', '--json <export'), { baseline: 'kcat -P' }),
  printing('kcat -C -J', (job) => kcat(job, '-CeqJ', 'plain')),
  printing('CLI consume --json', consume('plain', '--json'), { baseline: 'kcat -C -J' }),

  printing('kcat -C, grep', (job) => `${kcat(job, '-Ceq', 'plain')} | grep ${RARE_WORD}`, { isSearch: true }),
  printing('CLI search', consume('plain', SEARCH), { baseline: 'kcat -C, grep', isSearch: true }),
  ...Object.entries(FORMATS).map(([format, label]) =>
    printing(`CLI search, ${label}`, consume(format, SEARCH), { baseline: 'CLI search', isSearch: true }),
  ),
  printing('CLI search, plain Protobuf', consume('no-id', SEARCH), { baseline: 'CLI search', isSearch: true }),

  producing('kcat -C, kcat -P', 'piped', (job) => {
    return `${kcat(job, `-Ceq -K '|'`, 'plain')} | ${kcat(job, `-P -K '|'`, 'piped')}`;
  }),
  producing(
    'CLI redrive',
    'redriven',
    (job) => `${consume('plain', '--json')(job)} | ${produce('redriven', '--json')(job)}`,
    { baseline: 'kcat -C, kcat -P' },
  ),

  {
    name: 'CLI backup',
    baseline: 'kcat -C',
    run: (job) => shell(job, `${job.samsa} backup --to backups --topics ${job.topic('plain')}`),
    // The restore, which comes next, counts the records in the backup.
    count: (job) => stored(job, 'plain'),
  },
  {
    name: 'CLI restore',
    baseline: 'kcat -P',
    run: (job) =>
      shell(
        job,
        `${job.samsa} restore --from backups --no-schemas --rename ${job.topic('plain')}=${job.topic('restored')}`,
      ),
    count: (job) => stored(job, 'restored'),
  },
  {
    name: 'CLI dump-log',
    baseline: 'kcat -C -J',
    run: (job) =>
      shell(
        job,
        `${job.samsa} dump-log --print-data-log --no-verdict ${job.broker.data}/${job.topic('plain')}-*/*.log`,
      ),
    count: (job) => printed(job, 'payload: '),
  },
];
