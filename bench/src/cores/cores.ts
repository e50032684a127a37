/** Rates on a model of a machine with many cores, where the busiest thread sets the limit. */
import type { SettingsPart } from '../settings/part.js';
import { helpOf, runParts } from '../settings/settings.js';
import { burst } from './burst.js';
import { againstHand } from './by-hand.js';
import { catchUp } from './catch-up.js';
import { connections, library } from './library.js';
import { omProcess } from './om-process.js';
import { requireSlowCores } from './slow-cores.js';
import { floor, store } from './store.js';
import { compose, dfsio } from './transfers.js';

const PARTS: Readonly<Record<string, SettingsPart>> = {
  library,
  'by-hand': againstHand,
  connections,
  burst,
  'catch-up': catchUp,
  store,
  floor,
  'om-process': omProcess,
  dfsio,
  compose,
};

export const CORES_HELP = `
Parts of cores, each of which takes under ten minutes on a quiet machine (default: library). Its
options are those of settings:
${helpOf(PARTS)}`;

/** Resolves to whether every row has a result. */
export function runCores(args: readonly string[]): Promise<boolean> {
  requireSlowCores();
  return runParts('cores', PARTS, args, ['library']);
}
