import { ConsoleError } from '../errors.js';

/**
 * Places for work that lasts as long as a browser likes. A user gets another place only while more
 * are free than that user holds, so the last ones go to users who have none.
 */
export class FairShares {
  readonly #what: string;
  readonly #perUser: number;
  readonly #held = new Map<string, number>();
  #free: number;

  /** `what` is a plural, such as "transfers". */
  constructor(what: string, limits: { readonly total: number; readonly perUser: number }) {
    this.#what = what;
    this.#perUser = limits.perUser;
    this.#free = limits.total;
  }

  /** Throws if `run` would refuse the user now. */
  check(user: string): void {
    const held = this.#held.get(user) ?? 0;
    if (held < Math.min(this.#perUser, this.#free)) return;
    const why =
      held > 0
        ? `The console already runs this user's share of ${this.#what}, which is ${held}`
        : `The console has no room for more ${this.#what}`;
    throw new ConsoleError('TooManyRequests', `${why}. Try again later, or use an S3 client.`);
  }

  async run<Result>(user: string, work: () => Promise<Result>): Promise<Result> {
    this.check(user);
    this.#add(user, 1);
    try {
      return await work();
    } finally {
      this.#add(user, -1);
    }
  }

  #add(user: string, places: number): void {
    const held = (this.#held.get(user) ?? 0) + places;
    if (held === 0) this.#held.delete(user);
    else this.#held.set(user, held);
    this.#free -= places;
  }
}
