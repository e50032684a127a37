import type { Command } from 'commander';

/** Adds `kontiki sh` to the command list only; its arguments are parsed by Ratis' rules. */
export function addShellCommand(program: Command): void {
  program.command('sh').usage('election|group|local|peer|snapshot ...');
}
