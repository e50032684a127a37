/**
 * Changes a bucket of its own one step at a time, so that it knows what each snapshot must have.
 * The first request that fails ends it, and the snapshots that it has taken must stay as they are.
 */
import { S3_VOLUME } from '#src/model/namespace.js';
import type { Value } from '../../chaos/contents.js';
import { checkKeys, type Snapshot } from '../invariants/snapshots.js';
import type { Span } from '../setbacks.js';
import { SNAPSHOT_OPERATION } from '../settings.js';
import type { Operation, OperationContext } from './operations.js';

const [LEAST_STEPS, MOST_STEPS] = [8, 30];
const DIRECTORIES = ['d', 'e'];

class Script {
  readonly #context: OperationContext;
  readonly #ref: { readonly volume: string; readonly bucket: string };
  readonly #isTree: boolean;
  readonly #startedMs: number;
  #keys = new Map<string, Value>();

  constructor(context: OperationContext, bucket: string) {
    this.#context = context;
    this.#startedMs = context.run.nowMs;
    this.#ref = { volume: S3_VOLUME, bucket };
    this.#isTree = context.random.chance(50);
  }

  async run(): Promise<undefined> {
    const { random, client } = this.#context;
    const layout = this.#isTree ? 'directories' : 'flat';
    await client.store.createBucket(this.#ref.bucket, { layout });
    const steps = random.between(LEAST_STEPS, MOST_STEPS);
    for (let step = 0; step < steps; step++) await this.#step(step);
    return undefined;
  }

  /** What it knows of its bucket rests on all its steps so far. */
  get #made(): Span {
    return { startedMs: this.#startedMs, endedMs: this.#context.run.nowMs };
  }

  async #step(step: number): Promise<void> {
    const { run, random, client } = this.#context;
    const { bucket } = this.#ref;
    const [draw, key] = [random.below(100), random.pick([...this.#keys.keys()])];
    const snapshot = random.pick([...run.snapshots].filter((one) => one.bucket === bucket));
    if (draw < 28 || key === undefined) await this.#put();
    else if (draw < 40) await this.#delete(key);
    else if (draw < 48) await this.#rename(key, step);
    else if (draw < 70 || snapshot === undefined) {
      const { name } = await client.store.snapshots.create(bucket);
      run.snapshots.add({ bucket, name, keys: new Map(this.#keys), made: this.#made });
    } else if (draw < 84) {
      run.snapshots.delete(snapshot);
      await client.store.snapshots.delete(bucket, snapshot.name);
      run.reach('bucket snapshot deleted');
    } else if (draw < 92) await this.#restore(snapshot);
    else await checkKeys(run, this.#context, snapshot);
  }

  async #put(): Promise<void> {
    const { run, random, endpoint } = this.#context;
    const key = `${random.pick(DIRECTORIES)}/${random.below(2)}`;
    const name = `${this.#ref.bucket}/${key}`;
    const sizes = Array.from({ length: random.chance(15) ? 2 : 1 }, () => random.below(1500));
    const { value, bytes, parts } = run.ledger.newContent(sizes);
    await (parts.length > 1 ? endpoint.putParts(name, parts) : endpoint.put(name, bytes));
    this.#keys.set(key, value);
  }

  /** The key, or in a bucket of directories half the time its directory. */
  #targetOf(key: string): { path: string; keys: string[] } {
    if (!this.#isTree || this.#context.random.chance(50)) return { path: key, keys: [key] };
    const [path = ''] = key.split('/');
    return { path, keys: [...this.#keys.keys()].filter((one) => one.startsWith(`${path}/`)) };
  }

  async #delete(key: string): Promise<void> {
    const { path, keys } = this.#targetOf(key);
    const args = { ...this.#ref, keys: [{ key: path, recursive: true }] };
    await this.#context.client.cluster.om.call('deleteKeys', args);
    for (const one of keys) this.#keys.delete(one);
  }

  async #rename(key: string, step: number): Promise<void> {
    const { path, keys } = this.#targetOf(key);
    const to = `${path}x${step}`;
    await this.#context.client.cluster.om.call('renameKey', { ...this.#ref, key: path, to });
    for (const one of keys) {
      this.#keys.set(to + one.slice(path.length), this.#keys.get(one) as Value);
      this.#keys.delete(one);
    }
  }

  async #restore({ bucket, name, keys }: Snapshot): Promise<void> {
    const { run, client } = this.#context;
    const { undoSnapshot } = await client.store.snapshots.restore(bucket, name);
    run.snapshots.add({ bucket, name: undoSnapshot, keys: this.#keys, made: this.#made });
    this.#keys = new Map(keys);
    await checkKeys(run, this.#context, { bucket, keys, made: this.#made });
    run.reach('bucket snapshot restored');
  }
}

function useSnapshots(context: OperationContext): Promise<unknown> {
  const { run, client } = context;
  const bucket = `snapshots-${run.snapshotBuckets.length}`;
  run.snapshotBuckets.push(bucket);
  return run.history.call(client.process.host, [], () => new Script(context, bucket).run());
}

export const SNAPSHOT_OPERATIONS: readonly Operation[] = [
  { name: SNAPSHOT_OPERATION, weight: 3, run: useSnapshots },
];
