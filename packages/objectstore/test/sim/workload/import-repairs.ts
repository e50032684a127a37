/** A repair of an import undoes no later change, and replaces no locked bytes (O-100j). */
import { isStoreError } from '#src/model/errors.js';
import type { ImportRef } from '#src/rpc/om/imports.js';
import type { OperationContext } from './operations.js';

export const SOURCE = 'other store';
const CONTENT = { kind: 'data', data: { size: 0, blocks: [] } } as const;
const [FIRST, SECOND] = [1, 2].map((n) => `00000000-0000-4000-8000-00000000000${n}`) as [
  string,
  string,
];

export async function repairImport(
  { run, client }: OperationContext,
  ref: ImportRef,
  lockedKey: string,
  startedMs: number,
): Promise<void> {
  const { om } = client.cluster;
  const fail = (what: string): void => {
    if (run.tolerance.mayBeUndone({ startedMs, endedMs: run.nowMs })) return;
    run.fail('imports', `in ${ref.bucket}, a repair has ${what}`);
  };
  const refused = (what: string, call: Promise<unknown>): Promise<void> =>
    call.then(
      () => fail(what),
      (error) => {
        if (!isStoreError(error, 'PreconditionFailed')) throw error;
      },
    );
  const versionsOf = async (prefix: string) =>
    (await om.call('listVersions', { ...ref, prefix, limit: 10 })).items;
  const common = { ...ref, source: SOURCE, content: CONTENT };
  const replace = async (key: string, idOffset: number) => {
    const { versionId = 'null', objectId } = await om.call('getKey', {
      ...ref,
      key,
      withBlocks: false,
    });
    const ifObjectId = objectId + idOffset;
    return await om.call('replaceImportedBytes', { ...common, key, versionId, ifObjectId });
  };
  const restore = (versionId: string, history: { versionId: string; modifiedMs: number }[]) =>
    om.call('restoreImportedVersion', {
      ...common,
      key: 'c',
      versionId,
      modifiedMs: 1,
      history,
      newer: history.length,
    });

  await refused('replaced locked bytes', replace(lockedKey, 0));
  await restore(SECOND, []);
  await refused('replaced the bytes of another object', replace('c', 1));
  await replace('c', 0);
  await refused('covered a version that it had not seen', restore(FIRST, []));
  await restore(FIRST, [{ versionId: SECOND, modifiedMs: 1 }]);
  const found = (await versionsOf('c')).map(({ versionId }) => versionId);
  if (`${found}` !== `${[SECOND, FIRST]}`) fail(`left the versions [${found}]`);
  await om.call('deleteKeys', {
    ...ref,
    keys: [FIRST, SECOND].map((versionId) => ({ key: 'c', versionId })),
  });
  await refused('brought back a deleted version', restore(SECOND, []));
  run.reach('import repaired');
}
