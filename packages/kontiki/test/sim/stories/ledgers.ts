/** State machines that count their writes, so that a lost or a repeated one shows. */
import { createHash } from 'node:crypto';
import {
  BaseStateMachine,
  DurableStateMachine,
  StateMachineException,
  type TermIndex,
} from '#src/index.js';
import type { VirtualFile, VirtualFileSystem } from '#src/runtime/index.js';
import type { TransactionContext } from '#src/statemachine/types.js';
import { check } from '#src/testing/sim/invariants/violation.js';
import type { SimMember } from '#src/testing/sim/sim-member.js';
import type { Stage } from './stage.js';

/** Lets a story delay or fail a step. */
export type Hook = (step: 'apply' | 'start' | 'save' | 'load') => Promise<void> | undefined;

interface Row extends TermIndex {
  readonly count: number;
}

const ROW_BYTES = 80;
const sumOf = (text: string) => createHash('md5').update(text).digest('hex');

export function encodeRow({ term, index, count }: Row): Buffer {
  const text = JSON.stringify({ term, index, count }).padEnd(ROW_BYTES - 32);
  return Buffer.from(text + sumOf(text));
}

/** A database of one file. Each write appends a row, and the last intact row is the state. */
class Journal {
  row: Row = { term: 0, index: -1, count: 0 };
  file!: VirtualFile;
  #endBytes = 0;

  async open(fs: VirtualFileSystem, directory: string): Promise<this> {
    const path = `${directory}/journal`;
    this.file = await fs.open(path, (await fs.exists(path)) ? 'r+' : 'w');
    await fs.syncDirectory(directory);
    const content = Buffer.from(await fs.readFile(path)).toString('latin1');
    for (; this.#endBytes < content.length; this.#endBytes += ROW_BYTES) {
      const row = content.slice(this.#endBytes, this.#endBytes + ROW_BYTES);
      if (row.slice(-32) === sumOf(row.slice(0, -32))) this.row = JSON.parse(row.slice(0, -32));
    }
    return this;
  }

  async write({ term, index }: TermIndex, added: number): Promise<Buffer> {
    this.row = { term, index, count: this.row.count + added };
    this.#endBytes += ROW_BYTES;
    await this.file.writev([encodeRow(this.row)], this.#endBytes - ROW_BYTES);
    return Buffer.from(String(this.row.count));
  }
}

/** In memory, with snapshots of `ballastBytes`, which it reads by itself. */
export class MemoryLedger extends BaseStateMachine {
  readonly snapshotsByDefault = true;
  count = 0;
  readonly #hook: Hook;
  readonly #ballastBytes: number;

  constructor(fs: VirtualFileSystem, hook: Hook, ballastBytes = 0) {
    super({ fs, sequentialApplies: true });
    this.#hook = hook;
    this.#ballastBytes = ballastBytes;
  }

  override startTransaction() {
    return this.#hook('start');
  }

  async applyTransaction() {
    await this.#hook('apply');
    return Buffer.from(String(++this.count));
  }

  query() {
    return Buffer.from(String(this.count));
  }

  override async takeSnapshot(captured?: () => void) {
    const [content, at] = [
      String(this.count).padEnd(this.#ballastBytes),
      this.lastAppliedTermIndex,
    ];
    captured?.();
    await this.#hook('save');
    return this.saveSnapshot(Buffer.from(content), at);
  }

  protected override async loadSnapshot({ files }) {
    await this.#hook('load');
    this.count = Number(Buffer.from(await this.fs.readFile(files[0].path)).toString());
  }
}

/** It takes no snapshots, and only reports the position of its database. */
export class PositionLedger extends BaseStateMachine {
  #journal = new Journal();

  override async initialize(server, storage) {
    await super.initialize(server, storage);
    await this.#journal.open(this.fs, storage.stateMachineDirectory);
    this.setLastAppliedTermIndex(this.#journal.row);
  }

  applyTransaction({ logEntry }: TransactionContext) {
    return this.#journal.write(logEntry!, 1);
  }

  query() {
    return Buffer.from(String(this.#journal.row.count));
  }
}

export class DurableLedger extends DurableStateMachine {
  /** Set for one that fetches its copies from this other one. */
  source: (() => DurableLedger | undefined) | undefined;
  #journal = new Journal();
  readonly #hook: Hook;
  readonly #ballastBytes: number;

  constructor(fs: VirtualFileSystem, hook: Hook, ballastBytes = 0) {
    super({ fs });
    this.#hook = hook;
    this.#ballastBytes = ballastBytes;
  }

  async applyTransaction({ logEntry }: TransactionContext) {
    await this.#hook('apply');
    return this.#journal.write(logEntry!, 1);
  }

  query() {
    return Buffer.from(String(this.#journal.row.count));
  }

  async notifyInstallSnapshotFromLeader() {
    const source = this.source?.();
    return source && this.fetchCopy((directory) => this.#write(directory, source.#journal.row));
  }

  protected async openState(directory: string) {
    await this.#hook('load');
    this.#journal = await new Journal().open(this.fs, directory);
    return this.#journal.row;
  }

  protected async flushState(position: TermIndex, captured: () => void) {
    await this.#journal.write(position, 0);
    captured();
    await this.#journal.file.sync();
  }

  protected override copyState(directory: string) {
    return this.#write(directory, this.#journal.row);
  }

  protected closeState() {
    return this.#journal.file.close();
  }

  async #write(directory: string, row: Row): Promise<TermIndex> {
    await this.#hook('save');
    for (const [name, content] of [
      ['journal', encodeRow(row)],
      ['ballast', Buffer.alloc(this.#ballastBytes + 1)],
    ] as const) {
      const file = await this.fs.open(`${directory}/${name}`, 'w');
      await file.writev([content], 0);
      await file.sync();
      await file.close();
    }
    await this.fs.syncDirectory(directory);
    return row;
  }
}

export const countOf = ({ division }: SimMember): number =>
  Number(String(division?.stateMachine.query(new Uint8Array(0))));

/** The only client of a ledger. Each reply must be the number of its writes. */
export class Writer {
  count = 0;
  readonly #stage: Stage;
  readonly #stop: () => Promise<void>;

  constructor(stage: Stage, pauseMs = 200) {
    const client = stage.client();
    this.#stage = stage;
    this.#stop = stage.repeat(pauseMs, async () => {
      const reply = await client
        .io()
        .send('add')
        .then(
          ({ message }) => Buffer.from(message!).toString(),
          // A database that stores no replies still knows that the write was applied.
          (error) =>
            error instanceof StateMachineException && /is gone/.test(error.message)
              ? this.count + 1
              : error,
        );
      check(
        Number(reply) === ++this.count,
        'applied once',
        () => `write ${this.count} got: ${reply}`,
      );
    });
  }

  /** Stops, and compares the state of each member with the number of writes. */
  async finish(): Promise<void> {
    await this.#stop();
    await this.#stage.rest();
    const counts = this.#stage.members.map(countOf);
    check(
      counts.every((count) => count === this.count),
      'applied once',
      () => `${this.count} writes have left ${counts}`,
    );
  }
}
