/**
 * No node changes a copy in which an abandoned host may yet write (O-132a), or drops a copy because
 * its host was killed (O-132c).
 */
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import type { Machine } from '../world/machine.js';
import type { Volume } from '../world/volume.js';

export function abandonedHosts(run: Run): Observer {
  const check = (machine: Machine, volume: Volume, path: string): void => {
    for (const { folder, parent, process, isAbandoned } of machine.hosts) {
      // While it runs, the change may be its own.
      if (folder === undefined || !isAbandoned || !process.isFrozen) continue;
      const [own, root] = machine.locate(folder);
      const guarded =
        parent === machine.process ? /^\/\w+\/(db|index)\// : /^\/(om|scm|datanode)\//;
      if (own !== volume || !path.startsWith(root) || !guarded.test(path.slice(root.length)))
        continue;
      run.fail('metadata copies', `${volume.name}${path} is changed beside an abandoned host`);
    }
  };
  return {
    onLog(machine, _level, message, _error, event) {
      // A member of a cluster may be creating a database, which no new host can take over.
      if (event?.code !== 'metadata-copy-dropped' || run.machines.length > 1) return;
      if (message.includes('(SIGKILL)')) run.fail('metadata copies', `${machine.host}: ${message}`);
    },
    onOpen: (machine, directory) => check(machine, ...machine.locate(`${directory}/`)),
    onCreate: (machine, path) => check(machine, ...machine.locate(path)),
    onGrowth(machine, volume, path) {
      // A write that the host has begun takes effect while it is held.
      if (!/\/(db|index)\b/.test(path)) check(machine, volume, path);
    },
    onRemoval({ machine, volume, path }) {
      if (!path.includes('/rows-')) check(machine, volume, path);
    },
  };
}
