import { containerSetup } from '../../harness/containers.ts';
import { installProgram } from '../../harness/programs.ts';
import { release } from '../support.ts';

export default containerSetup(({ out }) => {
  installProgram('helm');
  release(out, 'chart', 'image');
});
