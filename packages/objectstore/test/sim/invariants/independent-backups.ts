/** A backup has sectors of its own (O-136): none of its files is a file of the live metadata. */
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';

export function independentBackups(run: Run): Observer {
  return {
    onRenamed(machine, from, to) {
      if (!from.endsWith('/backups/unfinished')) return;
      const [{ tree }, backup] = machine.locate(to);
      const files = [...tree.files()];
      const isOwn = (path: string): boolean => path.startsWith(`${backup}/`);
      const own = new Set(files.flatMap(([path, file]) => (isOwn(path) ? file : [])));
      const [shared] =
        files.find(([path, file]) => own.has(file) && !/\/backups\//.test(path)) ?? [];
      if (shared === undefined) return;
      run.fail('independent backups', `${to} on ${machine.host} shares the file ${shared}`);
    },
  };
}
