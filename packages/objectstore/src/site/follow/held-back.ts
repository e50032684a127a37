/** Keeps a promotion from leaving out the points that a standby's delay holds back. */
import { withNextStep } from '../../model/errors.js';
import { counted, durationText } from '../../model/text.js';
import type { AppliedPoint } from '../../om/state/site-tables.js';
import type { Copy } from '../format/copy.js';
import { parsePoint } from '../format/names.js';

/** Throws if the copy has a later point than `applied`. With `history`, only that one counts. */
export async function refuseHeldBack(
  copy: Copy,
  applied: AppliedPoint,
  history: string | undefined,
): Promise<void> {
  const atMs = parsePoint(applied.file)?.atMs ?? applied.timeMs;
  let [heldBackPoints, heldBackMs] = [0, 0];
  for (const name of history === undefined ? await copy.histories() : [history]) {
    if (name < applied.history) continue;
    for (const point of await copy.points(
      name,
      name === applied.history ? applied.number + 1 : 0,
    )) {
      heldBackPoints++;
      heldBackMs = Math.max(heldBackMs, point.atMs - atMs);
    }
  }
  if (heldBackPoints === 0) return;
  // `--at` needs the milliseconds to choose this very point.
  const time = new Date(atMs).toISOString();
  const problem =
    `this standby has the point of ${time}, and its delay holds back ` +
    `${counted(heldBackPoints, 'newer point')} with the writes of ${durationText(heldBackMs)}`;
  const flags = history === undefined ? '--yes' : `--history ${history} --yes`;
  const next =
    `To catch up, repeat \`kontiki-objectstore site follow\` with ${flags} and without --delay. ` +
    `To keep the earlier state on purpose, repeat it with --at ${time} ${flags} instead. ` +
    'Then run `site promote` again';
  const details = { heldBackPoints, heldBackMs };
  throw withNextStep('PreconditionFailed', problem, next, { details });
}
