/** What a node has set aside may be a last copy, so only an operator's repair removes it (O-29). */
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';

const SET_ASIDE = /\/set-aside\/|\/(om|scm|datanode|copy)\.former-\d+\//;

export function setAsideFiles(run: Run): Observer {
  /** When a repair last asked a node to remove each path. */
  const askedAtMs = new Map<string, number>();
  return {
    onCall(_from, { method, args }) {
      if (method === 'removeUnaccounted') askedAtMs.set((args as { path: string }).path, run.nowMs);
    },
    onRemoval({ machine, volume, path }) {
      if (!SET_ASIDE.test(path)) return;
      const isConfirmed = [...askedAtMs].some(([asked, atMs]) => {
        // A folder of the node's directory goes from all its copies.
        const inCopies = machine.copies.map((copy) => asked.replace(machine.directory, copy));
        return [asked, ...inCopies].some((given) => {
          const [own, folder] = machine.locate(given);
          return (
            own === volume && `${path}/`.startsWith(`${folder}/`) && atMs >= machine.startedAtMs
          );
        });
      });
      if (isConfirmed) return;
      run.fail('safe removals', `${machine.host} removes ${path}, which no repair has named`);
    },
  };
}
