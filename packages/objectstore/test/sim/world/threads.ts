/**
 * The gateway threads of a node. Each is a simulated process on the node's machine, so that it can
 * be paused or killed between any two of its steps.
 */
import type { SimProcess } from 'kontiki/internal/simulator';
import { GatewayThread } from '#src/node/gateway/gateway-thread.js';
import type { ThreadEvents, ThreadPlatform } from '#src/node/gateway/platform.js';
import type { Batch } from '#src/rpc/channel.js';
import type { StoreFileSystem } from '#src/rpc/file-system.js';
import type { StoreRuntime } from '#src/rpc/transport.js';
import type { Run } from '../run.js';
import { mountAll } from './file-system.js';
import { s3PlatformOf } from './gateway.js';
import type { Machine } from './machine.js';

/** A thread that was given up may wake, and goes on for up to this long before it ends. */
const LINGER_MS = 300;

export class SimThread {
  readonly process: SimProcess;
  /** Called as it ends. */
  readonly closers: (() => void)[] = [];
  readonly #run: Run;
  readonly #machine: Machine;
  readonly #onExit: () => void;

  constructor(run: Run, machine: Machine, onExit: () => void) {
    this.process = run.world.startProcess(machine.host);
    this.#run = run;
    this.#machine = machine;
    this.#onExit = onExit;
    machine.threads.add(this);
  }

  end(noticedWithinUs = 5000): void {
    if (!this.#machine.threads.delete(this)) return;
    this.process.end();
    this.#run.world.network.processEnded(this.process, noticedWithinUs);
    for (const close of this.closers) close();
    this.#onExit();
  }
}

/** It shows the invariants which files of containers a thread could write to. */
function threadFileSystem(run: Run, machine: Machine, process: SimProcess): StoreFileSystem {
  const fs = mountAll(run, machine, process);
  const open: StoreFileSystem['open'] = async (path, flags) => {
    if (flags === 'r' || !path.includes('/containers/')) return await fs.open(path, flags);
    const noteClosed = (): void => run.emit((one) => one.onThreadClose?.(machine, path));
    run.emit((observer) => observer.onThreadOpen?.(machine, path));
    const file = await fs.open(path, flags).catch((error) => {
      noteClosed();
      throw error;
    });
    const close = file.close.bind(file);
    file.close = () => close().finally(noteClosed);
    return file;
  };
  return { ...fs, open };
}

/** Each thread has its own object for shared memory, and so its own loan of it. */
function received({ text, attachments }: Batch): Batch {
  const isShared = (one: unknown): boolean =>
    one instanceof Uint8Array && one.buffer instanceof SharedArrayBuffer;
  const own = attachments.map((one) => (isShared(one) ? structuredClone(one) : one));
  return { text, attachments: own };
}

export function threadPlatformOf(
  run: Run,
  machine: Machine,
  main: SimProcess,
  runtimeOf: (process: SimProcess) => StoreRuntime,
): ThreadPlatform {
  const start: ThreadPlatform['start'] = ({ onMessage, onExit }: ThreadEvents) => {
    const thread = new SimThread(run, machine, () => main.timers.defer(() => onExit(undefined)));
    const { process } = thread;
    Object.defineProperty(process, 'wallShiftMs', { get: () => main.wallShiftMs });
    const program = new GatewayThread({
      runtime: runtimeOf(process),
      fileSystem: threadFileSystem(run, machine, process),
      s3: s3PlatformOf(run, machine, thread),
      post: (batch: Batch) => main.timers.defer(() => onMessage(received(batch))),
      busy: () => 0,
    });
    return {
      post: (batch) => process.timers.defer(() => program.receive(batch)),
      kill() {
        if (process.isFrozen) process.thaw();
        main.timers.schedule(main.random.below(LINGER_MS), () => thread.end());
      },
    };
  };
  return { accepting: 'sharedSocket', start, busy: () => 0, spareCores: () => 0 };
}
