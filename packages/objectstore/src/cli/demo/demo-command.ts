import type { Command } from 'commander';
import { integer } from '../arguments.js';
import type { DemoFlags } from './demo.js';

export function addDemoCommand(program: Command): void {
  program
    .command('demo')
    .description('start three nodes, kill one during an upload, and verify the download')
    .option('--size <MiB>', 'the size of the upload', integer(64, 100_000), 256)
    .option('--coded', 'store the upload with the erasure code rs-2-1, in half the space')
    .option('--console', 'then show the cluster in the web console, until Ctrl-C')
    .action(async (flags: DemoFlags) => {
      const { runDemo } = await import('./demo.js');
      await runDemo(flags);
    });
}
