import { createRequire } from 'node:module';
import type { Command } from 'commander';
import type { ConsoleIo } from '../console-io.js';

/** Version of this package. */
export function versionText(): string {
  const manifest = createRequire(import.meta.url)('../../../package.json') as { version: string };
  return manifest.version;
}

/** `kontiki version`. */
export function addVersionCommand(program: Command, io: ConsoleIo): void {
  program.command('version').action(() => {
    io.out.write(`kontiki ${versionText()}, Node.js ${process.version}\n`);
  });
}
