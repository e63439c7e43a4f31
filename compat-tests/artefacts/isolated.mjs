/**
 * The part of `artefacts.mjs` that runs in its own namespaces. Arguments: the release directory, and `short` or `full`.
 */
import { chartScenarios } from './chart.mjs';
import { imageScenarios } from './image.mjs';
import { singleFileScenarios } from './single-file.mjs';

const [out, form] = process.argv.slice(2);
for (const scenarios of [singleFileScenarios, imageScenarios, chartScenarios]) await scenarios(out, form === 'full');
