/** Formats the broker's metrics as Prometheus text (0.0.4). */

import type { Slices } from '../../../common/async/scheduler.ts';
import type { MetricFamily, Sample } from '../../../common/metrics/metric-family.ts';

/**
 * Yields to other work between slices: a broker with 10,000 partitions has 40,000 lines.
 */
export async function exposition(families: readonly MetricFamily[], slices: Slices): Promise<Buffer> {
  const pieces: Buffer[] = [];
  let text = '';
  for (const { name, help, type, samples } of families) {
    text += `# HELP ${name} ${escaped(help)}\n# TYPE ${name} ${type}\n`;
    for (const sample of samples) {
      text += line(name, sample);
      if (slices.isOver) {
        pieces.push(Buffer.from(text));
        text = '';
        await slices.pause();
      }
    }
  }
  pieces.push(Buffer.from(text));
  return Buffer.concat(pieces);
}

function line(name: string, { suffix = '', labels, value }: Sample): string {
  let inside = '';
  for (const label in labels) {
    inside += `${inside === '' ? '' : ','}${label}="${quoted(String(labels[label]))}"`;
  }
  return `${name}${suffix}${inside === '' ? '' : `{${inside}}`} ${value}\n`;
}

function quoted(value: string): string {
  return /[\\"\n]/.test(value) ? escaped(value).replaceAll('"', '\\"') : value;
}

function escaped(text: string): string {
  return text.replaceAll('\\', '\\\\').replaceAll('\n', '\\n');
}
