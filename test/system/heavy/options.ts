/** The flags that main.ts describes. */
import { parseArgs } from 'node:util';
import { demand } from '../harness/verdict.ts';
import { ROLES, type Role } from './target.ts';

const DAY_MS = 86_400_000;

export interface Options {
  readonly test: string;
  readonly scale: number;
  readonly isShort: boolean;
  readonly seed: number;
  readonly rounds: number;
  /** Empty: all. */
  readonly only: readonly string[];
  /** The nodes that get the commands, one after the other. */
  readonly roles: readonly Role[];
}

export function readOptions(): Options {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      scale: { type: 'string', default: '1' },
      short: { type: 'boolean', default: false },
      seed: { type: 'string', default: `${Math.floor(Date.now() / DAY_MS)}` },
      rounds: { type: 'string', default: '5' },
      only: { type: 'string' },
      role: { type: 'string' },
    },
  });
  const scale = Number(values.scale);
  const seed = Number(values.seed);
  const rounds = Number(values.rounds);
  demand(scale >= 0.001 && scale <= 1, '--scale: a share from 0.001 to 1');
  demand(Number.isInteger(seed) && seed >= 0, '--seed: a whole number');
  demand(Number.isInteger(rounds) && rounds > 0, '--rounds: a whole number above 0');
  const only = values.only?.toLowerCase().split(',') ?? [];
  const role = values.role ?? (values.short ? 'leader' : null);
  const roles = ROLES.filter((it) => role === null || it === role);
  demand(roles.length > 0, `--role: ${ROLES.join(' or ')}`);
  return { test: positionals.join(' '), scale, isShort: values.short, seed, rounds, only, roles };
}
