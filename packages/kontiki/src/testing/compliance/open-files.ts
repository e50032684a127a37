import { readdirSync, readlinkSync, statSync } from 'node:fs';
import { join } from '../../storage/paths.js';
import type { Environment } from './environment.js';
import type { MachinePromise } from './errors.js';
import type { MachineHost } from './machine-host.js';

const DESCRIPTORS = '/proc/self/fd';
/** How long to watch for background activity. */
const MOMENT_MS = 20;

/** Checks that no file under a directory is open. Does nothing except on Linux. */
export function checkNothingOpen(
  environment: Environment,
  host: MachineHost,
  promise: MachinePromise,
  folder: string,
): void {
  if (process.platform !== 'linux') return;
  for (const name of readdirSync(DESCRIPTORS)) {
    const path = targetOf(join(DESCRIPTORS, name));
    if (path?.startsWith(`${folder}/`)) {
      environment.broken(promise, host.index, `${path.slice(folder.length + 1)} is still open`);
    }
  }
}

/** Undefined if the descriptor has since been closed, as the listing's own descriptor is. */
function targetOf(link: string): string | undefined {
  try {
    return readlinkSync(link);
  } catch {
    return undefined;
  }
}

/** Checks that nothing under a directory changes for a short time. */
export async function checkNothingChanges(
  environment: Environment,
  host: MachineHost,
  folder: string,
): Promise<void> {
  const before = contentOf(folder);
  await new Promise((resolve) => setTimeout(resolve, MOMENT_MS));
  const after = contentOf(folder);
  const changed = [...new Set([...before.keys(), ...after.keys()])].find(
    (name) => before.get(name) !== after.get(name),
  );
  if (changed === undefined) return;
  environment.broken('close', host.index, `${changed} changes after close has resolved`);
}

function contentOf(folder: string): Map<string, string> {
  const found = new Map<string, string>();
  for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
    const stat = statSync(join(folder, name), { throwIfNoEntry: false });
    if (stat?.isFile() === true) found.set(name, `${stat.size} ${stat.mtimeMs}`);
  }
  return found;
}
