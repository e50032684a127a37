/** Nothing is written to, renamed on or removed from a drive of another store (O-80d). */
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { CHANGES } from '../world/volume.js';

export function foreignDrives(run: Run): Observer {
  return {
    onForeignUse({ owner, name }, { operation, path }) {
      if (!CHANGES.test(operation)) return;
      run.fail('foreign drives', `${owner.host} changes ${name}: ${operation} ${path}`);
    },
  };
}
