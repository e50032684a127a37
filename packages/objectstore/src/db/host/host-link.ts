/** A node's end of the channel to one of its hosts. */

import type { Runtime } from 'kontiki';
import { Semaphore } from 'kontiki/internal';
import { loopSize } from '../../common/loop-size.js';
import { within } from '../../common/time.js';
import { Channel } from '../../rpc/channel.js';
import type { Opening } from '../engine/opening.js';
import type {
  Batch,
  CheckpointFile,
  InstanceRows,
  StoredSnapshot,
  StoredTable,
} from '../engine/types.js';
import {
  type Change,
  HOST_ERRORS,
  type HostApi,
  type HostFolder,
  type HostHandle,
  type HostPlatform,
  type ParentApi,
} from './protocol.js';

type HostChannel = Channel<ParentApi, HostApi>;

/** Each host gets one such part of a batch in a turn of the event loop. */
const MESSAGE_CHARACTERS = loopSize(128 * 1024, 2000);
/** Node may hang as it starts, if it gets no thread. */
const GREETING_MS = 30_000;

/**
 * A call has failed because its host has ended, which says nothing about the drive or the copy. It
 * has the code of a system error, so a node that cannot continue without the call starts again.
 */
export class HostEnded extends Error {
  readonly code = 'EPIPE';
  /** Another program has killed the host. A crash could be due to a bad sector. */
  isKilled = false;
}

/** `killed` is by another program, such as the kernel when memory is short. */
export type Ending = 'asked' | 'killed' | 'crashed';

export class HostLink {
  /** Set once it has ended, or the node has killed it. */
  ending: Ending | undefined;
  /** The signal, the status or the last words with which it has ended. */
  reason = '';
  /** Calls fail no earlier, so their drive stays busy while they may take effect (spec: O-80a). */
  readonly exited: Promise<void>;
  readonly #runtime: Runtime;
  readonly #channel: HostChannel;
  readonly #handle: HostHandle;
  #databases = 0;

  constructor(hosts: HostPlatform, runtime: Runtime, onProgress: () => void) {
    let noteExit = (): void => undefined;
    let failure: unknown;
    this.exited = new Promise((resolve) => {
      noteExit = resolve;
    });
    this.#runtime = runtime;
    this.#channel = new Channel<ParentApi, HostApi>({
      post: ({ text }) => this.#handle.post(text),
      timers: runtime.timers,
      handlers: { progress: onProgress },
      errors: HOST_ERRORS,
      onFailure: (error) => {
        failure = error;
        this.kill('crashed');
      },
    });
    this.#handle = hosts.start({
      onMessage: (text) => this.#channel.receive({ text, attachments: [] }),
      onExit: (reason) => {
        this.ending ??= reason === 'SIGKILL' ? 'killed' : 'crashed';
        this.reason = `${failure ?? reason}`;
        const text = `the process of its databases has ended (${this.reason})`;
        const isKilled = this.ending === 'killed';
        this.#channel.close(Object.assign(new HostEnded(text), { isKilled }));
        noteExit();
      },
    });
  }

  /** Rejects unless it runs, and is of this release. The package may have been replaced. */
  async greet(release: string | undefined): Promise<void> {
    const reply = await within(this.#runtime, GREETING_MS, this.#channel.call('greet', {}));
    if (reply === undefined) throw new Error('a new process does not answer');
    if (reply.release === release) return;
    throw new Error(`release ${reply.release} was installed while ${release} runs`);
  }

  attach(folder: HostFolder): Promise<void> {
    return this.#channel.call('attach', folder);
  }

  async open(how: Opening, directory: string): Promise<InstanceRows> {
    const database = ++this.#databases;
    await this.#channel.call('open', { database, how, directory });
    return new HostedRows(this.#channel, database, this.#runtime);
  }

  kill(ending: Ending = 'asked'): void {
    if (this.ending === undefined) this.#handle.kill();
    this.ending ??= ending;
  }
}

class HostedRows implements InstanceRows {
  readonly #channel: HostChannel;
  readonly #database: number;
  readonly #timers: Runtime['timers'];
  /** The parts of two batches must not mix. */
  readonly #order = new Semaphore(1);
  #snapshots = 0;
  #closing: Promise<void> | undefined;

  constructor(channel: HostChannel, database: number, { timers }: Runtime) {
    this.#timers = timers;
    this.#channel = channel;
    this.#database = database;
  }

  /** The host takes it before any later call. */
  snapshot(): StoredSnapshot {
    const channel = this.#channel;
    const own = { database: this.#database, snapshot: ++this.#snapshots };
    this.#notify('snapshot', own);
    return {
      getMany: async (keys) =>
        (await channel.call('getMany', { ...own, keys })).map((record) => record ?? undefined),
      scan: (range, count) => channel.call('scan', { ...own, range, count }),
      digest: (before, count) => channel.call('digest', { ...own, before, count }),
      close: async () => this.#notify('release', own),
    };
  }

  write(batch: Batch): Promise<void> {
    return this.#order.run(() => this.#write(batch));
  }

  async #write(batch: Batch): Promise<void> {
    const database = this.#database;
    let changes: Change[] = [];
    let size = 0;
    for (const change of batch) {
      changes.push(change);
      size += change[0].length + (change[1]?.length ?? 0);
      if (size < MESSAGE_CHARACTERS) continue;
      this.#notify('stage', { database, changes });
      this.#channel.flush();
      [changes, size] = [[], 0];
      await new Promise<void>((resolve) => this.#timers.defer(resolve));
    }
    this.#notify('stage', { database, changes });
    await this.#channel.call('write', { database });
  }

  tables(): Promise<StoredTable[]> {
    return this.#channel.call('tables', { database: this.#database });
  }

  verify(name: string): Promise<void> {
    return this.#channel.call('verify', { database: this.#database, name });
  }

  checkpoint(): Promise<CheckpointFile[]> {
    return this.#channel.call('checkpoint', { database: this.#database });
  }

  verifyCheckpoint(): Promise<boolean> {
    return this.#channel.call('verifyCheckpoint', { database: this.#database });
  }

  close(): Promise<void> {
    this.#closing ??= this.#channel.call('close', { database: this.#database }).catch((error) => {
      // The end of a process closes its files.
      if (!(error instanceof HostEnded)) throw error;
    });
    return this.#closing;
  }

  readonly #notify: HostChannel['notify'] = (name, args) => {
    if (this.#closing === undefined) this.#channel.notify(name, args);
  };
}
