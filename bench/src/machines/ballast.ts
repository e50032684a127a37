import { randomFillSync } from 'node:crypto';
import { BaseStateMachine, type SnapshotInfo, type TransactionContext } from 'kontiki';
import { checksumOf, encodeEchoState } from './echo.js';

const HEADER_BYTES = 24;
const CHUNK_BYTES = 1 << 20;

/** A command that sets how large snapshots are. */
export function encodeBallast(sizeBytes: number): Uint8Array {
  const command = new Uint8Array(1 + 8);
  command[0] = 1;
  new DataView(command.buffer).setFloat64(1, sizeBytes);
  return command;
}

/** A value to count. */
export function encodeValue(number: number, sizeBytes: number): Uint8Array {
  const value = new Uint8Array(sizeBytes).fill(number & 0xff);
  value[0] = 0;
  new DataView(value.buffer).setFloat64(1, number);
  return value;
}

/**
 * Counts values and adds up their checksums, like the echo machine, but pads its snapshots with
 * random bytes. It keeps none of them in memory, so that only the transfer's memory is measured.
 */
export default class BallastMachine extends BaseStateMachine {
  #writes = 0;
  #checksum = 0;
  #ballastBytes = 0;

  override applyTransaction({ logData }: TransactionContext): Uint8Array {
    if (logData[0] === 1) {
      this.#ballastBytes = new DataView(logData.buffer, logData.byteOffset).getFloat64(1);
    } else {
      this.#writes++;
      this.#checksum = (this.#checksum + checksumOf(logData)) >>> 0;
    }
    return new Uint8Array(8);
  }

  override query(_message: Uint8Array): Uint8Array {
    return encodeEchoState({ writes: this.#writes, checksum: this.#checksum });
  }

  override takeSnapshot(captured?: () => void): Promise<number> {
    const header = new Uint8Array(HEADER_BYTES);
    const view = new DataView(header.buffer);
    view.setFloat64(0, this.#writes);
    view.setFloat64(8, this.#checksum);
    view.setFloat64(16, this.#ballastBytes);
    const saved = this.saveSnapshot(chunksOf(header, this.#ballastBytes));
    captured?.();
    return saved;
  }

  /** Verifies the whole file, but loads only the header. */
  protected override async loadSnapshot(snapshot: SnapshotInfo): Promise<void> {
    const [file] = snapshot.files;
    if (file === undefined) return;
    await this.snapshots.verify(file);
    const header = new Uint8Array(HEADER_BYTES);
    const opened = await this.fs.open(file.path, 'r');
    try {
      await opened.read(header, 0);
    } finally {
      await opened.close();
    }
    const view = new DataView(header.buffer);
    this.#writes = view.getFloat64(0);
    this.#checksum = view.getFloat64(8);
    this.#ballastBytes = view.getFloat64(16);
  }
}

function* chunksOf(header: Uint8Array, ballastBytes: number): Generator<Uint8Array> {
  yield header;
  const chunk = randomFillSync(new Uint8Array(CHUNK_BYTES));
  const view = new DataView(chunk.buffer);
  for (let at = 0; at < ballastBytes; at += CHUNK_BYTES) {
    view.setFloat64(0, at);
    yield chunk.subarray(0, Math.min(CHUNK_BYTES, ballastBytes - at));
  }
}
