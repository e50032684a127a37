/**
 * The scale benchmark needs the SCM's internals, so its program lies in the object store's package.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { REPOSITORY } from './machine.js';

export const SCALE_HELP =
  'the SCM with simulated datanodes: scale [--nodes N] [--replicas N]; one real node: --keys N';

export async function runScale(args: readonly string[]): Promise<void> {
  const program = join(REPOSITORY, 'packages/objectstore/build-test/scale/main.js');
  const child = spawn(process.execPath, [program, ...args], { stdio: 'inherit' });
  process.once('exit', () => child.kill());
  const [code] = await once(child, 'exit');
  process.exitCode = code ?? 1;
}
