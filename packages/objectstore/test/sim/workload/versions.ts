/**
 * The operations on a bucket with versioning. In the history each version is a key of its own,
 * named `BUCKET/KEY?versionId=ID`, so all invariants of keys hold for it too.
 */
import { VERSIONED } from './buckets.js';
import type { Operation, OperationContext } from './operations.js';

const anyKey = ({ random }: OperationContext): string => `${VERSIONED}/${random.below(2)}`;

function putVersion(context: OperationContext): Promise<unknown> {
  const { run, random, endpoint } = context;
  const { history, nowMs: startedMs } = run;
  const { value, bytes } = run.ledger.newContent([random.below(1500)]);
  const key = anyKey(context);
  return history.call(endpoint.name, [{ kind: 'put', key, value }], async () => {
    const name = `${key}?versionId=${await endpoint.putVersion(key, bytes)}`;
    history.versions.push({ key, name, startedMs, endedMs: run.nowMs });
    await history.call(endpoint.name, [{ kind: 'put', key: name, value }], async () => undefined);
    return undefined;
  });
}

/** Puts a delete marker, or deletes a version that is certain not to be the current one. */
function deleteVersion(context: OperationContext): Promise<unknown> {
  const { run, random, endpoint } = context;
  const { versions } = run.history;
  const old = versions.filter(({ key, endedMs }) =>
    versions.some((later) => later.key === key && later.startedMs > endedMs),
  );
  const key = (random.chance(60) && random.pick(old)?.name) || anyKey(context);
  return run.history.call(endpoint.name, [{ kind: 'delete', key }], async () => {
    await endpoint.delete(key);
    return undefined;
  });
}

function getVersion(context: OperationContext): Promise<unknown> {
  const { run, random, endpoint } = context;
  const key = (random.chance(70) && random.pick(run.history.versions)?.name) || anyKey(context);
  return run.history.get(endpoint.name, key, () => endpoint.get(key));
}

export const VERSION_OPERATIONS: readonly Operation[] = [
  { name: 'put a version', weight: 8, run: putVersion },
  { name: 'delete a version', weight: 4, run: deleteVersion },
  { name: 'get a version', weight: 4, run: getVersion },
];
