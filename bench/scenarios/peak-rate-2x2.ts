/** Runs the load of `peak-rate` twice at once, because one producer and one consumer leave part of two cores idle. */
import { tailScenario } from '../support/produce.ts';
import { peakLoad } from './peak-rate.ts';

export default tailScenario({
  title: 'raw loader, 2 producers and 2 consumers that verify CRCs, 2 partitions, 1 MB lz4 batches of 100 B records',
  pairs: 2,
  ...peakLoad,
});
