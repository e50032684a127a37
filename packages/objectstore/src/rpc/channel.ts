/** Calls in both directions between two threads or processes. Those of one tick share a message. */

import type { Timer, Timers } from 'kontiki';
import { InFlightMap } from 'kontiki/internal';
import { type ErrorRecord, fromErrorRecord, toErrorRecord } from '../model/errors.js';
import type { ArgsOf, MethodName, ResultOf } from './control/service.js';

/** One message. JSON costs far less than a structured clone of the same values. */
export interface Batch {
  readonly text: string;
  readonly attachments: readonly unknown[];
}

/** Sends a message. What is `moved` belongs to the other thread afterwards. */
export type Post = (batch: Batch, moved: readonly object[]) => void;

/**
 * Arguments and results are objects of JSON values. Their field `attached` alone may hold bytes, or
 * anything else that can be cloned.
 */
type Value = { readonly attached?: unknown } | undefined;

export type Handlers<Api> = {
  readonly [Name in keyof Api]: (
    args: ArgsOf<Api, Name>,
  ) => ResultOf<Api, Name> | Promise<ResultOf<Api, Name>>;
};

const RESULT = 0;
const FAILURE = 1;
/** The id of a call that gets no reply. */
const NOTICE = 0;
const NO_ATTACHMENT = -1;
/** How long a notice that is not urgent waits for a message to share. */
const LINGER_MS = 20;
/** Attached bytes up to this size share a buffer, which is the last attachment of their message. */
export const JOINED_BYTES = 32 * 1024;
const ALL_JOINED_BYTES = 256 * 1024;

type Kind = string | typeof RESULT | typeof FAILURE;
/** The index of an attachment, or the range of the bytes among the joined ones. */
type Place = number | readonly [start: number, end: number];
type Item = readonly [id: number, kind: Kind, attachment: Place, value: object | null];

interface Pending {
  resolve(result: unknown): void;
  reject(error: Error): void;
}

export interface ChannelOptions<Own> {
  readonly post: Post;
  readonly timers: Pick<Timers, 'defer' | 'schedule'>;
  readonly handlers: Handlers<Own>;
  /** Default: every failure arrives as a StoreError. */
  readonly errors?: { encode(error: unknown): ErrorRecord; decode(record: ErrorRecord): Error };
  /** A message could not be sent, or the handler of a notice has failed. */
  onFailure(error: unknown): void;
}

function attachedAt(at: Place, attachments: readonly unknown[]): unknown {
  if (typeof at === 'number') return attachments[at];
  return (attachments.at(-1) as Uint8Array).subarray(at[0], at[1]);
}

export class Channel<Own, Other> {
  readonly #options: ChannelOptions<Own>;
  readonly #pending = new InFlightMap<number, Pending>();
  #items: string[] = [];
  #attachments: unknown[] = [];
  #moved: object[] = [];
  #joined = new Uint8Array(0);
  #joinedBytes = 0;
  #isDue = false;
  #linger: Timer | undefined;
  #lastId = 0;
  #failure: Error | undefined;

  constructor(options: ChannelOptions<Own>) {
    this.#options = options;
  }

