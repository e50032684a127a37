import type { Runtime } from 'kontiki';
import { unlessAborted } from 'kontiki/internal';
import type { BucketSettings } from '../../model/namespace.js';
import type { BucketRef, OmClient } from '../../rpc/api/om-api.js';

const REMEMBER_MS = 5000;
const MAX_REMEMBERED = 1000;

type Defaults = { readonly [Name in 'isEncrypted' | 'redundancy']: BucketSettings[Name] };

/** How buckets want their uploads stored. Most small uploads need no call to find that out. */
export class BucketDefaults {
  readonly #om: OmClient;
  readonly #clock: Runtime['clock'];
  readonly #buckets = new Map<string, { defaults: Promise<Defaults>; untilMs: number }>();

  constructor(om: OmClient, clock: Runtime['clock']) {
    this.#om = om;
    this.#clock = clock;
  }

  /** Uploads that begin together share one call. */
  of({ volume, bucket }: BucketRef, signal: AbortSignal | undefined): Promise<Defaults> {
    const name = `${volume}/${bucket}`;
    const nowMs = this.#clock.nowMs();
    const known = this.#buckets.get(name);
    if (known !== undefined && nowMs < known.untilMs) return unlessAborted(known.defaults, signal);
    const defaults = this.#om
      .call('getBucket', { volume, bucket })
      .then(({ isEncrypted, redundancy }) => ({ isEncrypted, redundancy }));
    defaults.catch(() => this.#buckets.delete(name));
    if (this.#buckets.size >= MAX_REMEMBERED) this.forget();
    this.#buckets.set(name, { defaults, untilMs: nowMs + REMEMBER_MS });
    return unlessAborted(defaults, signal);
  }

  /** After this, the next upload asks its bucket again. */
  forget(): void {
    this.#buckets.clear();
  }
}
