/** LATENCY. It has one of Redis' events, `command`, whose times run from arrival to reply. */

import { SINCE } from '../../../capabilities.ts';
import { error } from '../../../commands/replies.ts';
import { LOCAL, NO_KEY, translated } from '../../../commands/row.ts';
import type { RespWriter } from '../../../commands/writer.ts';
import type { Latency } from '../activity/latency.ts';
import { ADMIN, type Answer, inOrder } from '../local.ts';

const EVENT = 'command';
const GRAPH_ROWS = 4;

const latest: Answer =
  ({ activity }) =>
  (out) => {
    const { spikes, longestMs } = activity.counts.latency;
    const last = spikes.at(-1);
    out.array(last === undefined ? 0 : 1);
    if (last === undefined) return;
    out.array(4);
    out.string(EVENT);
    for (const number of [last.second, last.ms, longestMs]) out.integer(number);
  };

const history: Answer = ({ args, activity }) => {
  const isKnown = args.quoted(2) === EVENT;
  return (out) => {
    const spikes = isKnown ? activity.counts.latency.spikes : [];
    out.array(spikes.length);
    for (const { second, ms } of spikes) {
      out.array(2);
      out.integer(second);
      out.integer(ms);
    }
  };
};

const wordsOf = ({ args }: Parameters<Answer>[0]): string[] =>
  Array.from({ length: args.count - 2 }, (_, n) => args.quoted(n + 2));

const reset: Answer = (call) => {
  const { latency } = call.activity.counts;
  const events = wordsOf(call);
  const isNamed = events.length === 0 || events.includes(EVENT);
  return inOrder(call, (out) => {
    out.integer(Number(isNamed && latency.spikes.length > 0));
    if (isNamed) latency.resetSpikes();
  });
};

function summaryOf({ spikes, longestMs }: Latency): string {
  const times = spikes.map(({ ms }) => ms);
  const range = `high ${Math.max(...times)} ms, low ${Math.min(...times)} ms`;
  return `${EVENT} - ${range} (all time high ${longestMs} ms)\n`;
}

/** One column for each spike, oldest first. */
const graph: Answer = ({ args, activity }) => {
  const { latency } = activity.counts;
  const event = args.quoted(2);
  const missing = error(`ERR No samples available for event '${event}'`);
  return (out, rows) => {
    const times = event === EVENT ? latency.spikes.map(({ ms }) => ms) : [];
    if (times.length === 0) return missing(out, rows);
    const step = Math.max(...times) / GRAPH_ROWS;
    const lines = Array.from({ length: GRAPH_ROWS }, (_, row) =>
      times.map((ms) => (ms > step * (GRAPH_ROWS - 1 - row) ? '#' : ' ')).join(''),
    );
    out.verbatim(`${summaryOf(latency)}${lines.join('\n')}\n`);
  };
};

function adviceOn(latency: Latency): string {
  const { spikes, thresholdMs } = latency;
  if (spikes.length > 0) {
    return `${summaryOf(latency)}SLOWLOG GET shows what slow commands waited for. kv doctor checks the disks and the network.\n`;
  }
  if (thresholdMs > 0) return `No command has taken ${thresholdMs} ms or longer.\n`;
  return 'The latency monitor is off. Turn it on with CONFIG SET latency-monitor-threshold MILLISECONDS.\n';
}

const doctor: Answer =
  ({ activity }) =>
  (out) =>
    out.verbatim(adviceOn(activity.counts.latency));

const histogram: Answer = (call) => {
  const { counts, clients } = call.activity;
  const wanted = new Set(wordsOf(call).map((name) => name.toLowerCase()));
  return inOrder(call, (out) => {
    clients.updateCounts();
    const { histograms } = counts.latency;
    const shown = [...counts.commands.entries()].filter(([number, { name }]) => {
      const isWanted = wanted.size === 0 || wanted.has(name) || wanted.has(name.split('|')[0]!);
      return isWanted && name !== '' && histograms.has(number);
    });
    out.map(shown.length);
    for (const [number, { name }] of shown) {
      out.string(name);
      writeHistogram(out, histograms.get(number)!);
    }
  });
};

/** The counts are cumulative, and a bucket that adds nothing is left out. */
function writeHistogram(out: RespWriter, buckets: Float64Array): void {
  const used = [...buckets.entries()].filter(([, calls]) => calls > 0);
  out.map(2);
  out.string('calls');
  out.integer(buckets.reduce((sum, calls) => sum + calls, 0));
  out.string('histogram_usec');
  out.map(used.length);
  let sum = 0;
  for (const [bucket, calls] of used) {
    sum += calls;
    out.integer((1 << bucket) >>> 0);
    out.integer(sum);
  }
}

const FLAGS = LOCAL | ADMIN;

// biome-ignore format: a table
export const LATENCY_COMMANDS = translated<Answer>('server', SINCE.serverReports, [
  ['LATENCY|LATEST', 2, FLAGS, NO_KEY, latest, 'Returns the latest and the longest latency spike'],
  ['LATENCY|HISTORY event', 3, FLAGS, NO_KEY, history, "Returns an event's latest 160 latency spikes"],
  ['LATENCY|GRAPH event', 3, FLAGS, NO_KEY, graph, "Draws a graph of an event's latest latency spikes"],
  ['LATENCY|DOCTOR', 2, FLAGS, NO_KEY, doctor, 'Describes the latency spikes, and says where to look next'],
  ['LATENCY|RESET [event ...]', -2, FLAGS, NO_KEY, reset, 'Clears the recorded latency spikes'],
  ['LATENCY|HISTOGRAM [command ...]', -2, FLAGS, NO_KEY, histogram, 'Returns how long commands have taken'],
]);
