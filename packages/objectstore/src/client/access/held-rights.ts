/**
 * A transfer can outlast the right by which it began, so its decisions are made again while it
 * moves bytes (S3-67a).
 */
import type { Runtime } from 'kontiki';
import type { AccessKey } from '../../model/access/access-key.js';
import { type AccessRequest, type Decision, decideAccess } from '../../model/access/decide.js';
import { whyUnusable } from '../../model/access/identities.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import { S3_VOLUME } from '../../model/namespace.js';
import { CURRENT, type OmClient } from '../../rpc/api/om-api.js';

export const RECHECK_MS = 10_000;
/** A transfer stands still for this long at most while the OM has no leader. */
const LOOKUP_TIMEOUT_MS = 1000;

type KeyName = Pick<AccessKey, 'id' | 'serial'>;

/**
 * Decides by the present policies, ACLs and tags. A bucket or an object that is gone is judged as
 * it was. Throws `NoSuchAccessKey` if the caller's key has been revoked or replaced.
 */
export async function decideAgain(
  { om, runtime }: { readonly om: OmClient; readonly runtime: Runtime },
  caller: KeyName | undefined,
  request: AccessRequest,
  options: { readonly timeoutMs?: number } = {},
): Promise<Decision> {
  const { bucket, key, object } = request;
  const versionId = object?.versionId;
  const args = {
    volume: S3_VOLUME,
    ...CURRENT,
    ...(caller && { accessKeyId: caller.id }),
    ...(bucket && { bucket: bucket.name }),
    ...(key && versionId && { key, versionId, select: {} }),
  };
  const found = await om.call('lookup', args, options);
  if (caller && (!found.accessKey || found.accessKey.serial !== caller.serial)) {
    const message = `the access key ${caller.id} was revoked or replaced: use another`;
    throw new StoreError('NoSuchAccessKey', message, { details: { isCaller: true } });
  }
  const isSameBucket = found.bucket && (bucket?.id ?? found.bucket.id) === found.bucket.id;
  const why = found.accessKey && whyUnusable(found.accessKey, runtime.clock.wallTimeMs());
  const ended = why && { suspension: `This access key ${why}. Use another.` };
  return decideAccess({
    ...request,
    // Named policies and groups change while the key stays the same.
    ...(found.accessKey && {
      principal: { ...found.accessKey, ...ended, sessionPolicy: request.principal?.sessionPolicy },
    }),
    ...(isSameBucket && { bucket: found.bucket }),
    ...(found.key && found.key.objectId === object?.objectId && { object: found.key }),
  });
}

/** The rights that one request has been given. */
export class HeldRights {
  readonly #store: { readonly om: OmClient; readonly runtime: Runtime };
  readonly #intervalMs: number;
  readonly #requests: AccessRequest[] = [];
  #checkedMs: number;

  constructor(
    store: { readonly om: OmClient; readonly runtime: Runtime },
    intervalMs = RECHECK_MS,
  ) {
    this.#store = store;
    this.#intervalMs = intervalMs;
    this.#checkedMs = store.runtime.clock.nowMs();
  }

  add(request: AccessRequest): void {
    this.#requests.push(request);
  }

  /** Rejects if a right has been withdrawn. It asks the OM only once in each interval. */
  confirm(caller: KeyName | undefined): Promise<void> | undefined {
    const isDue = this.#store.runtime.clock.nowMs() - this.#checkedMs >= this.#intervalMs;
    return isDue ? this.#check(caller) : undefined;
  }

  /** The same bytes, for as long as the rights hold. */
  async *guard<Bytes>(caller: KeyName | undefined, source: AsyncIterable<Bytes>) {
    await this.confirm(caller);
    for await (const bytes of source) {
      yield bytes;
      await this.confirm(caller);
    }
  }

  async #check(caller: KeyName | undefined): Promise<void> {
    const { runtime } = this.#store;
    for (const request of this.#requests) {
      const options = { timeoutMs: LOOKUP_TIMEOUT_MS };
      const decision = await decideAgain(this.#store, caller, request, options).catch((error) => {
        // A transfer outlasts an election. The next interval asks again.
        if (!isStoreError(error, 'Unavailable')) throw error;
      });
      if (decision === undefined) break;
      if (!decision.isAllowed) throw new StoreError('AccessDenied', decision.reason);
    }
    this.#checkedMs = runtime.clock.nowMs();
  }
}
