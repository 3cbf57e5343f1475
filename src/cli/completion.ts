/** `kv completion bash|zsh|fish`: prints a completion script made from the registered commands. */
import { Argument, type Command } from 'commander';
import { outlinesOf } from './completion/outline.ts';
import { bashScript, fishScript, zshScript } from './completion/shells.ts';

const SCRIPTS = { bash: bashScript, zsh: zshScript, fish: fishScript };

export function register(program: Command): void {
  program
    .command('completion')
    .addArgument(
      new Argument('<shell>', 'the shell that will load the script').choices(Object.keys(SCRIPTS)),
    )
    .addHelpText(
      'after',
      `
Load it from your shell's startup file:
  bash   source <(kv completion bash)
  zsh    source <(kv completion zsh)     (after compinit)
  fish   kv completion fish | source`,
    )
    .action((shell: keyof typeof SCRIPTS) => {
      process.stdout.write(SCRIPTS[shell](outlinesOf(program)));
    });
}
