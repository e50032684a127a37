import type { ByteSource, DataAccess, ReadDataOptions } from '../../client/data-access.js';
import type { BlockRef } from '../../model/blocks.js';
import type { OmClient, WrittenData } from '../../rpc/om-api.js';

const PIECE_BYTES = 64 * 1024;

/** Keeps each key as one block in memory. */
export class MemoryData implements DataAccess {
  readonly #om: OmClient;
  readonly #blocks = new Map<number, Buffer>();

  constructor(om: OmClient) {
    this.#om = om;
  }

  async write(source: ByteSource): Promise<WrittenData> {
    const chunks: Uint8Array[] = [];
    for await (const chunk of source instanceof Uint8Array ? [source] : source) chunks.push(chunk);
    const bytes = Buffer.concat(chunks);
    if (bytes.length === 0) return { size: 0, blocks: [] };
    const { openId, blocks } = await this.#om.call('openKey', { blockCount: 1 });
    const { containerId, localId } = blocks[0]!;
    this.#blocks.set(localId, bytes);
    const block = { containerId, localId, length: bytes.length, commitSequenceId: 1 };
    return { size: bytes.length, blocks: [block], openId };
  }

  discard({ blocks }: WrittenData): void {
    for (const { localId } of blocks) this.#blocks.delete(localId);
  }

  async *read(blocks: readonly BlockRef[], { start = 0, end }: ReadDataOptions = {}) {
    const whole = Buffer.concat(blocks.map(({ localId }) => this.#blocks.get(localId)!));
    const bytes = whole.subarray(start, end);
    for (let at = 0; at < bytes.length; at += PIECE_BYTES)
      yield bytes.subarray(at, at + PIECE_BYTES);
  }
}
