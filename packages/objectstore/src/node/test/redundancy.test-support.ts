import { eventually } from 'kontiki/testing';
import type { ObjectStore } from '../../client/object-store.js';
import type { StorageStatus } from '../../rpc/api/scm-api.js';
import { WAIT_MS } from './cluster.test-support.js';

/** Waits until the SCM's status is as wanted. */
export async function untilStorage(
  store: ObjectStore,
  what: string,
  isDone: (storage: StorageStatus, codes: readonly unknown[]) => boolean,
): Promise<StorageStatus> {
  let last: unknown;
  return await eventually(
    () => `${what}: ${JSON.stringify(last)}`,
    async () => {
      const { storage, findings } = await store.admin.status();
      last = [storage?.redundancy, storage?.containers, findings];
      const codes = findings.map(({ code }) => code);
      return storage !== undefined && isDone(storage, codes) && storage;
    },
    WAIT_MS,
  );
}

/** The bytes of all blocks on the disks, as the datanodes last reported them. */
export const usedBytesOf = ({ nodes }: StorageStatus): number =>
  nodes.flatMap(({ disks }) => disks).reduce((sum, { usedBytes }) => sum + usedBytes, 0);

/** Waits until the disks hold less than `factor` times the bytes, all of them coded. */
export function untilCoded(
  store: ObjectStore,
  bytes: number,
  factor: number,
): Promise<StorageStatus> {
  return untilStorage(store, 'the data is coded, and its replicas are deleted', (storage) => {
    const { unconverted, codedBytes = 0 } = storage.redundancy ?? {};
    return unconverted === 0 && codedBytes >= bytes && usedBytesOf(storage) < factor * bytes;
  });
}
