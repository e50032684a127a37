import { fromBinary, toBinary } from '@bufbuild/protobuf';
import { IllegalArgumentException, StateMachineException } from '../protocol/exceptions.js';
import type { TransactionContext } from '../statemachine/types.js';
import { MiniCluster } from '../testing/mini-cluster.js';
import { StoreClient, StoreStateMachine, type StoreStateMachineOptions } from './index.js';
import { claimOf } from './store/claim.js';
import { CommandSchema, QuerySchema } from './store/gen/store_pb.js';

/** Treats requests like the first release, which knows no claims and no watch sets. */
export class EarlierStore extends StoreStateMachine {
  override startTransaction(context: TransactionContext): void {
    if (claimOf(fromBinary(CommandSchema, context.logData)) === undefined) {
      super.startTransaction(context);
      return;
    }
    const text = 'the command, or a part of it, is unknown here';
    context.exception = new IllegalArgumentException(text);
  }

  override query(message: Uint8Array): Promise<Uint8Array> | Uint8Array {
    const asked = fromBinary(QuerySchema, message);
    if (asked.query.case === 'awaitMessages') {
      const type = 'java.lang.IllegalArgumentException';
      throw new StateMachineException(undefined, type, 'the query is unknown here');
    }
    if (asked.query.case === 'watch') asked.query.value.set = undefined;
    return super.query(toBinary(QuerySchema, asked));
  }
}

export const RELEASES = [
  ['current', StoreStateMachine],
  ['earlier', EarlierStore],
] as const;

/** Three servers of the store and a client. */
export async function startStore(
  Machine: typeof StoreStateMachine = StoreStateMachine,
  options: StoreStateMachineOptions = {},
) {
  const cluster = await MiniCluster.start({
    stateMachine: (_id, _group, { fileSystem }) => new Machine({ ...options, fs: fileSystem }),
  });
  const client = cluster.client();
  return {
    cluster,
    client,
    store: new StoreClient(client),
    async [Symbol.asyncDispose](): Promise<void> {
      await client.close();
      await cluster[Symbol.asyncDispose]();
    },
  };
}

/** Records the kind of each request that the client sends from now on. */
export function recordRequests(store: StoreClient): string[] {
  const kinds: string[] = [];
  const [read, write] = [store.read.bind(store), store.write.bind(store)];
  store.read = (query, options) => {
    kinds.push(query?.case ?? '');
    return read(query, options);
  };
  store.write = (command, options) => {
    kinds.push(command.case ?? '');
    return write(command, options);
  };
  return kinds;
}
