/** Preloaded into a broker. Sets its wall clock ahead by the milliseconds in the file `CLOCK_OFFSET_FILE`, on SIGWINCH. */
import { readFileSync } from 'node:fs';

const read = () => Number(readFileSync(process.env.CLOCK_OFFSET_FILE ?? '', 'utf8'));
let offsetMs = read();
process.on('SIGWINCH', () => {
  offsetMs = read();
});

const { now } = Date;
Date.now = () => now() + offsetMs;
