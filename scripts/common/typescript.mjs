/** Importing this module lets the thread import TypeScript that uses the built package. It also works with `node --import`. */
import { join } from 'node:path';
import { register } from 'tsx/esm/api';
import { root } from './project.mjs';

register({ tsconfig: join(root, 'compat-tests', 'harness', 'tsconfig.built.json') });
