import assert from 'node:assert/strict';
import { readdir } from 'node:fs/promises';
import type { TestContext } from 'node:test';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { withoutData } from '../../proto/wire/index.js';
import type { LogEntry } from '../../proto/wire/types.js';
import { temporaryFolder } from '../../runtime/vfs/temporary-folder.test-support.js';
import {
  entryAt,
  startedWith,
  storageAt,
  TEST_SERVER,
  transactionOf,
} from '../../statemachine/state-machine.test-support.js';
import { FileStoreStateMachine } from './file-store-state-machine.js';
import { ReadReplyProtoSchema, ReadRequestProtoSchema } from './gen/filestore_pb.js';
import { encodeWrite } from './messages.js';

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** One server's file store and its log, as a division drives them. */
export class Driver {
  readonly folder: string;
  machine = new FileStoreStateMachine();
  /** Entries as the log file holds them. */
  readonly log: LogEntry[] = [];

  constructor(folder: string) {
    this.folder = folder;
  }

  static async start(t: TestContext): Promise<Driver> {
    const driver = new Driver(await temporaryFolder(t));
    t.after(() => driver.machine.close());
    await driver.machine.initialize(TEST_SERVER, storageAt(driver.folder));
    return driver;
  }

  /** Restarts as after a kill, without closing, with the log truncated to `logLength`. */
  async restart(logLength = this.log.length): Promise<void> {
    await this.machine.close();
    this.log.length = logLength;
    this.machine = new FileStoreStateMachine();
    await this.machine.initialize(TEST_SERVER, storageAt(this.folder));
  }

  /** Starts a request as a leader does, appends its entry, and returns the index. */
  async append(message: Uint8Array): Promise<number> {
    const context = startedWith(message);
    this.machine.startTransaction(context);
    if (context.exception !== undefined) throw context.exception;
    return this.appendEntry(context.logData, context.stateMachineData);
  }

  /** Appends an entry that another leader made. */
  async appendEntry(logData: Uint8Array, data: Uint8Array | undefined): Promise<number> {
    const entry = entryAt(this.log.length, logData, data);
    if (data !== undefined) {
      await this.machine.dataApi.write(entry, transactionOf(entry));
    }
    await this.machine.dataApi.flush(entry.index);
    this.log.push(withoutData(entry));
    return entry.index;
  }

  /** An entry that the file store does not see. */
  appendOther(): void {
    this.log.push(entryAt(this.log.length, new Uint8Array(0)));
  }

  apply(index: number): Uint8Array {
    const entry = this.log[index];
    assert.ok(entry !== undefined);
    const context = transactionOf(entry);
    this.machine.applyTransactionSerial(context);
    return this.machine.applyTransaction(context);
  }

  async truncate(index: number): Promise<void> {
    await this.machine.dataApi.truncate(index);
    this.log.length = index;
  }

  async write(path: string, offset: number, text: string, close = false): Promise<Uint8Array> {
    return this.apply(
      await this.append(encodeWrite(path, offset, encoder.encode(text), { close })),
    );
  }

  async read(path: string, offset: number, length: number): Promise<string> {
    const request = create(ReadRequestProtoSchema, {
      path: encoder.encode(path),
      offset: BigInt(offset),
      length: BigInt(length),
    });
    const reply = await this.machine.query(toBinary(ReadRequestProtoSchema, request));
    return decoder.decode(fromBinary(ReadReplyProtoSchema, reply).data);
  }

  /** The data of an entry, as it would be replicated to a follower. */
  async dataAt(index: number): Promise<string> {
    const entry = this.log[index];
    assert.ok(entry !== undefined);
    return decoder.decode(await this.machine.dataApi.read(entry, undefined));
  }

  files(): Promise<string[]> {
    return readdir(this.machine.directory);
  }
}
