/** `npm run dev` runs this after each change. The broker runs from source; its worker threads and console are built. */
import { ensureBuilt } from './common/bootstrap.mjs';

await ensureBuilt({ assetsOnly: true });
await (await import('../src/cli/main.ts')).finished;
