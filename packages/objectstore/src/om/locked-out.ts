/** Finds what is sealed under master keys that this member lacks. */

import type { Clock, Logger } from 'kontiki';
import { loopSize } from '../common/loop-size.js';
import type { Database } from '../db/database.js';
import { textOfKey } from '../db/keys.js';
import type { Entry, Table } from '../db/types.js';
import { messageOf } from '../model/errors.js';
import type { Cipher, LockedOut } from '../rpc/api/protection-api.js';
import { type Keyring, storeKeysOf } from './state/keyring.js';
import { SAVED } from './state/snapshot-tables.js';
import {
  ACCESS_KEYS,
  HISTORY,
  ID_LENGTH,
  KEYS,
  nameInGroup,
  PROVIDERS,
  WEBHOOKS,
} from './state/tables.js';

const PAGE_ROWS = loopSize(2048, 2);
const MAX_EXAMPLES = 5;
const SHARE_OF_TIME = 0.1;

const sealedKeyOf = ({ cipher }: { readonly cipher?: Cipher | undefined }): string | undefined =>
  cipher?.kind === 'store' ? cipher.key : undefined;

export interface LockedOutDependencies {
  database(): Pick<Database, 'get' | 'read'>;
  readonly keyring: Keyring;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly logger: Logger;
}

export class LockedOutSearch {
  readonly #deps: LockedOutDependencies;
  #last: LockedOut | undefined;
  #notBeforeMs = Number.NEGATIVE_INFINITY;

  constructor(dependencies: LockedOutDependencies) {
    this.#deps = dependencies;
  }

  /**
   * A search reads every key, so this gives the last result and begins the next search. Nothing
   * new can be sealed under a key that is lacking, so a result of none is final.
   */
  describe(): LockedOut | undefined {
    const { database, keyring, clock, logger } = this.#deps;
    const lacking = storeKeysOf(database()).map(({ masterKeyId }) =>
      keyring.ids.includes(masterKeyId) ? undefined : masterKeyId,
    );
    const masterKeyIds = [...new Set(lacking.flatMap((id) => id ?? []))];
    const last = `${this.#last?.masterKeyIds}` === `${masterKeyIds}` ? this.#last : undefined;
    if (masterKeyIds.length === 0 || last?.count === 0) return undefined;
    const startMs = clock.nowMs();
    if (startMs >= this.#notBeforeMs) {
      this.#notBeforeMs = Number.POSITIVE_INFINITY;
      void this.#search(lacking, masterKeyIds)
        .catch((error) => logger.log('warn', `cannot find what lacks its key: ${messageOf(error)}`))
        .finally(() => {
          this.#notBeforeMs = startMs + (clock.nowMs() - startMs) / SHARE_OF_TIME;
        });
    }
    return last ?? { masterKeyIds, examples: [] };
  }

  /** `lacking` has an id for each generation of the store's key that cannot be opened. */
  async #search(lacking: readonly (string | undefined)[], masterKeyIds: string[]): Promise<void> {
    const found = { masterKeyIds, count: 0, examples: [] as string[] };
    const visit = async <Row>(
      table: Table<Row>,
      sealedOf: (row: Row) => string | undefined,
      describe: (rowKey: string) => string,
    ): Promise<void> => {
      for (let from: string | undefined = ''; from !== undefined; ) {
        const page: Entry<Row>[] = await this.#page(table, from);
        for (const [rowKey, row] of page) {
          if (lacking[Number.parseInt(sealedOf(row) ?? '', 10)] === undefined) continue;
          if (found.count++ < MAX_EXAMPLES) found.examples.push(describe(rowKey));
        }
        from = page.length < PAGE_ROWS ? undefined : `${page.at(-1)?.[0]}\0`;
      }
    };
    await visit(
      ACCESS_KEYS,
      (row) => row.sealedSecret,
      (id) => `the access key ${id}`,
    );
    await visit(
      WEBHOOKS,
      (row) => row.sealedToken,
      (name) => `the webhook ${name}`,
    );
    await visit(
      PROVIDERS,
      (row) => row.sealedSecret,
      (name) => `the provider ${name}`,
    );
    await visit(KEYS, sealedKeyOf, (rowKey) => `the object ${textOfKey(rowKey.slice(ID_LENGTH))}`);
    await visit(HISTORY, sealedKeyOf, (rowKey) => `a version of ${textOfKey(nameInGroup(rowKey))}`);
    await visit(
      SAVED,
      ({ row }) => row && sealedKeyOf(row),
      (rowKey) => `the object ${textOfKey(rowKey.slice(3 * ID_LENGTH))} in a snapshot`,
    );
    this.#last = found;
  }

  #page<Row>(table: Table<Row>, from: string): Promise<Entry<Row>[]> {
    return this.#deps.database().read((reader) => reader.scan(table, { from }).take(PAGE_ROWS));
  }
}
