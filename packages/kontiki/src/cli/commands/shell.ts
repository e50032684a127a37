import type { Command } from 'commander';

/** `kontiki sh`, for the list of commands only: what follows it is read by Ratis' rules. */
export function addShellCommand(program: Command): void {
  program.command('sh').usage('election|group|local|peer|snapshot ...');
}
