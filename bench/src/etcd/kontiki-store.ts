import { type RaftClient, StateMachineException } from 'kontiki';
import {
  type HeldLock,
  type Leadership,
  LeaseLostError,
  StoreClient,
  type StoreItem,
  type StoreLease,
  StoreStateMachine,
  type StoreCondition as TypedCondition,
  type StoreOperation as TypedOperation,
} from 'kontiki/recipes';
import { MiniCluster } from 'kontiki/testing';
import type {
  ItemReply,
  OperationReply,
  PlayedStore,
  Reply,
  Step,
  StoreCondition,
  StoreOperation,
} from './steps.js';

/** A client of its own, and what it holds. */
interface Session {
  readonly client: RaftClient;
  readonly store: StoreClient;
  readonly ttlMs: number;
  readonly lease: StoreLease;
  readonly locks: Map<string, HeldLock>;
  readonly leaderships: Map<string, Leadership>;
}

type SessionStep = Extract<Step, { readonly session: string; readonly name: string }>;

const RELATIONS = { '=': 'equal', '!=': 'not', '<': 'less', '>': 'greater' } as const;

function compared<T>(relation: StoreCondition['relation'], operand: T) {
  return { [RELATIONS[relation]]: operand } as { readonly equal: T };
}

function conditionOf(condition: StoreCondition): TypedCondition {
  const { key, relation, value, version, revision = 0, created } = condition;
  if (value !== undefined) return { key, value: compared(relation, value) };
  if (version !== undefined) return { key, version: compared(relation, version) };
  if (created !== undefined) return { key, createdRevision: compared(relation, created) };
  return { key, revision: compared(relation, revision) };
}

function itemOf(item: StoreItem): ItemReply {
  const { key, revision, createdRevision: created, version, leaseId } = item;
  return { key, value: item.text(), revision, created, version, isLeased: leaseId !== 0 };
}

function found(items: readonly StoreItem[], more = false): OperationReply {
  return { items: items.map(itemOf), more };
}

/** Maps an error to the name used for both stores. */
function nameOf(error: unknown): string {
  if (error instanceof LeaseLostError) return 'the lease is over';
  if (error instanceof StateMachineException) return 'refused';
  throw error;
}

/** The key-value store of `kontiki/recipes` on three servers, used through its public API. */
export class KontikiStore implements PlayedStore {
  readonly #cluster: MiniCluster;
  readonly #client: RaftClient;
  readonly #store: StoreClient;
  readonly #sessions = new Map<string, Session>();

  private constructor(cluster: MiniCluster) {
    this.#cluster = cluster;
    this.#client = cluster.client();
    this.#store = new StoreClient(this.#client);
  }

  static async start(): Promise<KontikiStore> {
    const stateMachine = () => new StoreStateMachine();
    return new KontikiStore(await MiniCluster.start({ stateMachine }));
  }

  async play(step: Step): Promise<Reply> {
    try {
      return await this.#play(step);
    } catch (error) {
      return { error: nameOf(error) };
    }
  }

