import { ownTarget } from '../../../scripts/release/targets.mjs';
import { containerSetup } from '../../harness/containers.ts';
import { release } from '../support.ts';
import { installDebian } from './machines.ts';

export default containerSetup(({ out }) => {
  installDebian();
  release(out, ownTarget());
});
