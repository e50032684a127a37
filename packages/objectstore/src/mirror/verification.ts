/** Reads all of a database in each copy while it serves, and drops the copies that fail. */
import { loopSize } from '../common/loop-size.js';
import { allFinished } from '../common/tasks.js';
import { digestPage, NEW_DIGEST } from '../db/engine/pages.js';
import type { Digest } from '../db/engine/types.js';
import type { MirroredRows } from './mirrored-rows.js';
import type { Place } from './place.js';

/** Rejects when the node stops. */
type Pause = (delayMs: number) => Promise<void>;

const PAGE_ROWS = loopSize(2048, 100);
const PAGE_PAUSE_MS = 50;
const TABLE_BYTES_PER_MS = 16 * 1024;

/** Checks the tables against their checksums (spec: O-134). */
export async function verifyTables(database: MirroredRows, pause: Pause): Promise<void> {
  const instances = await database.betweenBatches(async (all) => all);
  await allFinished(
    instances.map(async ({ place: { engine }, rows, isOpen, giveUp }) => {
      for (const table of (await engine.scan(() => rows.tables()).catch(giveUp)) ?? []) {
        if (!isOpen()) return;
        await engine.scan(() => rows.verify(table.name)).catch(giveUp);
        await pause(table.sizeBytes / TABLE_BYTES_PER_MS);
      }
    }),
  );
}

/** Reads the same state in every copy, which also checks each row against its witness. */
export async function digestsOf(database: MirroredRows, pause: Pause): Promise<Map<Place, string>> {
  const states = await database.betweenBatches(async (all) =>
    all.map((instance) => ({ ...instance, snapshot: instance.rows.snapshot() })),
  );
  const digests = new Map<Place, string>();
  const reads = states.map(async ({ place, snapshot, isOpen, giveUp }) => {
    const after = (before: Digest) =>
      place.engine.scan(() => digestPage(snapshot, before, PAGE_ROWS));
    let digest: Digest | undefined = NEW_DIGEST;
    try {
      while (isOpen() && digest?.from !== undefined) {
        digest = await after(digest).catch(giveUp);
        await pause(PAGE_PAUSE_MS);
      }
      digests.set(place, `${digest?.sums}`);
    } finally {
      if (isOpen()) await place.drive.release(() => snapshot.close());
    }
  });
  await allFinished(reads);
  for (const { place, isOpen } of states) if (!isOpen()) digests.delete(place);
  return digests;
}
