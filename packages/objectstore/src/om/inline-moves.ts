/** Moves inline bytes to blocks: in the background, and at once for a reader that needs blocks. */
import type { BlockRef } from '../model/blocks.js';
import { StoreError } from '../model/errors.js';
import { bytesOfInline, type InlineBytes } from '../model/inline.js';
import type { KeyInfo } from '../model/namespace.js';
import type { OmClient, WrittenData } from '../rpc/api/om-api.js';
import type { BlockClient } from '../rpc/datanode/block-client.js';

/** The node's client of the cluster. */
export interface BlockAccess {
  readonly om: OmClient;
  readonly blocks: Pick<BlockClient, 'connect'>;
  readonly data: {
    write(
      bytes: Uint8Array,
      options: { readonly signal?: AbortSignal | undefined },
    ): Promise<WrittenData>;
  };
}

/**
 * Writes a block for each item, and commits those that were written in one entry. Resolves to the
 * blocks by the ids of the items, or rejects with the first failure.
 */
export async function moveInline(
  { om, data }: Omit<BlockAccess, 'blocks'>,
  items: ReadonlyMap<number, InlineBytes>,
  signal?: AbortSignal,
): Promise<Map<number, BlockRef>> {
  const writes = await Promise.allSettled(
    [...items].map(async ([id, inline]) => {
      const { leaseId, blocks } = await data.write(bytesOfInline(inline), { signal });
      const [block] = blocks;
      if (leaseId !== undefined && block !== undefined) return { id, leaseId, block };
      throw new StoreError('Internal', 'inline bytes were not written to one leased block');
    }),
  );
  const moves = writes.flatMap((write) => (write.status === 'fulfilled' ? [write.value] : []));
  const reply = moves.length > 0 ? await om.call('commitInline', { moves }, { signal }) : undefined;
  for (const write of writes) if (write.status === 'rejected') throw write.reason;
  if (reply?.results.includes('expired')) {
    throw new StoreError('Unavailable', 'a lease has expired before its blocks were committed');
  }
  return new Map(moves.map(({ id, block }) => [id, block]));
}

/** The replies of `getKey`, `lookup` and `listDirectory`. */
type KeyReply = Partial<KeyInfo> & { key?: unknown; items?: readonly KeyInfo[] };

function keysIn(reply: KeyReply): readonly KeyInfo[] {
  if (reply.items !== undefined) return reply.items;
  const key = reply.blocks === undefined ? reply.key : reply;
  return key === undefined ? [] : [key as KeyInfo];
}

function inlineIn(reply: KeyReply): Map<number, InlineBytes> {
  const found = new Map<number, InlineBytes>();
  for (const { blocks } of keysIn(reply)) {
    if (blocks[0]?.inline !== undefined) found.set(blocks[0].localId, blocks[0].inline);
  }
  return found;
}

/**
 * Serves a read of keys for a caller that knows only blocks: Ozone's clients and those of
 * 0.1.0. After a move it reads again, because another move may have come first, and the block of
 * this one then lasts only for the grace period. That block still serves if the key was overwritten
 * meanwhile, so that a busy key cannot keep its reader waiting.
 */
export async function readWithBlocks(
  access: Omit<BlockAccess, 'blocks'>,
  read: () => Promise<unknown>,
): Promise<unknown> {
  const first = (await read()) as KeyReply;
  const inline = inlineIn(first);
  if (inline.size === 0) return first;
  const moved = await moveInline(access, inline);
  const second = (await read()) as KeyReply;
  if (inlineIn(second).size === 0) return second;
  for (const key of keysIn(first)) {
    const block = key.blocks[0]?.inline && moved.get(key.blocks[0].localId);
    if (block !== undefined) Object.assign(key, { blocks: [block] });
  }
  return first;
}
