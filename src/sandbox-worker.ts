/** The entry of sandbox threads: the modules that export tasks, by the prefix of their tasks' names. */
import { serveTasks } from './platform/workers/sandbox-host.ts';

serveTasks({
  schemas: () => import('./schemas/tasks.ts'),
  patterns: () => import('./config/pattern-tasks.ts'),
  search: () => import('./http/search/search-task.ts'),
});
