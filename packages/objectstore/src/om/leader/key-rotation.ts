/** Puts the store under a master key once every member has it, and seals what is not yet sealed. */

import type { NodeRef } from '../../model/blocks.js';
import { isStoreError, messageOf, StoreError } from '../../model/errors.js';
import { allKeys } from '../state/identities.js';
import { type Keyring, NO_MASTER_KEY, storeKeysOf } from '../state/keyring.js';
import { MAX_WEBHOOKS } from '../state/limits.js';
import { allProviders } from '../state/sign-ins.js';
import { isReadOnlySite } from '../state/site-tables.js';
import { WEBHOOKS } from '../state/tables.js';
import type { Maintenance } from './maintenance.js';

export interface KeyRotationDependencies {
  readonly keyring: Keyring;
  /** The store begins to use the master key only when something is to be encrypted. */
  readonly isOnDemand: boolean;
  /** A new master key may follow one that this member lacks. */
  readonly isLost: boolean;
  members(): readonly NodeRef[];
  masterKeyIdsOf(member: NodeRef): Promise<readonly string[]>;
}

export class KeyRotation {
  readonly #work: Maintenance;
  readonly #deps: KeyRotationDependencies;
  #hasSealed = false;

  constructor(work: Maintenance, dependencies: KeyRotationDependencies) {
    this.#work = work;
    this.#deps = dependencies;
  }

  /** Throws, with the reason, unless the store can encrypt. */
  async prepare(): Promise<void> {
    if (!this.#canSeal()) await this.#rotate();
  }

  /** Members have different keys while they restart one by one, which `status` shows. */
  async maintain(): Promise<void> {
    if (this.#work.read(isReadOnlySite)) {
      // A standby may get secrets that are not sealed.
      this.#hasSealed = false;
      return;
    }
    const [first] = this.#deps.keyring.ids;
    const used = this.#work.read(storeKeysOf).at(-1)?.masterKeyId;
    if (first === undefined || (used === undefined && this.#deps.isOnDemand)) return;
    if (
      used !== first ||
      this.#work.read((rows) => this.#deps.keyring.neededIds(rows).length > 0)
    ) {
      await this.#rotate().catch((error) => {
        if (!isStoreError(error) || !error.details['hasOtherKey']) throw error;
      });
    }
    if (this.#hasSealed || !this.#canSeal()) return;
    await this.#sealSecrets();
    this.#hasSealed = true;
  }

  #canSeal(): boolean {
    return this.#work.read((rows) => this.#deps.keyring.canSeal(rows));
  }

  async #rotate(): Promise<void> {
    const { keyring, isLost } = this.#deps;
    const [first] = keyring.ids;
    if (first === undefined) throw new StoreError('NotSupported', NO_MASTER_KEY);
    const used = this.#work.read(storeKeysOf).at(-1)?.masterKeyId;
    if (used !== undefined && !keyring.ids.includes(used) && !isLost) {
      const message = `the OM's leader lacks the master key ${used}: start it with that key`;
      throw new StoreError('NotSupported', message, { details: { hasOtherKey: true } });
    }
    await this.requireShared();
    const keys = this.#work.read((rows) => keyring.rotated(rows));
    await this.#work.om.call('setStoreKeys', { keys });
  }

  /** Rejects unless every member has this member's first master key as its first. */
  async requireShared(): Promise<void> {
    const { keyring, members, masterKeyIdsOf } = this.#deps;
    const [first] = keyring.ids;
    if (first === undefined) throw new StoreError('NotSupported', NO_MASTER_KEY);
    for (const member of members()) {
      const problem = await masterKeyIdsOf(member).then(
        ([id]) => (id === first ? undefined : `has ${id ? 'another' : 'none'}`),
        (error) => `does not answer (${messageOf(error)})`,
      );
      if (problem === undefined) continue;
      const what = 'the store encrypts once every member of the OM has the same master key';
      const message = `${what}, and ${member.address} ${problem}: start it with that key`;
      throw new StoreError('NotSupported', message, { details: { hasOtherKey: true } });
    }
  }

  /** A row that is written after the read is sealed already, and the command leaves it alone. */
  async #sealSecrets(): Promise<void> {
    const { read, om } = this.#work;
    const { keyring } = this.#deps;
    const args = await read(async (rows) => ({
      keys: (await allKeys(rows))
        .filter(({ sealedSecret }) => sealedSecret === undefined)
        .map(({ id, secret }) => [id, keyring.seal(rows, 'secret', secret)] as const),
      providers: (await allProviders(rows)).flatMap(({ provider: { name, clientSecret } }) =>
        clientSecret ? [[name, keyring.seal(rows, 'token', clientSecret)] as const] : [],
      ),
      webhooks: (await rows.scan(WEBHOOKS).take(MAX_WEBHOOKS)).flatMap(([name, { token }]) =>
        token === undefined ? [] : [[name, keyring.seal(rows, 'token', token)] as const],
      ),
    }));
    if (Object.values(args).flat().length > 0) await om.call('sealSecrets', args);
  }
}