  async close(): Promise<void> {
    await Promise.all([this.#client, ...this.#clients()].map((client) => client.close()));
    await this.#cluster.close();
  }

  #clients(): RaftClient[] {
    return [...this.#sessions.values()].map(({ client }) => client);
  }

  async #play(step: Step): Promise<Reply> {
    const store = this.#store;
    switch (step.do) {
      case 'put': {
        const { revision } = await store.put(step.key, step.value ?? '', this.#leaseOf(step));
        return { revision, results: [{}] };
      }
      case 'get': {
        const item = await store.get(step.key);
        return { results: [found(item === undefined ? [] : [item])] };
      }
      case 'list': {
        const { items, more } = await store.list(step.key, step);
        return { results: [found(items, more)] };
      }
      case 'delete':
        return { results: [{ deleted: Number(await store.delete(step.key)) }] };
      case 'deletePrefix':
        return { results: [{ deleted: await store.deletePrefix(step.key) }] };
      case 'compareAndSet': {
        const item = await store.compareAndSet(step.key, step.revision, step.value);
        if (item === undefined) return { succeeded: false };
        return { succeeded: true, revision: item.revision, results: [{}] };
      }
      case 'transaction':
        return this.#transact(step);
      case 'watch':
        return this.#watch(step);
      case 'open':
        return this.#open(step);
      default:
        return this.#playIn(this.#session(step.session), step);
    }
  }

  #session(name: string): Session {
    const session = this.#sessions.get(name);
    if (session === undefined) throw new Error(`there is no session ${name}`);
    return session;
  }

  #leaseOf({ session }: StoreOperation): { readonly lease?: StoreLease } {
    return session === undefined ? {} : { lease: this.#session(session).lease };
  }

  #operationOf(operation: StoreOperation): TypedOperation {
    const { key, value = '' } = operation;
    switch (operation.do) {
      case 'put':
        return { put: key, value, ...this.#leaseOf(operation) };
      case 'get':
        return { get: key };
      case 'list':
        return { ...operation, list: key };
      case 'delete':
        return { delete: key };
      case 'deletePrefix':
        return { deletePrefix: key };
    }
  }

  async #transact(step: Extract<Step, { do: 'transaction' }>): Promise<Reply> {
    const { operations, otherwise = [] } = step;
    const { succeeded, revision, results } = await this.#store.transaction({
      if: step.if.map(conditionOf),
      do: operations.map((one) => this.#operationOf(one)),
      else: otherwise.map((one) => this.#operationOf(one)),
    });
    const executed = succeeded ? operations : otherwise;
    const replies = executed.map((operation, i): OperationReply => {
      const { items = [], more } = results[i] ?? {};
      if (operation.do === 'put') return {};
      return operation.do.startsWith('delete') ? { deleted: items.length } : found(items, more);
    });
    return { succeeded, revision, results: replies };
  }

  async #watch({ key, count, ...options }: Extract<Step, { do: 'watch' }>): Promise<Reply> {
    const changes: NonNullable<Reply['changes']>[number][] = [];
    for await (const { kind, item, ...change } of this.#store.watch(key, options)) {
      changes.push({ kind, key: change.key, value: item?.text() ?? '', revision: change.revision });
      if (changes.length === count) break;
    }
    return { changes };
  }

  async #open({ session, ttlMs }: Extract<Step, { do: 'open' }>): Promise<Reply> {
    const client = this.#cluster.client();
    const store = new StoreClient(client);
    const lease = await store.lease(ttlMs);
    const held = { locks: new Map<string, HeldLock>(), leaderships: new Map<string, Leadership>() };
    this.#sessions.set(session, { client, store, ttlMs, lease, ...held });
    return {};
  }

  async #playIn(session: Session, step: SessionStep | Extract<Step, { do: 'die' | 'close' }>) {
    const { client, lease, locks, leaderships } = session;
    if (step.do === 'die') await client.close();
    else if (step.do !== 'close') return this.#hold(session, step);
    else {
      await Promise.all([lease.end(), ...[...locks.values()].map((lock) => lock.release())]);
      await Promise.all([...leaderships.values()].map((leadership) => leadership.resign()));
    }
    return {};
  }

  async #hold({ store, ttlMs, locks, leaderships }: Session, step: SessionStep): Promise<Reply> {
    const { name } = step;
    switch (step.do) {
      case 'lock':
      case 'tryLock': {
        const lock = await store[step.do](name, { ttlMs });
        if (lock === undefined) return { error: 'somebody has it' };
        locks.set(name, lock);
        return { token: lock.token };
      }
      case 'unlock':
        await locks.get(name)?.release();
        locks.delete(name);
        return {};
      case 'campaign': {
        const leadership = await store.election(name, { ttlMs }).campaign(step.value);
        leaderships.set(name, leadership);
        return { token: leadership.token };
      }
      case 'proclaim':
        await leaderships.get(name)?.proclaim(step.value);
        return {};
      case 'resign':
        await leaderships.get(name)?.resign();
        leaderships.delete(name);
        return {};
      case 'leader': {
        const leader = await store.election(name).leader();
        return leader === undefined ? {} : { value: leader.text() };
      }
    }
  }
}
