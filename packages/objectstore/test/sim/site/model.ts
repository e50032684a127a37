/** One client that writes in sequence, and so knows every state that its bucket has had. */
import type { Clock } from 'kontiki';
import type { ObjectStore } from '#src/index.js';
import { isStoreError } from '#src/model/errors.js';
import type { Run } from '../run.js';

export const BUCKET = 'data';
/** No file of the copy may show this. */
export const SECRET = 'confidential';

export interface State {
  readonly objects: ReadonlyMap<string, Buffer>;
  /** When the write that led to it began, and when it was acknowledged, by the wall clock. */
  readonly beganMs: number;
  acknowledgedMs: number;
}

export class Model {
  readonly states: State[] = [{ objects: new Map(), beganMs: 0, acknowledgedMs: 0 }];
  readonly #run: Run;
  readonly #clock: Clock;

  constructor(run: Run, clock: Clock) {
    this.#run = run;
    this.#clock = clock;
  }

  get objects(): ReadonlyMap<string, Buffer> {
    return this.states.at(-1)!.objects;
  }

  /** The number of the last state that was acknowledged before this time. */
  acknowledgedBy(timeMs: number): number {
    return this.states.findLastIndex(({ acknowledgedMs }) => acknowledgedMs < timeMs);
  }

  /** The numbers of the states that have these keys, with objects that pass the check. */
  matching<Seen>(seen: ReadonlyMap<string, Seen>, fits: (one: Seen, bytes: Buffer) => boolean) {
    return [...this.states.keys()].filter((number) => {
      const { objects } = this.states[number]!;
      const isSame = ([key, bytes]: [string, Buffer]) =>
        seen.has(key) && fits(seen.get(key)!, bytes);
      return objects.size === seen.size && [...objects].every(isSame);
    });
  }

  /** Each object has a size of its own. A large one has several blocks. */
  put(store: ObjectStore, key: string, isLarge = false): Promise<void> {
    const number = this.states.length;
    const bytes = Buffer.alloc((isLarge ? 540_000 : 1000) + number, `${SECRET} ${number} `);
    return this.#change(
      (objects) => objects.set(key, bytes),
      () => store.put(BUCKET, key, bytes),
    );
  }

  /** Copies an object of another bucket, which has these bytes, to the same key. */
  copy(store: ObjectStore, bucket: string, key: string, bytes: Buffer): Promise<void> {
    const to = { volume: 's3v', bucket: BUCKET, key };
    return this.#change(
      (objects) => objects.set(key, bytes),
      () =>
        store.admin.cluster.om.call('copyKey', {
          ...to,
          source: { ...to, bucket },
          owner: 'admin',
        }),
    );
  }

  delete(store: ObjectStore, key: string): Promise<void> {
    return this.#change(
      (objects) => objects.delete(key),
      () => store.delete(BUCKET, key),
    );
  }

  async step(store: ObjectStore, keys = 24): Promise<void> {
    const { random } = this.#run;
    const [key, other] = [0, 1].map(() => `${SECRET}-${random.below(keys)}`) as [string, string];
    const bytes = this.objects.get(key);
    if (bytes === undefined || random.chance(50)) await this.put(store, key, random.chance(3));
    else if (key === other || random.chance(60)) await this.delete(store, key);
    else {
      await this.#change(
        (objects) => objects.set(other, bytes).delete(key),
        () => store.rename(BUCKET, key, other, { overwrite: true }),
      );
    }
  }

  async #change(change: (objects: Map<string, Buffer>) => unknown, call: () => Promise<unknown>) {
    const objects = new Map(this.objects);
    change(objects);
    const state = { objects, beganMs: this.#clock.wallTimeMs(), acknowledgedMs: Infinity };
    this.states.push(state);
    // An upload that has expired has had no effect.
    const isDone = (error: unknown) =>
      isStoreError(error, 'UploadExpired') ? false : Promise.reject(error);
    while (!(await call().then(() => true, isDone)));
    state.acknowledgedMs = this.#clock.wallTimeMs();
  }
}
