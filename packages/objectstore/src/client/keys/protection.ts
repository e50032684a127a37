/** What a client must find out before it uses a policy, a lock or encryption. */
import type { Runtime } from 'kontiki';
import { isStoreError } from '../../model/errors.js';
import { S3_VOLUME } from '../../model/namespace.js';
import type { BucketRef, OmClient } from '../../rpc/api/om-api.js';
import type { Cipher, OmKeys } from '../../rpc/api/protection-api.js';
import { upgradeNeeded } from '../../rpc/api/upgrade.js';
import type { ServiceClient } from '../../rpc/control/service.js';
import { type Encryption, newStoreCipher } from '../data/encryption.js';
import type { BucketDefaults } from './bucket-defaults.js';

/** A member below `level` would drop what it does not know, and report success. */
export async function requireCurrentOm(om: OmClient, feature: string, level = 2): Promise<void> {
  if (((await om.call('lookup', { volume: S3_VOLUME })).level ?? 1) >= level) return;
  throw upgradeNeeded('om', feature);
}

/** Decides whether an upload is encrypted. */
export class UploadCiphers {
  readonly #om: OmClient & ServiceClient<OmKeys>;
  readonly #runtime: Runtime;
  readonly #defaults: BucketDefaults;
  #canEncrypt = false;

  constructor(om: OmClient & ServiceClient<OmKeys>, runtime: Runtime, defaults: BucketDefaults) {
    this.#defaults = defaults;
    this.#om = om;
    this.#runtime = runtime;
  }

  /** Undefined unless the caller or the bucket's default asks for encryption. */
  async cipherFor(
    ref: BucketRef,
    options: { readonly encrypt?: boolean | undefined; readonly signal?: AbortSignal | undefined },
  ): Promise<(Pick<Encryption, 'dataKey'> & { readonly cipher: Cipher }) | undefined> {
    const { signal } = options;
    if (!options.encrypt && !(await this.#defaults.of(ref, signal)).isEncrypted) return undefined;
    if (!this.#canEncrypt) await this.#om.call('prepareEncryption', {}, { signal });
    this.#canEncrypt = true;
    return newStoreCipher(this.#runtime.random);
  }

  /** For the failure of an upload: the bucket's default may have changed since it was asked. */
  readonly rethrow = (error: unknown): never => {
    if (isStoreError(error) && error.details['needsEncryption']) this.#defaults.forget();
    throw error;
  };
}
