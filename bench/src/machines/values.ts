import {
  BaseStateMachine,
  type RaftStorage,
  type StateMachineServer,
  type TransactionContext,
} from 'kontiki';
import { decodeEchoState, encodeEchoState, encodeReply } from './echo.js';
import { checksumOfValue, HEADER_BYTES, isLarge } from './large-value.js';
import { ValueFiles, type ValueFilesOptions } from './value-files.js';

/**
 * Counts values and adds up their checksums, like the state machines of the other systems. Of a
 * large value only the header is logged; the content is state machine data.
 */
export default class ValuesMachine extends BaseStateMachine {
  readonly #files: ValueFiles | undefined;
  #writes = 0;
  #checksum = 0;

  /** Without `files` it has no data API, and takes only small values. */
  constructor(files: ValueFilesOptions | undefined) {
    super();
    this.#files = files && new ValueFiles(files);
  }

  override get dataApi(): ValueFiles | undefined {
    return this.#files;
  }

  override async initialize(server: StateMachineServer, storage: RaftStorage): Promise<void> {
    await super.initialize(server, storage);
    await this.#files?.prepare(storage.stateMachineDirectory);
  }

  override async close(): Promise<void> {
    await this.#files?.close();
  }

  override startTransaction(context: TransactionContext): void {
    const value = context.logData;
    if (!isLarge(value)) return;
    context.logData = value.slice(0, HEADER_BYTES);
    context.stateMachineData = value.subarray(HEADER_BYTES);
  }

  /** Replies with the number of the value, 8 bytes. */
  override applyTransaction({ logData }: TransactionContext): Uint8Array {
    this.#writes++;
    this.#checksum = (this.#checksum + checksumOfValue(logData)) >>> 0;
    return encodeReply(this.#writes);
  }

  override query(_message: Uint8Array): Uint8Array {
    return encodeEchoState({ writes: this.#writes, checksum: this.#checksum });
  }

  override takeSnapshot(captured?: () => void): Promise<number> {
    const saved = this.saveSnapshot(this.query(new Uint8Array(0)));
    captured?.();
    return saved;
  }

  protected override restore(content: Uint8Array): void {
    ({ writes: this.#writes, checksum: this.#checksum } = decodeEchoState(content));
  }
}
