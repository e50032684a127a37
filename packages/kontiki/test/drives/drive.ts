import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, mkdirSync, openSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type DriveCounts, filesOf, readCounts, setMode } from './device-files.js';
import { BLOCK_BYTES, fillBytes, fillInodes, free } from './fill.js';
import { detach, disconnect, run } from './mounts.js';

const DEVICE_PROGRAM = fileURLToPath(new URL('./device-main.js', import.meta.url));
/** With these, ext4 does no I/O of its own accord. */
const MOUNT_OPTIONS = 'loop,noatime,noinit_itable,no_prefetch_block_bitmaps';
const FUSE_OPTIONS = 'fd=3,rootmode=100000,user_id=0,group_id=0';
const [DATA, FILLER] = ['data', 'filler'];

export interface DriveOptions {
  /** 4 GiB by default. The image is sparse. Below 8 MiB, ext4 has no journal. */
  readonly sizeBytes?: number;
  readonly inodes?: number;
  /** True by default. */
  readonly isMounted?: boolean;
}

interface Connection {
  readonly servedFile: string;
  readonly server: ChildProcess;
}

/** One drive of a `DriveBed`: ext4 on a loop device, whose hardware is `device-main.ts`. */
export class Drive {
  readonly mountPoint: string;
  /** A folder on the drive, empty at first. It does not exist below the empty mount point. */
  readonly folder: string;
  readonly #device: string;
  readonly #options: DriveOptions;
  #connection: Connection | undefined;
  #connections = 0;
  #speed: 'fast' | 'slow' = 'fast';
  #state: 'unmounted' | 'working' | 'hung' = 'unmounted';

  constructor(mountPoint: string, device: string, options: DriveOptions) {
    this.mountPoint = mountPoint;
    this.folder = join(mountPoint, DATA);
    this.#device = device;
    this.#options = options;
    for (const name of [DATA, FILLER]) mkdirSync(join(device, 'root', name), { recursive: true });
    mkdirSync(mountPoint);
    writeFileSync(filesOf(device).counts, '');
    this.format();
    if (options.isMounted !== false) this.mount();
  }

  /** What has reached the device since it was made. Reads from the page cache do not. */
  get counts(): DriveCounts {
    return readCounts(this.#device);
  }

  /** Swaps it for an empty drive. */
  format(): void {
    this.#expect('unmounted');
    const { sizeBytes = 2 ** 32, inodes } = this.#options;
    const { image } = filesOf(this.#device);
    rmSync(image, { force: true });
    writeFileSync(image, '');
    truncateSync(image, sizeBytes);
    run('mkfs.ext4', [
      ...['-q', '-m', '0', '-b', `${BLOCK_BYTES}`, '-d', join(this.#device, 'root')],
      ...['-E', 'lazy_itable_init=1,lazy_journal_init=1'],
      ...(inodes === undefined ? [] : ['-N', `${inodes}`]),
      image,
    ]);
  }

  /** Nothing of it is in the page cache afterwards. */
  mount(): void {
    this.#expect('unmounted');
    setMode(this.#device, this.#speed);
    this.#connection = this.#connect();
    run('mount', ['-t', 'ext4', '-o', MOUNT_OPTIONS, this.#connection.servedFile, this.mountPoint]);
    this.#state = 'working';
  }

  /** Keeps all that was written. It fails while a file is open. */
  unmount(): void {
    this.#expect('working');
    // The unmount writes nothing while another mount namespace has a copy of the mount.
    run('sync', ['--file-system', this.mountPoint]);
    run('umount', [this.mountPoint]);
    this.#disconnect();
  }

  /** Loses what has not reached the device, fails the I/O of open files, and unmounts it. */
  pull(): void {
    this.#expect('working', 'hung');
    this.#disconnect();
    detach(this.mountPoint);
  }

  /** The device completes no read, write or flush until `resume` or `pull`. */
  hang(): void {
    this.#expect('working');
    setMode(this.#device, 'hung');
    this.#state = 'hung';
  }

  resume(): void {
    this.#expect('hung');
    setMode(this.#device, this.#speed);
    this.#state = 'working';
  }

  /** A slow drive takes the time of a hard drive. */
  setSpeed(speed: 'fast' | 'slow'): void {
    this.#speed = speed;
    if (this.#state === 'working') setMode(this.#device, speed);
  }

  fill(leftBytes = 0): void {
    fillBytes(this.#filler, leftBytes);
  }

  fillInodes(): void {
    fillInodes(this.#filler);
  }

  /** Undoes `fill` and `fillInodes`. */
  free(): void {
    free(this.#filler);
  }

  /** Below an empty mount point, a filler would fill the machine's own file system. */
  get #filler(): string {
    this.#expect('working');
    return join(this.mountPoint, FILLER);
  }

  #expect(...states: readonly string[]): void {
    if (states.includes(this.#state)) return;
    throw new Error(`${this.mountPoint} is ${this.#state}, and must be ${states.join(' or ')}`);
  }

  #connect(): Connection {
    // Under its former name, `mount` could reuse a dead loop device that open files still hold.
    const servedFile = join(this.#device, `served-${++this.#connections}`);
    writeFileSync(servedFile, '');
    const fuse = openSync('/dev/fuse', 'r+');
    try {
      const args = ['--internal-only', '--no-canonicalize', '-t', 'fuse', '-o', FUSE_OPTIONS];
      run('mount', [...args, 'kontiki-drive', servedFile], fuse);
      const server = spawn(process.execPath, [DEVICE_PROGRAM, this.#device], {
        stdio: ['ignore', 'ignore', 'inherit', fuse],
        env: {},
      });
      server.unref();
      return { servedFile, server };
    } finally {
      closeSync(fuse);
    }
  }

  #disconnect(): void {
    const { servedFile, server } = this.#connection as Connection;
    // Otherwise it could miss the mode `off`, and finish a write after the next mount.
    server.kill('SIGKILL');
    disconnect(servedFile);
    this.#state = 'unmounted';
  }
}
