/**
 * Which commands a user may run: whole classes, and then a list of rules in which the last one that
 * reaches a command decides. Apply runs this code, so its results and errors are replicated.
 *
 * 1. A rule about whole classes changes only the bits while the list is empty. So a user without
 *    finer rules has the form of feature level 4, and its check is one mask.
 * 2. `+@all` and `-@all` empty the list.
 * 3. The list has one rule for each name.
 * 4. Only the form of a command's name is checked here. The commands that a node answers differ by
 *    version, so the node that receives a rule checks that the name exists.
 * 5. `+client` and `+sentinel` do not grant the subcommands that can stall a cluster. Programs were
 *    given those rules before the subcommands existed.
 */
import { SINCE } from '../capabilities.ts';
import {
  CATEGORY_NAMES,
  CLASS_CATEGORIES,
  classOf,
  MODULE_CATEGORIES,
  type Named,
  OPEN_CATEGORIES,
  parentOf,
  RIGHT,
  rulingCategories,
} from './categories.ts';

export const COMMAND_RULES_MAX = 256;
export const COMMAND_RULE_BYTES_MAX = 64;

export const UNKNOWN_NAME = 'Unknown command or category name in ACL';

const COMMAND_RULE = /^[+-][a-z][\w.-]*(\|[a-z][\w-]*)?$/;

const STALLING: readonly string[] = ['client|pause', 'client|unpause', 'sentinel|failover'];

export interface CommandRules {
  /** RIGHT bits. */
  classes: number;
  /** In lower case, such as `-flushall`, `+config|get` or `-@hash`. It never changes in place. */
  exceptions: readonly string[];
}

/** The command that a valid rule names. Null: it is another kind of rule. */
export const commandIn = (rule: string): string | null =>
  COMMAND_RULE.test(rule.toLowerCase()) ? rule.slice(1).toLowerCase() : null;

const categoryIn = (rule: string): string => (rule[1] === '@' ? rule.slice(2) : '');

const withBits = (classes: number, rule: string, bits: number): number =>
  rule[0] === '+' ? classes | bits : classes & ~bits;

/** Whether rule 1 covers it. Open commands need no rule that allows them. */
export const isClassRule = (rule: string): boolean =>
  CLASS_CATEGORIES.has(categoryIn(rule)) ||
  (rule[0] === '+' && OPEN_CATEGORIES.includes(categoryIn(rule)));

function faultOf(rule: string, level: number): string | null {
  if (isClassRule(rule)) return null;
  if (level < SINCE.commandRights) {
    const names = [...CLASS_CATEGORIES.keys()].join(', @');
    return `Commands are allowed only by these categories: @${names}`;
  }
  const isOfModule = rule.includes('.') || MODULE_CATEGORIES.includes(categoryIn(rule));
  if (isOfModule && level < SINCE.json) return UNKNOWN_NAME;
  const isCommand = COMMAND_RULE.test(rule) && rule.length <= COMMAND_RULE_BYTES_MAX;
  return isCommand || CATEGORY_NAMES.includes(categoryIn(rule)) ? null : UNKNOWN_NAME;
}

/** `rule` is in lower case, and starts with a sign. Returns why it is refused, or null. */
export function applyCommandRule(held: CommandRules, rule: string, level: number) {
  const fault = faultOf(rule, level);
  if (fault !== null) return fault;
  const category = categoryIn(rule);
  const others = held.exceptions.filter((old) => old.slice(1) !== rule.slice(1));
  // `@backup` reaches no command, so it has no place in the order.
  const list = category === 'backup' ? [rule, ...others] : [...others, rule];
  if (category === 'all') list.splice(0, others.length);
  let { classes } = held;
  while (list.length > 0 && isClassRule(list[0]!)) {
    const first = list.shift()!;
    const bits = CLASS_CATEGORIES.get(categoryIn(first)) ?? 0;
    classes = first === '-@all' ? 0 : withBits(classes, first, bits);
  }
  if (list.length > COMMAND_RULES_MAX) {
    return `A user has at most ${COMMAND_RULES_MAX} rules about commands`;
  }
  held.classes = classes;
  held.exceptions = list;
  return null;
}

/** The classes after all rules about categories. A rule about one command changes none. */
export function classesAfter({ classes, exceptions }: CommandRules): number {
  return exceptions.reduce((held, rule) => {
    // Every command of an admin is slow.
    const category = rule.slice(1) === '@slow' ? 'admin' : categoryIn(rule);
    return withBits(held, rule, CLASS_CATEGORIES.get(category) ?? 0);
  }, classes);
}

export function allowsCommand({ classes, exceptions }: CommandRules, command: Named): boolean {
  const categories = rulingCategories(command).map((name) => `@${name}`);
  const names = [command.name, parentOf(command.name), ...categories];
  for (let at = exceptions.length - 1; at >= 0; at--) {
    const rule = exceptions[at]!;
    if (STALLING.includes(command.name) && rule === `+${parentOf(command.name)}`) continue;
    if (names.includes(rule.slice(1))) return rule[0] === '+';
  }
  const needed = classOf(command);
  return (classes & needed) === needed;
}

/** Rules that give exactly these commands. */
export const commandRules = ({ classes, exceptions }: CommandRules): string[] => [
  ...classRules(classes),
  ...exceptions,
];

function classRules(classes: number): string[] {
  const rules: string[] = [];
  const held: CommandRules = { classes: 0, exceptions: [] };
  const add = (rule: string): void => {
    rules.push(rule);
    applyCommandRule(held, rule, SINCE.users);
  };
  const isRich = (classes & RIGHT.READ) !== 0 && (classes & RIGHT.WRITE) !== 0;
  add(isRich ? '+@all' : '-@all');
  const settle = (name: string, bit: number): void => {
    if ((held.classes & bit) !== (classes & bit)) add(`${classes & bit ? '+' : '-'}@${name}`);
  };
  const isAlone = (bit: number, plain: number): boolean => (classes & (bit | plain)) === bit;
  const lacks = (bit: number, plain: number): boolean => (classes & (bit | plain)) === plain;
  const pairs = [
    ['read', RIGHT.KEYS, RIGHT.READ],
    ['write', RIGHT.FLUSH, RIGHT.WRITE],
  ] as const;
  // Only a rule about `@dangerous` sets the two classes of a pair apart.
  const adds = pairs.some(([, bit, plain]) => isAlone(bit, plain));
  const removes = pairs.some(([, bit, plain]) => lacks(bit, plain));
  for (const [name, , plain] of pairs) settle(name, plain);
  if (adds || removes) add(adds ? '+@dangerous' : '-@dangerous');
  for (const [name, bit, plain] of pairs) {
    if (!isAlone(bit, plain) && !lacks(bit, plain)) settle(name, bit);
  }
  for (const name of ['pubsub', 'scripting', 'admin', 'backup'])
    settle(name, CLASS_CATEGORIES.get(name)!);
  return rules;
}
