import type { Command } from 'commander';
import type { ConsoleIo } from '../console-io.js';
import { runDemo } from '../demo/demo.js';

/** `kontiki demo`. */
export function addDemoCommand(program: Command, io: ConsoleIo): void {
  program
    .command('demo')
    .option('--keep', 'leave the servers running, and print commands to try')
    .action((options: { readonly keep?: boolean }) => runDemo({ keep: options.keep ?? false }, io));
}
