/** What a client must find out before it uses a policy, a lock or encryption. */
import type { Runtime } from 'kontiki';
import { isStoreError, StoreError } from '../model/errors.js';
import { S3_VOLUME } from '../model/namespace.js';
import type { BucketRef, OmClient } from '../rpc/om-api.js';
import type { Cipher, OmKeys } from '../rpc/protection-api.js';
import type { ServiceClient } from '../rpc/service.js';
import { unlessAborted } from '../rpc/time.js';
import { type Encryption, newStoreCipher } from './encryption.js';

const REMEMBER_MS = 5000;
const MAX_REMEMBERED = 1000;

/** A member of the first release would drop what it does not know, and report success. */
export async function requireCurrentOm(om: OmClient, feature: string): Promise<void> {
  if (((await om.call('lookup', { volume: S3_VOLUME })).level ?? 1) >= 2) return;
  const next = 'Upgrade the nodes that `kontiki-objectstore status` names';
  throw new StoreError('NotSupported', `${feature} needs the current release on the OM. ${next}`);
}

/** Decides whether an upload is encrypted, without a further call for most small ones. */
export class UploadCiphers {
  readonly #om: OmClient & ServiceClient<OmKeys>;
  readonly #runtime: Runtime;
  readonly #buckets = new Map<string, { isEncrypted: Promise<boolean>; untilMs: number }>();
  #canEncrypt = false;

  constructor(om: OmClient & ServiceClient<OmKeys>, runtime: Runtime) {
    this.#om = om;
    this.#runtime = runtime;
  }

  /** Undefined unless the caller or the bucket's default asks for encryption. */
  async cipherFor(
    ref: BucketRef,
    options: { readonly encrypt?: boolean | undefined; readonly signal?: AbortSignal | undefined },
  ): Promise<(Pick<Encryption, 'dataKey'> & { readonly cipher: Cipher }) | undefined> {
    const { signal } = options;
    if (!options.encrypt && !(await unlessAborted(this.#isEncrypted(ref), signal)))
      return undefined;
    if (!this.#canEncrypt) await this.#om.call('prepareEncryption', {}, { signal });
    this.#canEncrypt = true;
    return newStoreCipher(this.#runtime.random);
  }

  /** After this, the next upload asks the bucket again. */
  forget(): void {
    this.#buckets.clear();
  }

  /** For the failure of an upload: the bucket's default may have changed since it was asked. */
  readonly rethrow = (error: unknown): never => {
    if (isStoreError(error) && error.details['needsEncryption']) this.forget();
    throw error;
  };

  /** Uploads that begin together share one call. */
  #isEncrypted(ref: BucketRef): Promise<boolean> {
    const [name, nowMs] = [`${ref.volume}/${ref.bucket}`, this.#runtime.clock.nowMs()];
    const known = this.#buckets.get(name);
    if (known !== undefined && nowMs < known.untilMs) return known.isEncrypted;
    const isEncrypted = this.#om
      .call('getBucket', ref)
      .then((bucket) => bucket.isEncrypted ?? false);
    isEncrypted.catch(() => this.#buckets.delete(name));
    if (this.#buckets.size >= MAX_REMEMBERED) this.forget();
    this.#buckets.set(name, { isEncrypted, untilMs: nowMs + REMEMBER_MS });
    return isEncrypted;
  }
}
