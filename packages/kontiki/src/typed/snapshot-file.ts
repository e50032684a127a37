/**
 * A snapshot file is a line with the name of the format, then frames: a length (u32, big-endian)
 * and that many bytes from the codec. The first frame is the header, and the others are batches of
 * the state's tokens.
 */
import { messageOf } from '../common/errors.js';
import type { Timers } from '../common/runtime.js';
import type { VirtualFileSystem } from '../runtime/vfs/types.js';
import { SnapshotNotSupportedError } from '../statemachine/errors.js';
import type { SnapshotFile } from '../statemachine/types.js';
import { type Codec, jsonCodec } from './codec.js';
import type { State } from './state/state.js';
import { type Capture, StateBuilder } from './state/tokens.js';

const MAGIC = Buffer.from('kontiki typed state 1\n');
const LENGTH_BYTES = 4;

/** What a snapshot holds besides the state. */
export interface SnapshotHeader {
  /** 0 if no command has created the state yet. */
  readonly version: number;
  readonly nowMs: number;
}

function* frame(value: unknown, codec: Codec): Generator<Uint8Array> {
  // Tokens are JSON values already.
  const bytes = codec === jsonCodec ? Buffer.from(JSON.stringify(value)) : codec.encode(value);
  const length = Buffer.alloc(LENGTH_BYTES);
  length.writeUInt32BE(bytes.length);
  yield length;
  yield bytes;
}

/** The content of a snapshot file. Other work runs between its frames. */
export async function* snapshotContent(
  header: SnapshotHeader,
  capture: Capture | undefined,
  codec: Codec,
  timers: Pick<Timers, 'defer'>,
): AsyncGenerator<Uint8Array> {
  yield MAGIC;
  yield* frame(header, codec);
  for (let batch = capture?.nextBatch(); batch?.length; batch = capture?.nextBatch()) {
    yield* frame(batch, codec);
    await new Promise<void>((resolve) => timers.defer(resolve));
  }
}

/** Reads a snapshot frame by frame. Rejects with SnapshotNotSupportedError for another format. */
export async function readSnapshot(
  fs: VirtualFileSystem,
  { path, sizeBytes }: SnapshotFile,
  codec: Codec,
): Promise<SnapshotHeader & { readonly state: State | undefined }> {
  const refusal = (reason: string, cause?: unknown) =>
    new SnapshotNotSupportedError(
      `${path} is not a snapshot of this state machine (${reason}): check the directory, and ` +
        'use the definition and the codec that wrote it',
      { cause },
    );
  const decoding = <T>(work: () => T): T => {
    try {
      return work();
    } catch (cause) {
      throw refusal(messageOf(cause), cause);
    }
  };
  const file = await fs.open(path, 'r');
  let position = 0;
  const read = async (length: number): Promise<Buffer> => {
    if (position + length > sizeBytes) throw refusal('it ends too early');
    const bytes = Buffer.alloc(length);
    for (let at = 0; at < length; ) {
      const count = await file.read(bytes.subarray(at), position + at);
      if (count === 0) throw refusal('it ends too early');
      at += count;
    }
    position += length;
    return bytes;
  };
  const nextFrame = async (): Promise<unknown> => {
    const bytes = await read((await read(LENGTH_BYTES)).readUInt32BE());
    return decoding(() => (codec === jsonCodec ? JSON.parse(`${bytes}`) : codec.decode(bytes)));
  };
  try {
    if (!MAGIC.equals(await read(MAGIC.length))) throw refusal('it has another format');
    const { version, nowMs } = Object(await nextFrame()) as SnapshotHeader;
    if (!Number.isInteger(version)) throw refusal('it has no version');
    const builder = new StateBuilder();
    while (position < sizeBytes) {
      const batch = await nextFrame();
      decoding(() => builder.add(batch as unknown[]));
    }
    return { version, nowMs, state: version === 0 ? undefined : decoding(() => builder.finish()) };
  } finally {
    await file.close();
  }
}
