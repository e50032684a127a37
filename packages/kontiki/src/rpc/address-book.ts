import type { LookupAddress } from 'node:dns';

/** A thread's question for the addresses of a name, or with `addresses` another thread's reply. */
export interface AddressNote {
  readonly name: string;
  readonly addresses?: readonly LookupAddress[];
}

export interface AddressBookDependencies {
  /** Asks the name server. */
  lookup(name: string): Promise<readonly LookupAddress[]>;
  /** Sends a note to the address books of the process's other threads. */
  post(note: AddressNote): void;
  nowMs(): number;
}

interface Entry {
  addresses: readonly LookupAddress[] | undefined;
  lookup: Promise<readonly LookupAddress[]> | undefined;
  nextLookupMs: number;
  /** Ends the wait for the first addresses. */
  onKnown: ((addresses: readonly LookupAddress[]) => void) | undefined;
}

const NAMES_MAX = 4096;
/** The least time between two lookups of a name whose addresses are known. */
const PAUSE_MS = 100;

/**
 * The last good addresses of host names. Once a name has been resolved, no connection waits for
 * the name server again: each use of the name starts a lookup in the background instead. A failed
 * lookup changes nothing, because the server that is reached must prove its identity in any case.
 */
export class AddressBook {
  readonly #deps: AddressBookDependencies;
  readonly #entries = new Map<string, Entry>();

  constructor(dependencies: AddressBookDependencies) {
    this.#deps = dependencies;
  }

  /**
   * Rejects only if the name has never been resolved. `onMoved` is called if the lookup in the
   * background finds none of the returned addresses.
   */
  async resolve(name: string, onMoved: () => void): Promise<readonly LookupAddress[]> {
    const entry = this.#entryOf(name);
    const known = entry.addresses;
    if (known === undefined) return await (entry.lookup ?? this.#lookUp(name, entry));
    const isDue = entry.lookup === undefined && this.#deps.nowMs() >= entry.nextLookupMs;
    (isDue ? this.#lookUp(name, entry) : entry.lookup)?.then(
      (found) => {
        if (!found.some(({ address }) => known.some((one) => one.address === address))) onMoved();
      },
      // The known addresses stay in use.
      () => undefined,
    );
    return known;
  }

  /** Takes a note of another thread. */
  receive({ name, addresses }: AddressNote): void {
    const entry = this.#entries.get(name);
    if (addresses !== undefined) entry?.onKnown?.(addresses);
    else if (entry?.addresses !== undefined) this.#deps.post({ name, addresses: entry.addresses });
  }

  #entryOf(name: string): Entry {
    const entry = this.#entries.get(name) ?? {
      addresses: undefined,
      lookup: undefined,
      nextLookupMs: Number.NEGATIVE_INFINITY,
      onKnown: undefined,
    };
    this.#entries.delete(name);
    this.#entries.set(name, entry);
    const [oldest = name] = this.#entries.keys();
    if (this.#entries.size > NAMES_MAX) this.#entries.delete(oldest);
    return entry;
  }

  /** A thread that has just started takes what the other threads know, if that comes first. */
  #lookUp(name: string, entry: Entry): Promise<readonly LookupAddress[]> {
    const { lookup, post, nowMs } = this.#deps;
    const startMs = nowMs();
    entry.lookup = new Promise((resolve, reject) => {
      const learn = (addresses: readonly LookupAddress[]): void => {
        entry.addresses = addresses;
        entry.onKnown = undefined;
        resolve(addresses);
      };
      if (entry.addresses === undefined) {
        entry.onKnown = learn;
        post({ name });
      }
      void lookup(name)
        .then(learn, reject)
        .then(() => {
          entry.lookup = undefined;
          // A lookup holds a thread of Node's pool, for seconds if the name server is silent.
          entry.nextLookupMs = nowMs() + Math.max(PAUSE_MS, nowMs() - startMs);
        });
    });
    return entry.lookup;
  }
}
