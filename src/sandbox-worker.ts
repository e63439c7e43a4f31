/** The entry of sandbox threads: the modules that export tasks, by the prefix of their tasks' names. */
import { serveTasks } from './common/platform/workers/sandbox-host.ts';

serveTasks({
  schemas: () => import('./services/schema-registry/tasks.ts'),
  patterns: () => import('./common/patterns/pattern-tasks.ts'),
  search: () => import('./services/http/search/search-task.ts'),
});
