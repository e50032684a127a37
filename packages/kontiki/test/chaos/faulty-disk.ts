import { spawnSync } from 'node:child_process';
import { closeSync, openSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { RaftPeerId } from '#src/protocol/ids.js';

const SOURCE = fileURLToPath(new URL('./faulty-disk.c', import.meta.url));
const COUNTER_BYTES = 4;

/**
 * Disks that lose what was not synced when their server is killed, and that fail on demand: a
 * library that is preloaded into the servers' processes.
 */
export class FaultyDisks {
  readonly #library: string;
  readonly #controls = new Map<RaftPeerId, string>();

  private constructor(library: string) {
    this.#library = library;
  }

  /** Compiles the library, or returns the reason why it is unavailable. */
  static compile(folder: string): FaultyDisks | string {
    if (process.platform !== 'linux') return 'it needs Linux';
    const library = join(folder, 'faulty-disk.so');
    const flags = ['-std=gnu23', '-shared', '-fPIC', '-O2'];
    const options = [...flags, '-o', library, SOURCE, '-ldl', '-lpthread'];
    const { error, status, stderr } = spawnSync('gcc', options, { encoding: 'utf8' });
    if (error !== undefined) return 'there is no gcc';
    return status === 0 ? new FaultyDisks(library) : `gcc failed: ${stderr}`;
  }

  /** The environment of a server whose disk is `storage`, a path without symbolic links. */
  environmentOf(id: RaftPeerId, folder: string, storage: string): Readonly<Record<string, string>> {
    const control = join(folder, 'disk-faults');
    writeFileSync(control, new Uint8Array(2 * COUNTER_BYTES));
    this.#controls.set(id, control);
    return {
      LD_PRELOAD: this.#library,
      KONTIKI_DISK: storage,
      KONTIKI_DISK_LINK: join(folder, 'storage'),
      KONTIKI_DISK_FAULTS: control,
    };
  }

  /** Fails the next `count` syncs or writes; 0 ends the fault. */
  fail(id: RaftPeerId, what: 'sync' | 'write', count: number): void {
    const control = this.#controls.get(id);
    if (control === undefined) return;
    const counter = new Uint8Array(COUNTER_BYTES);
    new DataView(counter.buffer).setUint32(0, count, true);
    const file = openSync(control, 'r+');
    writeSync(file, counter, 0, COUNTER_BYTES, what === 'sync' ? 0 : COUNTER_BYTES);
    closeSync(file);
  }
}
