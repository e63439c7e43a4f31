import { expect, it } from 'vitest';
import { PLOT_COUNT, plantedApplicationBugs, runApplications } from './applications/run-applications.ts';
import { catchBug } from './planted-bug.ts';
import { forSeeds, overSeeds } from './seeds.ts';

it('every statement about a group is true', forSeeds(PLOT_COUNT), async () => {
  await expect(overSeeds(PLOT_COUNT, runApplications)).resolves.toBeDefined();
});

it.each(Object.entries(plantedApplicationBugs))('the judge detects that %s', forSeeds(5), async (_, bug) => {
  expect(await catchBug(bug, 5)).toMatch(bug.violation);
});
