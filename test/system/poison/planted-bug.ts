/** For `node --import`: plants two bugs in LSET as its module loads. The new element chooses one. */
import { loadMutant } from '../../../sim/cli/mutant-loader.ts';

const find = 'cells.setValue(args.span(3));';
const replace = `${find}
  if (args.is(3, 'THROW')) throw new TypeError('the planted bug');
  if (args.is(3, 'GROW')) for (const kept = []; ; ) kept.push(new Array(10_000).fill(0));`;

loadMutant({
  id: 'poison',
  edits: [{ file: 'src/core/features/lists/elements.ts', find, replace }],
});
