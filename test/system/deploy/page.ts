/**
 * The commands of the production guide. In a `sh` block, `# on kv1, kv2` names the machines for the
 * lines below it, `# on every node` stands for the current members, and `# exits with 9` after a command gives its expected status.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from '../harness/programs.ts';

/**
 * The pages of the guide. Sections are found by their titles, so those must differ across pages.
 */
const GUIDE = [
  'docs/operate/systemd.md',
  'docs/operate/monitoring.md',
  'docs/operate/sizing.md',
  'docs/operate/upgrades.md',
  'docs/operate/members.md',
  'docs/operate/backup.md',
  'docs/operate/security.md',
  'docs/operate/runbooks.md',
  'docs/operate/kubernetes.md',
];

export interface Instruction {
  readonly section: string;
  /** The number of the block in its section, from 0. */
  readonly block: number;
  readonly machine: string;
  readonly commands: string;
}

/** One instruction for each machine, in the order in which a reader follows them. */
export function readInstructions(): Instruction[] {
  const pages = GUIDE.map((path) => readFileSync(join(REPOSITORY, path), 'utf8'));
  const sections = pages.flatMap((page) => page.split(/^## /m));
  return sections.flatMap((text) => {
    const section = text.slice(0, text.indexOf('\n'));
    return [...text.matchAll(/^```sh\n(.*?)^```$/gms)].flatMap(([, lines], block) => {
      if (!lines!.startsWith('# on ')) throw new Error(`${section}: a block names no machine`);
      return [...lines!.matchAll(/^# on (.*)\n((?:(?!# on ).*\n)+)/gm)].flatMap(([, names, body]) =>
        names!
          .split(', ')
          .map((machine) => ({ section, block, machine, commands: checked(body!) })),
      );
    });
  });
}

const checked = (commands: string): string =>
  commands.replace(
    /^(.*?) +# exits with (\d+)$/gm,
    'status=0; $1 || status=$$?; test $$status = $2',
  );
