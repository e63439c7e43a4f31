import { expect, it } from 'vitest';
import { catchBug } from './planted-bug.ts';
import { plantedPositionBugs, runPositions } from './positions.ts';
import { forSeeds, overSeeds } from './seeds.ts';

const SEEDS = 12;

it('groups read every record after a loss, and keep their commits otherwise', forSeeds(SEEDS), async () => {
  await expect(overSeeds(SEEDS, runPositions)).resolves.toBeDefined();
});

it.each(Object.entries(plantedPositionBugs))('the checker detects that %s', forSeeds(SEEDS), async (_, bug) => {
  expect(await catchBug(bug, SEEDS)).toMatch(bug.violation);
});
