/**
 * Takes a bed apart when its owner is killed. The end of a pipe could not show that: a killed
 * process keeps its descriptors for as long as one of its threads waits for a hung drive.
 */
import { readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { pause } from './device-files.js';
import { dismantle } from './mounts.js';

const { SIGINT, SIGTERM, SIGKILL } = constants.signals;
/** Node handles the first two, and Linux turns any other fatal signal into a pending SIGKILL. */
const ENDING_SIGNALS = BigInt((1 << (SIGINT - 1)) | (1 << (SIGTERM - 1)) | (1 << (SIGKILL - 1)));
/** A signal that is pending at so many checks in a row waits for a drive. */
const MAX_PENDING_CHECKS = 10;
const [folder, ownerPid] = process.argv.slice(2) as [string, string];
let pendingChecks = 0;

function isOwnerAlive(): boolean {
  if (process.ppid !== Number(ownerPid)) return false;
  try {
    const status = readFileSync(`/proc/${ownerPid}/status`, 'latin1');
    const pending = [...status.matchAll(/^(?:Sig|Shd)Pnd:\s*(\w+)/gm)];
    const isPending = pending.some(([, mask]) => (BigInt(`0x${mask}`) & ENDING_SIGNALS) !== 0n);
    pendingChecks = isPending ? pendingChecks + 1 : 0;
    return pendingChecks < MAX_PENDING_CHECKS && !/^State:\s*[ZX]/m.test(status);
  } catch (error) {
    if (['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) return false;
    throw error;
  }
}

while (isOwnerAlive()) pause(100);
dismantle(folder);