  /** Attached bytes are copied at once, unless they are in shared memory. */
  call<Name extends MethodName<Other>>(
    name: Name,
    args: ArgsOf<Other, Name>,
  ): Promise<ResultOf<Other, Name>> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== undefined) throw this.#failure;
      this.#add(++this.#lastId, name, args as Value);
      this.#pending.set(this.#lastId, { resolve: resolve as Pending['resolve'], reject });
      this.#flushSoon();
    });
  }

  /** A call without a reply. It keeps its place among the others, but may wait for them. */
  notify<Name extends MethodName<Other>>(name: Name, args: ArgsOf<Other, Name>): void {
    if (this.#failure !== undefined) return;
    this.#add(NOTICE, name, args as Value);
    this.#linger ??= this.#options.timers.schedule(LINGER_MS, () => {
      this.#linger = undefined;
      this.flush();
    });
  }

  /** A notice that gives `attached` to the other thread now, or throws. */
  move(name: MethodName<Other>, attached: object): void {
    if (this.#failure !== undefined) throw this.#failure;
    const text = JSON.stringify([[NOTICE, name, 0, {}]]);
    this.#options.post({ text, attachments: [attached] }, [attached]);
  }

  flush(): void {
    if (this.#items.length === 0 || this.#failure !== undefined) return;
    if (this.#joinedBytes > 0) this.#attachCopy(this.#joined.subarray(0, this.#joinedBytes));
    this.#joinedBytes = 0;
    const batch = { text: `[${this.#items.join(',')}]`, attachments: this.#attachments };
    const moved = this.#moved;
    this.#items = [];
    this.#attachments = [];
    this.#moved = [];
    try {
      this.#options.post(batch, moved);
    } catch (error) {
      this.#options.onFailure(error);
    }
  }

  receive({ text, attachments }: Batch): void {
    for (const [id, kind, at, value] of JSON.parse(text) as Item[]) {
      if (this.#failure !== undefined) return;
      if (at !== NO_ATTACHMENT)
        (value as { attached?: unknown }).attached = attachedAt(at, attachments);
      if (typeof kind === 'string') {
        void this.#serve(id, kind, value);
        continue;
      }
      const pending = this.#pending.delete(id);
      if (kind === RESULT) pending?.resolve(value ?? undefined);
      else pending?.reject((this.#options.errors?.decode ?? fromErrorRecord)(value as ErrorRecord));
    }
  }

  /** All calls fail with this error, and whatever still arrives is ignored. */
  close(failure: Error): void {
    this.#failure ??= failure;
    this.#linger?.cancel();
    for (const { reject } of this.#pending.values()) reject(failure);
    this.#pending.clear();
  }

  async #serve(id: number, name: string, args: unknown): Promise<void> {
    const handler = this.#options.handlers[name as keyof Own] as (args: unknown) => unknown;
    try {
      const result = await handler(args);
      if (id === NOTICE) return;
      this.#add(id, RESULT, result as Value);
    } catch (error) {
      if (id === NOTICE) return this.#options.onFailure(error);
      this.#add(id, FAILURE, (this.#options.errors?.encode ?? toErrorRecord)(error) as Value);
    }
    this.#flushSoon();
  }

  #add(id: number, kind: Kind, value: Value): void {
    if (this.#failure !== undefined) return;
    const attached = value?.attached;
    if (attached === undefined) {
      this.#items.push(JSON.stringify([id, kind, NO_ATTACHMENT, value]));
      return;
    }
    const at = this.#attach(attached);
    this.#items.push(JSON.stringify([id, kind, at, { ...value, attached: undefined }]));
  }

  #attach(attached: unknown): Place {
    if (!(attached instanceof Uint8Array) || attached.buffer instanceof SharedArrayBuffer) {
      return this.#attachments.push(attached) - 1;
    }
    const [start, end] = [this.#joinedBytes, this.#joinedBytes + attached.length];
    const isJoined = end > start && end - start <= JOINED_BYTES && end <= ALL_JOINED_BYTES;
    if (!isJoined) return this.#attachCopy(attached);
    if (this.#joined.length === 0) this.#joined = new Uint8Array(ALL_JOINED_BYTES);
    this.#joined.set(attached, start);
    this.#joinedBytes = end;
    return [start, end];
  }

  /** A clone would take all of the buffer that the bytes are a view of. */
  #attachCopy(bytes: Uint8Array): number {
    const copy = new Uint8Array(bytes);
    this.#moved.push(copy.buffer);
    return this.#attachments.push(copy) - 1;
  }

  #flushSoon(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#options.timers.defer(() => {
      this.#isDue = false;
      this.flush();
    });
  }
}
