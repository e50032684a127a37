/** A benchmark that needs the object store's internals is a program in that package's `test`. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { REPOSITORY } from './machine.js';

export async function runStoreProgram(path: string, args: readonly string[]): Promise<void> {
  const program = join(REPOSITORY, 'packages/objectstore/build-test', path);
  const child = spawn(process.execPath, [program, ...args], { stdio: 'inherit' });
  process.once('exit', () => child.kill());
  const [code] = await once(child, 'exit');
  process.exitCode = code ?? 1;
}
