import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { ComparedName } from './system.js';

const BUILD_SCRIPT = fileURLToPath(new URL('../../../scripts/build-compared.mjs', import.meta.url));

/** Builds a system if it has changed. Returns why that failed, or undefined. */
export function buildSystem(name: ComparedName): string | undefined {
  const { status, stdout } = spawnSync(process.execPath, [BUILD_SCRIPT, name], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  return status === 0 ? undefined : `cannot build ${name}: ${stdout.trim() || 'the build failed'}`;
}
