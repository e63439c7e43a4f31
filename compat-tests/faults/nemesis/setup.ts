/** Installs and builds what the fault suite needs, because its sandbox has no access to package registries. */
import { pythonWith } from '../../harness/install.ts';
import { archiveClasses } from '../../harness/java/jvm.ts';
import { toolsClassPath } from '../../harness/java/toolbox.ts';
import { workloadClassPath } from './clients.ts';
import { clockLibrary } from './machines.ts';

export function setup(): void {
  workloadClassPath();
  pythonWith('clients/librdkafka');
  clockLibrary();
  toolsClassPath();
  archiveClasses();
}
