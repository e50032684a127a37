/** Real drives for tests and benchmarks; see `contributing/fault-tests.md`. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, realpathSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Drive, type DriveOptions } from './drive.js';
import { dismantle } from './mounts.js';

const CLEANER_PROGRAM = fileURLToPath(new URL('./cleaner-main.js', import.meta.url));
/** With their Debian packages. */
const TOOLS = {
  'mkfs.ext4': 'e2fsprogs',
  mount: 'mount',
  umount: 'mount',
  fallocate: 'util-linux',
  setpriv: 'util-linux',
  unshare: 'util-linux',
};

/** Why this machine can have no bed, or false if it can. It suits the option `skip` of a test. */
export function whyNoDrives(): string | false {
  const needs = (what: string): string => `the bed of drives needs ${what}`;
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return needs('root on Linux');
  for (const [tool, from] of Object.entries(TOOLS)) {
    if (spawnSync(tool, ['-V']).error) return needs(`${tool}, from the package ${from}`);
  }
  for (const path of ['/dev/fuse', '/dev/loop-control']) {
    try {
      closeSync(openSync(path, 'r+'));
    } catch (error) {
      return needs(`${path} (${(error as NodeJS.ErrnoException).code})`);
    }
  }
  return spawnSync('unshare', ['--mount', 'true']).status !== 0 && needs('the right to mount');
}

/** Its drives go when it is closed, or when this process ends in any way. */
export class DriveBed implements Disposable {
  /** Holds the mount points and the images. */
  readonly folder: string;
  readonly #cleaner: ChildProcess;
  #count = 0;

  constructor(parent = tmpdir()) {
    const why = whyNoDrives();
    if (why) throw new Error(why);
    this.folder = realpathSync(mkdtempSync(join(parent, 'kontiki-drives-')));
    // It is detached, so that a signal to this process group spares it.
    this.#cleaner = spawn(process.execPath, [CLEANER_PROGRAM, this.folder, `${process.pid}`], {
      detached: true,
      stdio: ['ignore', 'ignore', 'inherit'],
      env: { PATH: process.env['PATH'] },
    });
    this.#cleaner.unref();
    // At its exit Node waits for its threads, one of which may wait for a hung drive.
    process.once('exit', this.close);
  }

  add(options: DriveOptions = {}): Drive {
    const n = ++this.#count;
    return new Drive(join(this.folder, `drive${n}`), join(this.folder, `device${n}`), options);
  }

  addMany(count: number, options: DriveOptions = {}): Drive[] {
    return Array.from({ length: count }, () => this.add(options));
  }

  readonly close = (): void => {
    process.off('exit', this.close);
    dismantle(this.folder);
    this.#cleaner.kill('SIGKILL');
  };

  [Symbol.dispose](): void {
    this.close();
  }
}
