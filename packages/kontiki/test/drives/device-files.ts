/** The files in a device's folder, through which the bed and the device's process communicate. */
import { constants, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const MODES = ['off', 'fast', 'slow', 'hung'] as const;
export type Mode = (typeof MODES)[number];

export const COUNTERS = [
  'reads',
  'readBytes',
  'writes',
  'writtenBytes',
  'flushes',
  'seeks',
  'busyMs',
] as const;

/** What has reached a device. `seeks` and `busyMs` are those of a hard drive, in any mode. */
export type DriveCounts = Record<(typeof COUNTERS)[number], number>;

export const filesOf = (device: string) => ({
  image: join(device, 'image'),
  /** One byte: the index in `MODES`. */
  mode: join(device, 'mode'),
  /** A double for each of `COUNTERS`. */
  counts: join(device, 'counts'),
});

/** Writes in place, so that the device never reads an empty file. */
export function setMode(device: string, mode: Mode): void {
  const flag = constants.O_WRONLY | constants.O_CREAT;
  writeFileSync(filesOf(device).mode, Uint8Array.of(MODES.indexOf(mode)), { flag });
}

export function readCounts(device: string): DriveCounts {
  const values = new Float64Array(Uint8Array.from(readFileSync(filesOf(device).counts)).buffer);
  return Object.fromEntries(COUNTERS.map((name, n) => [name, values[n] ?? 0])) as DriveCounts;
}

/** Blocks the thread. */
export function pause(durationMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, durationMs);
}
