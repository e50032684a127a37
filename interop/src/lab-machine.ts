import { createHash, randomUUID } from 'node:crypto';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import {
  BaseStateMachine,
  IllegalArgumentException,
  type LogEntry,
  RaftIOException,
  type RaftStorage,
  type RoleInfo,
  type SnapshotInfo,
  type StateMachineDataApi,
  StateMachineException,
  type StateMachineServer,
  type TermIndex,
  type TransactionContext,
} from 'kontiki';

const DATA = 'DATA:';

export function text(bytes: Uint8Array | undefined): string {
  return new TextDecoder().decode(bytes);
}

function bytes(value: string): Uint8Array {
  return new TextEncoder().encode(value);
}

/** The second file of a snapshot, beside the first. */
function summaryOf({ files }: SnapshotInfo): string {
  const path = files[0]?.path ?? '';
  return join(dirname(path), basename(path).replace('snapshot.', 'summary.'));
}

/**
 * The equivalent of the Java peer's `LabStateMachine.java`, with the same messages and snapshots.
 */
export class LabMachine extends BaseStateMachine {
  value = 0;
  readonly records: string[] = [];
  #dataDirectory = '';
  #sharedDirectory = '';

  override async initialize(server: StateMachineServer, storage: RaftStorage): Promise<void> {
    this.#dataDirectory = join(storage.stateMachineDirectory, 'data');
    mkdirSync(this.#dataDirectory, { recursive: true });
    // Beside the storage folders of all members.
    this.#sharedDirectory = join(storage.stateMachineDirectory, '../../../snapshots');
    mkdirSync(this.#sharedDirectory, { recursive: true });
    await super.initialize(server, storage);
  }

  override startTransaction(context: TransactionContext): void {
    const message = text(context.logData);
    if (message === 'THROW') throw new RaftIOException('thrown before the log');
    if (message === 'REJECT') {
      context.exception = new IllegalArgumentException('rejected before the log');
    }
    if (message.startsWith(DATA)) {
      const data = message.slice(DATA.length);
      context.logData = bytes(`${DATA}${data.length}`);
      context.stateMachineData = bytes(data);
    }
  }

  override applyTransaction(context: TransactionContext): Uint8Array | undefined {
    const message = text(context.logData);
    if (message === 'INCREMENT') return bytes(String(++this.value));
    if (message === 'FAIL') {
      throw new StateMachineException(
        this.server.id,
        'java.lang.IllegalStateException',
        'failed when applied',
      );
    }
    this.records.push(
      message.startsWith(DATA)
        ? DATA + readFileSync(this.#dataFile(context.logEntry?.index ?? -1), 'utf8')
        : message,
    );
    return bytes(String(this.records.length));
  }

  override query(message: Uint8Array): Promise<Uint8Array> | Uint8Array {
    const asked = text(message);
    if (asked === 'GET') return bytes(String(this.value));
    if (asked === 'NULL') return bytes('');
    if (asked === 'LIST') return bytes(this.records.join('\n'));
    throw new StateMachineException(
      this.server.id,
      'java.lang.IllegalArgumentException',
      `unknown query ${asked}`,
    );
  }

  override async takeSnapshot(): Promise<number> {
    const summary = this.#summary();
    const index = await this.saveSnapshot(bytes([this.value, ...this.records, ''].join('\n')));
    const snapshot = super.getLatestSnapshot();
    const path = snapshot?.files[0]?.path;
    if (snapshot !== undefined && path !== undefined) {
      writeFileSync(summaryOf(snapshot), summary);
      const temporary = join(this.#sharedDirectory, `writing-${randomUUID()}`);
      copyFileSync(path, temporary);
      renameSync(temporary, join(this.#sharedDirectory, basename(path)));
    }
    return index;
  }

  /** Fetches the newest snapshot of any member; undefined if that is not recent enough. */
  async notifyInstallSnapshotFromLeader(
    _roleInfo: RoleInfo,
    first: TermIndex,
  ): Promise<TermIndex | undefined> {
    const found = readdirSync(this.#sharedDirectory)
      .map((name) => ({ name, match: /^snapshot\.(\d+)_(\d+)$/.exec(name) }))
      .map(({ name, match }) => ({ name, term: Number(match?.[1]), index: Number(match?.[2]) }))
      .filter(({ index }) => index + 1 >= first.index)
      .sort((a, b) => b.index - a.index)[0];
    if (found === undefined) return undefined;
    const { term, index } = found;
    await this.snapshots.save({ term, index }, [
      readFileSync(join(this.#sharedDirectory, found.name)),
    ]);
    return { term, index };
  }

  /** Both files; a snapshot fetched after a notification has only one. */
  override getLatestSnapshot(): SnapshotInfo | undefined {
    const snapshot = super.getLatestSnapshot();
    const path = snapshot === undefined ? '' : summaryOf(snapshot);
    if (snapshot === undefined || !existsSync(path)) return snapshot;
    const content = readFileSync(path);
    const digest = createHash('md5').update(content).digest();
    const summary = { path, sizeBytes: content.length, digest };
    return { ...snapshot, files: [...snapshot.files, summary] };
  }

  override async loadSnapshot(snapshot: SnapshotInfo): Promise<void> {
    await super.loadSnapshot(snapshot);
    const path = summaryOf(snapshot);
    if (existsSync(path) && readFileSync(path, 'utf8') !== this.#summary()) {
      throw new Error(`${path} belongs to another snapshot`);
    }
  }

  #summary(): string {
    return `${this.value} and ${this.records.length} records\n`;
  }

  override restore(content: Uint8Array): void {
    const [value, ...records] = text(content).split('\n');
    this.value = Number(value);
    this.records.splice(0, this.records.length, ...records.slice(0, -1));
  }

  override get dataApi(): StateMachineDataApi {
    return {
      write: async (entry: LogEntry) => {
        if (entry.data !== undefined) writeFileSync(this.#dataFile(entry.index), entry.data);
      },
      read: async (entry: LogEntry) => readFileSync(this.#dataFile(entry.index)),
      flush: async () => undefined,
      truncate: async () => undefined,
    };
  }

  #dataFile(index: number): string {
    return join(this.#dataDirectory, String(index));
  }
}
