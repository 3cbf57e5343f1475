/** Bugs in the write-ahead log and its bounds. */
import { mutantsOf } from './mutant.ts';

export const WAL_MUTANTS = mutantsOf('cluster', [
  {
    id: 'W01',
    tier: 1,
    violates: ['DUR'],
    note: "a failed sync is retried, and the retry's success is trusted",
    edits: [
      {
        file: 'src/core/wal/writer.ts',
        find: "  out: WalOut,\n): void {\n  if (completion.code !== 'OK') {\n",
        replace: `  out: WalOut,
): void {
  if (completion.code !== 'OK') {
    const { file } = flush.segment;
    submit(state, out, { kind: 'sync', file }, { kind: 'flush', flush });
    return;
`,
      },
    ],
  },
  {
    id: 'SYNC1',
    tier: 1,
    violates: ['DUR'],
    note: 'a sole voter answers in the turn of a write, before its sync',
    edits: [
      {
        file: 'src/node/replication/sync-in-turn.ts',
        find: 'state.disk.writeNow(operation)',
        replace: 'state.disk.writeNow({ ...operation, sync: false })',
      },
    ],
  },
  {
    id: 'SYNC2',
    tier: 'directed',
    violates: ['DUR'],
    note: 'a sole voter ignores the failure of a sync inside its turn',
    edits: [
      {
        file: 'src/node/replication/sync-in-turn.ts',
        find: 'return { ticket, code, bytes',
        replace: "return { ticket, code: 'OK', bytes",
      },
    ],
  },
  {
    id: 'W08',
    tier: 2,
    violates: ['AVAIL'],
    also: ['effect-order'],
    note: 'a segment has its name before its content is durable',
    edits: [
      {
        file: 'src/core/wal/segments.ts',
        find: "  create: 'sync',\n",
        replace: "  create: 'rename',\n",
      },
    ],
  },
  {
    id: 'W11',
    tier: 1,
    violates: ['LM'],
    note: 'a torn tail is overwritten without being wiped, so old records look new',
    edits: [
      {
        file: 'src/core/wal/recovery/finish.ts',
        find: "      recovery.plan.push({ kind: 'write', file, offset: at, parts, sync: false });\n",
        replace: '',
      },
      {
        file: 'src/core/wal/recovery/replay.ts',
        find: 'return recovery.ordinal < 0 || header.ordinal === recovery.ordinal;',
        replace: 'return true;',
      },
    ],
  },
  {
    id: 'W13',
    tier: 2,
    violates: ['AVAIL'],
    also: ['durable-quorum'],
    note: 'a blank segment at the end is fatal',
    edits: [
      {
        file: 'src/core/wal/recovery/finish.ts',
        find: '  const isUnused = isBlank(bytes, 0, bytes.length);\n',
        replace: `  const isUnused = isBlank(bytes, 0, bytes.length);
  if (isUnused) recovery.damagedAt.push(recovery.end);
`,
      },
    ],
  },
  {
    id: 'W15',
    tier: 1,
    violates: ['SMS'],
    note: 'the buffer that a frame was read into is used again while its entries are held',
    edits: [
      {
        file: 'src/node/inputs.ts',
        find: '  const view = node.frame;\n',
        replace: `  const view = node.frame;
  // One of just their size: out of a larger one entries are copied.
  if (node.frameBuffer?.length !== bytes.length) node.frameBuffer = new Uint8Array(bytes.length);
  node.frameBuffer.set(bytes);
  bytes = node.frameBuffer;
`,
      },
    ],
  },
  {
    id: 'W18',
    tier: 1,
    violates: ['ES'],
    note: 'a change of term or vote alone is not synced',
    edits: [
      {
        file: 'src/core/wal/writer.ts',
        find: "  if (state.durability !== 'unsafe' || records.length === 0",
        replace: `  const isState = ({ record }: LoggedRecord): boolean => record.kind === 'hard-state';
  if (records.length > 0 && records.every(isState)) return false;
  if (state.durability !== 'unsafe' || records.length === 0`,
      },
    ],
  },
  {
    id: 'W19',
    tier: 2,
    violates: ['AVAIL', 'DUR'],
    note: 'writes that reach the disk out of order count as damage',
    edits: [
      {
        file: 'src/core/wal/recovery/classify.ts',
        find: '      if (comparePositions(confirmedThrough[at]!, recovery.end) <= 0) break;\n',
        replace: '',
      },
    ],
  },
  {
    id: 'W21',
    tier: 1,
    violates: ['DUR', 'SMS'],
    note: 'a record does not name its position, so misdirected reads and writes pass',
    edits: [
      {
        file: 'src/core/wal/flush.ts',
        find: '  return position.sequence === sequence && position.offset === at ? getU32(bytes, at + 8) : 0;\n',
        replace: '  return getU32(bytes, at + 8);\n',
      },
      {
        file: 'src/core/wal/record.ts',
        find: 'recordCrc(bytes, at, end, salt ^ at);',
        replace: 'recordCrc(bytes, at, end, 0);',
      },
      {
        file: 'src/core/wal/payload.ts',
        find: 'writeRecord(own, at, logged, salt ^ position);',
        replace: 'writeRecord(own, at, logged, 0);',
      },
      {
        file: 'src/core/wal/recovery/replay.ts',
        find: `  if (comparePositions(header.previousEnd, recovery.end) !== 0) return false;
  return recovery.ordinal < 0 || header.ordinal === recovery.ordinal;`,
        replace: '  return true;',
      },
    ],
  },
  {
    id: 'W23',
    tier: 1,
    violates: ['DUR'],
    note: 'a sync also acknowledges the appends that arrived while it ran',
    edits: [
      {
        file: 'src/core/wal/writer.ts',
        find: '    if (logged.ticket !== ZERO_TICKET) reportDurable(state, logged.ticket, out);\n',
        replace: `    const isNews = logged.ticket !== ZERO_TICKET && state.lastTicket > state.durableTicket;
    if (isNews) reportDurable(state, state.lastTicket, out);
`,
      },
    ],
  },
  {
    id: 'W24',
    tier: 2,
    violates: ['DUR'],
    note: 'the log accepts and confirms appends between a failed sync and the stop',
    edits: [
      {
        file: 'src/core/wal/writer.ts',
        find: `    fail(state, out, \`\${completion.code} in a flush\`);
    return;
`,
        replace: `    state.failure ??= { code: 'DISK_FAILED', detail: completion.code };
    flush.isFailed = true;
`,
      },
      {
        file: 'src/core/wal/writer.ts',
        find: '    if (logged.ticket !== ZERO_TICKET) reportDurable(state, logged.ticket, out);\n',
        replace: `    const isConfirmed = logged.ticket !== ZERO_TICKET && flush.isFailed !== true;
    if (isConfirmed) reportDurable(state, logged.ticket, out);
`,
      },
      {
        file: 'src/core/wal/step.ts',
        find: "    case 'tick':\n      return;\n",
        replace: `    case 'tick':
      if (state.failure !== null) fail(state, out, state.failure.detail);
      return;
`,
      },
    ],
  },
  {
    id: 'X50',
    tier: 'directed',
    violates: ['DUR'],
    note: 'recovery truncates an invalid tail even if it was synced',
    edits: [
      {
        file: 'src/core/wal/recovery/classify.ts',
        find: '      if (comparePositions(confirmedThrough[at]!, recovery.end) <= 0) break;\n',
        replace: '      break;\n',
      },
      {
        file: 'src/core/wal/recovery/classify.ts',
        find: '    if (comparePositions(confirmedThrough, header.position) <= 0) return false;\n',
        replace: '    return false;\n',
      },
    ],
  },
  {
    id: 'X51',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'a torn tail counts as damage',
    edits: [
      {
        file: 'src/core/wal/recovery/classify.ts',
        find: '    if (comparePositions(confirmedThrough, header.position) <= 0) return false;\n',
        replace: '',
      },
    ],
  },
  {
    id: 'X52',
    tier: 'directed',
    violates: ['AVAIL'],
    note: 'a disk without space for the next segment is fatal',
    edits: [
      {
        file: 'src/core/wal/segments.ts',
        find: "  const isFull = completion.code === 'ENOSPC' && step === 'create';\n",
        replace: '  const isFull = false;\n',
      },
    ],
  },
  {
    id: 'X54',
    tier: 'directed',
    violates: ['DUR'],
    note: 'a read error ends the log like a torn tail',
    edits: [
      {
        file: 'src/core/wal/recovery/read.ts',
        find: "  const isGone = operation.kind === 'remove' && completion.code === 'ENOENT';\n",
        replace: "  const isGone = operation.kind !== 'list';\n",
      },
    ],
  },
  {
    id: 'L115',
    tier: 'directed',
    violates: ['DUR'],
    note: 'the log keeps its start-up durability after the setting has changed',
    edits: [
      {
        file: 'src/node/lifecycle/settings.ts',
        find: "  if (wal.durability !== wanted) stepWal(node, { kind: 'durability', durability: wanted });\n",
        replace: '',
      },
    ],
  },
  {
    id: 'G217',
    tier: 'directed',
    violates: ['AVAIL'],
    also: ['queue-bound'],
    note: "all entries of a turn reserve the same free space in the log's queue",
    edits: [
      {
        file: 'src/node/storage/log-limits.ts',
        find: '  queueFreeBytes(node.wal!) >= bytes + reservedBytes(node);',
        replace: '  queueFreeBytes(node.wal!) >= bytes;',
      },
    ],
  },
  {
    id: 'Q410',
    tier: 'directed',
    violates: ['AVAIL'],
    also: ['memory-bound', 'queue-bound'],
    note: "the log's bound holds only while every group can take a snapshot",
    edits: [
      {
        file: 'src/node/storage/log-limits.ts',
        find: `return node.groups.some((group) => {
    if (group.saving.pinned`,
        replace: `return node.groups.every((group) => {
    if (group.saving.pinned`,
      },
    ],
  },
  {
    id: 'Q607',
    tier: 'directed',
    violates: ['AVAIL'],
    also: ['memory-bound'],
    note: 'the bound on entries in memory applies to the longest log, not to their sum',
    edits: [
      {
        file: 'src/node/storage/log-limits.ts',
        find: 'entries += raft.log.outline.count + raft.log.entries.length;',
        replace: 'entries = Math.max(entries, raft.log.outline.count + raft.log.entries.length);',
      },
    ],
  },
  {
    id: 'Q610',
    tier: 'directed',
    violates: ['AVAIL'],
    also: ['liveness'],
    note: 'writers run at full speed until the log is full',
    edits: [
      {
        file: 'src/node/proposals/throttle.ts',
        find: 'isOwnLimit ? credit.bytes / credit.spanMs : NO_LIMIT;',
        replace: 'NO_LIMIT;',
      },
    ],
  },
  {
    id: 'Q611',
    tier: 'directed',
    violates: ['AVAIL'],
    also: ['liveness'],
    note: "a leader ignores the credit of its followers' logs",
    edits: [
      {
        file: 'src/node/proposals/throttle.ts',
        find: 'Math.min(ownRate, quorumRate(node, grownBytes));',
        replace: 'ownRate;',
      },
    ],
  },
  {
    id: 'Q609',
    tier: 'directed',
    violates: ['AVAIL'],
    also: ['queue-bound', 'memory-bound'],
    note: 'peer frames are accepted however much is queued for the disk',
    edits: [
      {
        file: 'src/node/inputs.ts',
        find: '  if (queueFreeBytes(node.wal!) < bytes.length + reservedBytes(node)) return;\n',
        replace: '  if (queueFreeBytes(node.wal!) < 0) return;\n',
      },
    ],
  },
  {
    id: 'UNLOAD1',
    tier: 'directed',
    violates: ['LM'],
    note: 'a leader sends an entry that was truncated while it was being read',
    edits: [
      {
        file: 'src/core/raft/replicate.ts',
        find: '  if (!entries.every((entry) => isInLog(state.log, entry))) return;\n',
        replace: '',
      },
    ],
  },
  {
    id: 'UNLOAD2',
    tier: 'directed',
    violates: ['DUR'],
    note: 'the file of a dead segment is reused while a read has pinned it',
    edits: [
      {
        file: 'src/core/wal/pins.ts',
        find: "if (isIdle && segment.access === 'closed') {",
        replace: "if (segment.access === 'closed') {",
      },
    ],
  },
  {
    id: 'UNLOAD3',
    tier: 'directed',
    violates: ['LIVE'],
    note: 'the file of a dead segment is reused although a member still needs its entries',
    edits: [
      {
        file: 'src/core/wal/pins.ts',
        find: "access !== 'closed' && retainedCount > 0",
        replace: 'false',
      },
    ],
  },
  {
    id: 'UNLOAD4',
    tier: 'directed',
    violates: ['LM'],
    note: 'an entry is read back without a check of its body',
    edits: [
      {
        file: 'src/core/wal/reads.ts',
        find: '      if (!isEntryBodyIntact(bytes, 0, bytes.length, header)) return valid;\n',
        replace: '',
      },
    ],
  },
]);
