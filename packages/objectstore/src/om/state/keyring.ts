/**
 * The keys of objects and the secrets of the store are sealed with a *store key*, and only the
 * store keys with the master key. A rotation therefore rewrites one row, and adds a store key for
 * what is written afterwards.
 */

import type { Reader } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import type { MasterKey } from '../../model/master-keys.js';
import { KEY_BYTES, type Random, seal, unseal } from '../../model/sealing.js';
import type { SealedText } from './site-tables.js';
import { KEYRING, type StoreKeyRow } from './tables.js';

type Rows = Pick<Reader, 'get'>;
export type Purpose = 'object' | 'secret' | 'token';

const MAX_CACHED_SECRETS = 4096;

export const storeKeysOf = (rows: Rows): readonly StoreKeyRow[] => rows.get(KEYRING, '') ?? [];

export const NO_MASTER_KEY =
  'the store has no master key, so it cannot encrypt: start every node with --master-key-file ' +
  'or KONTIKI_MASTER_KEY';

/**
 * This member's master keys. They are never used in `apply`, since members may have different ones.
 */
export class Keyring {
  readonly #masterKeys: readonly MasterKey[];
  readonly #random: Random;
  readonly #opened = new WeakMap<StoreKeyRow, Buffer>();
  /** By their sealed text, which no other secret has: its nonce is random. */
  readonly #secrets = new Map<string, string>();

  constructor(masterKeys: readonly MasterKey[], random: Random) {
    this.#masterKeys = masterKeys;
    this.#random = random;
  }

  /** The first is the one to use. */
  get ids(): string[] {
    return this.#masterKeys.map(({ id }) => id);
  }

  get names(): string[] {
    return this.#masterKeys.map(({ name }) => name);
  }

  /** Those after the first that a rotation has yet to replace, such as a lost one that is back. */
  neededIds(rows: Rows): string[] {
    const used = storeKeysOf(rows).map(({ masterKeyId }) => masterKeyId);
    return this.ids.slice(1).filter((id) => used.includes(id));
  }

  canSeal(rows: Rows): boolean {
    return this.#open(storeKeysOf(rows).at(-1)) !== undefined;
  }

  seal(rows: Rows, purpose: Purpose, text: string): string {
    const all = storeKeysOf(rows);
    const key = this.#open(all.at(-1));
    if (key === undefined) throw new StoreError('NotSupported', NO_MASTER_KEY);
    return `${all.length - 1}.${seal(key, purpose, Buffer.from(text), this.#random)}`;
  }

  unseal(rows: Rows, purpose: Purpose, sealed: string): string {
    const [generation, rest = ''] = sealed.split('.');
    const row = storeKeysOf(rows)[Number(generation)];
    const key = this.#open(row);
    const plain = key && unseal(key, purpose, rest);
    if (plain !== undefined) return plain.toString();
    throw new StoreError(
      'InvalidConfiguration',
      `this ${purpose} is encrypted under the master key ${row?.masterKeyId}, which this node ` +
        'lacks: add that key to its --master-key-file',
      { details: { lacksMasterKey: true } },
    );
  }

  /** The secret of an access key, which every request needs, and which is therefore cached. */
  unsealSecret(rows: Rows, sealed: string): string {
    const known = this.#secrets.get(sealed);
    if (known !== undefined) return known;
    const secret = this.unseal(rows, 'secret', sealed);
    if (this.#secrets.size >= MAX_CACHED_SECRETS) this.#secrets.clear();
    this.#secrets.set(sealed, secret);
    return secret;
  }

  /** The store keys under the first master key, and a new one. Those that do not open stay. */
  rotated(rows: Rows): StoreKeyRow[] {
    const [master] = this.#masterKeys;
    if (master === undefined) throw new StoreError('NotSupported', NO_MASTER_KEY);
    const rowOf = (key: Uint8Array): StoreKeyRow => ({
      masterKeyId: master.id,
      sealed: seal(master.bytes, 'store key', key, this.#random),
    });
    const kept = storeKeysOf(rows).map((row) => {
      const key = this.#open(row);
      return key === undefined ? row : rowOf(key);
    });
    return [...kept, rowOf(this.#random.bytes(KEY_BYTES))];
  }

  /** The store keys for a copy at another site, in base64. One that does not open is null. */
  exported(storeKeys: readonly StoreKeyRow[]): (string | null)[] {
    return storeKeys.map((row) => this.#open(row)?.toString('base64') ?? null);
  }

  /** The inverse of `exported`, under the first master key. */
  imported(keys: readonly (string | null)[]): StoreKeyRow[] {
    const [master] = this.#masterKeys;
    if (master === undefined) throw new StoreError('NotSupported', NO_MASTER_KEY);
    return keys.map((key) => {
      if (key === null) return { masterKeyId: 'lost', sealed: '' };
      const sealed = seal(master.bytes, 'store key', Buffer.from(key, 'base64'), this.#random);
      return { masterKeyId: master.id, sealed };
    });
  }

  /** The master key that all members are known to have, if this member has it too. */
  sharedId(rows: Rows): string | undefined {
    return this.canSeal(rows) ? storeKeysOf(rows).at(-1)?.masterKeyId : undefined;
  }

  /** Seals under a master key itself, because a standby replaces its store keys. */
  sealLocal(rows: Rows, text: string): SealedText {
    const master = this.#masterKeys.find(({ id }) => id === this.sharedId(rows));
    if (master === undefined) return { text };
    const sealed = seal(master.bytes, 'site', Buffer.from(text), this.#random);
    return { masterKeyId: master.id, text: sealed };
  }

  /** Undefined if this member lacks that master key. */
  unsealLocal({ masterKeyId, text }: SealedText): string | undefined {
    if (masterKeyId === undefined) return text;
    const master = this.#masterKeys.find(({ id }) => id === masterKeyId);
    return master && unseal(master.bytes, 'site', text)?.toString();
  }

  #open(row: StoreKeyRow | undefined): Buffer | undefined {
    if (row === undefined || this.#opened.has(row)) return row && this.#opened.get(row);
    const master = this.#masterKeys.find(({ id }) => id === row.masterKeyId);
    const key = master && unseal(master.bytes, 'store key', row.sealed);
    if (key !== undefined) this.#opened.set(row, key);
    return key;
  }
}

/** The `conceal` of a command that may bring the secret of an access key. */
export const concealSecret =
  (keyring: Keyring) =>
  <Args extends { readonly secret?: string }>(args: Args, rows: Rows): Args =>
    args.secret === undefined || !keyring.canSeal(rows)
      ? args
      : { ...args, secret: '', sealedSecret: keyring.seal(rows, 'secret', args.secret) };
