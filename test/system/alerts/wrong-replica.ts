/** For `node --import`: LSET stores another element on this node than on the others. */
import { loadMutant } from '../../../sim/cli/mutant-loader.ts';

const file = 'src/core/features/lists/elements.ts';

loadMutant({
  id: 'wrong-replica',
  edits: [
    { file, find: 'cells.setValue(args.span(3));', replace: 'cells.setValue(args.span(1));' },
  ],
});
