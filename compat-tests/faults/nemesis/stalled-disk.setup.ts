/** Builds the emulated volume too, because the sandbox has no access to package registries. */
import { setup as setupClients } from './setup.ts';
import { volumeProgram } from './volume.ts';

export function setup(): void {
  setupClients();
  volumeProgram();
}
