/** Run by npm before it packs the package, and with `--remove` afterwards. */
import { removePackageDocs, writePackageDocs } from './build/manual.mjs';

if (process.argv.includes('--remove')) removePackageDocs();
else writePackageDocs();
