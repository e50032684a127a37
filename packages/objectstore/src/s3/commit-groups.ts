/**
 * Commits the keys of a gateway's uploads in groups (spec: O-38). All keys that wait share one call
 * and one log entry. A key joins when its bytes are durable, so a slow client or a slow drive holds
 * up no other key. A lone key waits for nothing, and is a group of one.
 */
import type { Runtime, Timer } from 'kontiki';
import { loopSize } from '../common/loop-size.js';
import { fromErrorRecord, StoreError } from '../model/errors.js';
import {
  type CommitResult,
  GROUP_LEVEL,
  type KeyCommit,
  MAX_GROUP_KEYS,
  type OmClient,
  type Written,
} from '../rpc/api/om-api.js';
import { onBehalfOf, type Requester } from '../rpc/control/requester.js';

const GROUP_KEYS = loopSize(MAX_GROUP_KEYS, 3);
/** The JSON of a group's keys. A larger key is a group of its own. */
export const GROUP_CHARACTERS = 256 * 1024;
/** The next group waits for the reply to the one before it for at most this long. */
export const SLOW_GROUP_MS = 250;

interface Waiting {
  readonly key: KeyCommit;
  readonly requester: Requester;
  resolve(written: Written): void;
  reject(error: unknown): void;
}

export class CommitGroups {
  readonly #om: OmClient;
  readonly #timers: Pick<Runtime['timers'], 'defer' | 'schedule'>;
  #waiting: Waiting[] = [];
  #characters = 0;
  /** The timer of the latest group, until that group has its reply or has become slow. */
  #latest: Timer | undefined;
  #isDue = false;

  constructor(om: OmClient, timers: Pick<Runtime['timers'], 'defer' | 'schedule'>) {
    this.#om = om;
    this.#timers = timers;
  }

  /** `level` is that of the OM. While a member runs an earlier release, each key goes alone. */
  commit(key: KeyCommit, level: number, requester: Requester): Promise<Written> {
    if (level < GROUP_LEVEL) return onBehalfOf(requester, this.#om).call('commitKey', key);
    return new Promise((resolve, reject) => {
      const characters = JSON.stringify(key).length;
      if (this.#characters + characters > GROUP_CHARACTERS) this.#send();
      this.#characters += characters;
      if (this.#waiting.push({ key, requester, resolve, reject }) === GROUP_KEYS) this.#send();
      else this.#sendSoon();
    });
  }

  /** The keys of this turn of the event loop may still join. */
  #sendSoon(): void {
    if (this.#isDue || this.#latest !== undefined || this.#waiting.length === 0) return;
    this.#isDue = true;
    this.#timers.defer(() => {
      this.#isDue = false;
      this.#send();
    });
  }

  #send(): void {
    const group = this.#waiting;
    if (group.length === 0) return;
    this.#waiting = [];
    this.#characters = 0;
    const letNextGo = (): void => {
      timer.cancel();
      if (this.#latest !== timer) return;
      this.#latest = undefined;
      this.#sendSoon();
    };
    const timer = this.#timers.schedule(SLOW_GROUP_MS, letNextGo);
    this.#latest = timer;
    const argsOfRetry = () => (group.every(isAbandoned) ? undefined : argsOf(group));
    // The client repeats the same keys under the same request id, so no key takes effect twice.
    this.#om.call('commitKeys', argsOf(group), { argsOfRetry }).then(
      ({ results }) => {
        letNextGo();
        for (const [n, waiting] of group.entries()) settle(waiting, results[n]);
      },
      (error) => {
        letNextGo();
        for (const { reject } of group) reject(error);
      },
    );
  }
}

const isAbandoned = ({ requester }: Waiting): boolean => requester.isGone;

/** An abandoned key keeps its position, since the reply may be that to an earlier attempt. */
function argsOf(group: readonly Waiting[]) {
  const keys = group.map(({ key }) => key);
  if (!group.some(isAbandoned)) return { keys };
  return { keys, abandoned: group.flatMap((waiting, n) => (isAbandoned(waiting) ? [n] : [])) };
}

function settle({ resolve, reject }: Waiting, result: CommitResult | undefined): void {
  if (result === undefined) reject(new StoreError('Internal', 'the OM has left out a result'));
  else if ('error' in result) reject(fromErrorRecord(result.error));
  else resolve(result);
}
