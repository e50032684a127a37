import { type Command, Option } from 'commander';
import type { ConsoleIo } from '../console-io.js';
import { type DemoOptions, runDemo } from '../demo/demo.js';

/** `kontiki demo`. */
export function addDemoCommand(program: Command, io: ConsoleIo): void {
  program
    .command('demo')
    .option('--keep', 'leave the servers running, and print commands to try')
    .addOption(
      new Option('--console', 'then show the cluster in the web console, until Ctrl-C').conflicts(
        'keep',
      ),
    )
    .action(({ keep = false, console = false }: Partial<DemoOptions>) =>
      runDemo({ keep, console }, io),
    );
}
