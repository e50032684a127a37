/**
 * The work on each byte of a block that the datanode would do in JavaScript: checksums, and the
 * copy that direct I/O needs. The threads of the ports receive into shared memory, and Node's file
 * threads write from it, so with a checksum thread the main thread touches no byte of a block.
 *
 * That thread is only a help. Whatever it does not take or does not finish, the main thread does
 * itself (spec: O-112). A result that needs no thread is returned at once, and not as a promise.
 */
import { ALIGNMENT_BYTES, isPageAligned, loanOf, type MessagePool } from 'kontiki/internal';
import { BYTES_PER_CHECKSUM } from '../../model/blocks.js';
import {
  ChecksumType,
  type Chunk,
  matchesChunk,
  type RunningChecksums,
} from '../../model/checksums.js';
import { asBuffer } from '../../proto/wire.js';
import type { ChecksumLink } from './checksum-link.js';

type Link = Pick<ChecksumLink, 'takes' | 'run'>;

export class Checksums {
  readonly #buffers: Pick<MessagePool, 'lend'>;
  readonly #link: Link | undefined;

  constructor(buffers: Pick<MessagePool, 'lend'>, link?: Link) {
    this.#buffers = buffers;
    this.#link = link;
  }

  /** Whether `data` is the whole of the chunk. It must not change until that is known. */
  matches(chunk: Chunk, data: Uint8Array): boolean | Promise<boolean> {
    const link = chunk.checksumType === ChecksumType.NONE ? undefined : this.#link;
    if (link?.takes(data) !== true) return matchesChunk(chunk, data);
    // A clone would take all of the buffer that they are a view of.
    const checksums = new Uint8Array(chunk.checksums);
    return link
      .run({ kind: 'verify', data, chunk: { ...chunk, checksums } })
      .then((isMatch) => (isMatch === undefined ? matchesChunk(chunk, data) : isMatch === true));
  }

  /**
   * Adds bytes to `running` once `written` has resolved, and has them summed meanwhile. Nothing
   * else may add to it until then.
   */
  async add(
    running: RunningChecksums,
    parts: readonly Uint8Array[],
    written: Promise<void>,
  ): Promise<void> {
    let end = running.length;
    const cuts = parts.map((part) => {
      // The head completes a checksum that earlier bytes have begun.
      const headBytes = (BYTES_PER_CHECKSUM - (end % BYTES_PER_CHECKSUM)) % BYTES_PER_CHECKSUM;
      const rest = part.subarray(headBytes);
      end += part.length;
      return {
        head: part.subarray(0, headBytes),
        rest,
        summed: this.#sum(end - rest.length, rest),
      };
    });
    await written;
    for (const { head, rest, summed } of cuts) {
      const chunk = summed && (await summed);
      running.add(head);
      if (chunk === undefined || !running.append(chunk)) running.add(rest);
    }
  }

  /** Calls `write` with the bytes, which the thread has copied to whole pages if it could. */
  aligned(
    data: Uint8Array,
    position: number,
    write: (parts: readonly Uint8Array[]) => Promise<void>,
  ): Promise<void> {
    const link = this.#link;
    const mayHelp = link !== undefined && position % ALIGNMENT_BYTES === 0;
    const isWanted = mayHelp && !isPageAligned(data, position) && link.takes(data);
    const target = isWanted ? this.#buffers.lend(data.length) : undefined;
    if (link === undefined || target === undefined) return write([data]);
    return link.run({ kind: 'copy', data, target }).then(async (isCopied) => {
      // A thread that was given up may fill the buffer later, so it is left to the collector
      // (spec: O-112a). So it is after a failed write, which may still read it.
      if (isCopied === undefined) return await write([data]);
      const pageBytes = data.length - (data.length % ALIGNMENT_BYTES);
      const parts = [target.subarray(0, pageBytes), target.subarray(pageBytes)];
      await write(parts.filter(({ length }) => length > 0));
      loanOf(target)?.release();
    });
  }

  #sum(offset: number, data: Uint8Array): Promise<Chunk | undefined> | undefined {
    if (data.length === 0 || this.#link?.takes(data) !== true) return undefined;
    return this.#link.run({ kind: 'sum', data }).then((checksums) => {
      if (!(checksums instanceof Uint8Array)) return undefined;
      return {
        offset,
        length: data.length,
        checksumType: ChecksumType.CRC32,
        bytesPerChecksum: BYTES_PER_CHECKSUM,
        checksums: asBuffer(checksums),
      };
    });
  }
}
