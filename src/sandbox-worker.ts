/** Entry point for sandbox threads. Maps task name prefixes to the modules that export the tasks. */
import { serveTasks } from './common/platform/workers/sandbox-host.ts';

serveTasks({
  schemas: () => import('./services/schema-registry/tasks.ts'),
  patterns: () => import('./common/patterns/pattern-tasks.ts'),
  search: () => import('./services/records/search/search-task.ts'),
});
