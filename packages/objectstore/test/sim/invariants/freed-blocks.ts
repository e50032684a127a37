/** The OM frees a block some time before it asks for its deletion, which the ledger waits for. */
import type { BlockId } from '#src/index.js';
import type { AccountingQueries } from '#src/rpc/om/accounting.js';
import type { Value } from '../../chaos/contents.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { type Block, idOf } from '../workload/ledger.js';

type Args<Name extends keyof AccountingQueries> = Parameters<AccountingQueries[Name]>[0];
type Reply<Name extends keyof AccountingQueries> = ReturnType<AccountingQueries[Name]>;

/** By method: which blocks a reply of the OM shows to be freed. */
const READERS: Record<string, (args: never, reply: never) => (block: Block) => boolean> = {
  listUsedContainers({ after }: Args<'listUsedContainers'>, page: Reply<'listUsedContainers'>) {
    const end = page.isTruncated ? (page.items.at(-1) ?? after) : Number.POSITIVE_INFINITY;
    return ({ containerId: id }) => id > after && id < end && !page.items.includes(id);
  },
  listBlocks(_args: Args<'listBlocks'>, { items }: Reply<'listBlocks'>) {
    const ids = new Set(items.filter(({ state }) => state === 'deleting').map(idOf));
    return (block) => ids.has(idOf(block));
  },
};

/** Tells which lost blocks nothing needs any more. The OM is not believed against the clients. */
export function freedBlocks(run: Run): { watch: Observer; isFreed(block: Block): boolean } {
  /** The values of keys that a repair has deleted. */
  const dismissed = new Set<Value>();
  const freed = new Set<Block>();
  const watch: Observer = {
    onCall(from, { service, method, args }, reply) {
      if (service !== 'om' || from?.isClone) return;
      if (method === 'dismissKey') {
        const value = run.ledger.find((args as { block: BlockId }).block)?.value;
        // The caller gets the failure.
        (reply as Promise<{ isDeleted: boolean }>).then(
          ({ isDeleted }) => isDeleted && value !== undefined && dismissed.add(value),
          () => undefined,
        );
      }
      const reader = READERS[method];
      if (reader === undefined) return;
      const lost = run.ledger.needed.filter((block) => block.isCommitted && block.mayBeLost);
      if (lost.length === 0) return;
      const note = (result: unknown): void => {
        const certain = new Set([...run.history.certainValues()].map(([, value]) => value));
        for (const block of lost.filter(reader(args as never, result as never))) {
          if (!certain.has(block.value)) freed.add(block);
        }
      };
      // The caller gets the failure.
      reply.then(note, () => undefined);
    },
  };
  const isFreed = (block: Block): boolean =>
    freed.has(block) || (block.mayBeLost && dismissed.has(block.value));
  return { watch, isFreed };
}
