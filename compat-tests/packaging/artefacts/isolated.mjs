/**
 * The part of `artefacts.mjs` that runs in its own namespaces. Arguments: the release directory, and `short` or `full`.
 */
import { imageScenarios } from './image.mjs';
import { singleFileScenarios } from './single-file.mjs';

const [out, form] = process.argv.slice(2);
for (const scenarios of [singleFileScenarios, imageScenarios]) await scenarios(out, form === 'full');
