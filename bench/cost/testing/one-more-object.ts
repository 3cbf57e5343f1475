/** Imported before a node's modules, it makes each request allocate one small object. */
import { Summary } from '../../../src/node/requests/summary.ts';

const { accept } = Summary.prototype;

/** V8 would not allocate an object that nothing keeps. */
export let kept: object | null = null;

Summary.prototype.accept = function (this: Summary, node, requests, row, call) {
  kept = { row };
  return accept.call(this, node, requests, row, call);
};
