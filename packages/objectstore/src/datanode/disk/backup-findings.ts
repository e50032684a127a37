/** A repair would free the blocks of the keys that only these backups name (spec: O-30d). */
import { finding, type NodeFinding } from '../../model/findings.js';

export function laterBackupFinding(node: string, path: string): NodeFinding {
  const what = `${node} keeps a backup that has come further than the metadata: ${path}`;
  const next =
    'If keys are missing, stop all nodes, and name that backup with `restore --from`. To ' +
    'continue without its keys, or after that restore, move every *.backup.later out of the store';
  return { ...finding('LaterBackup', { node, path }, what, next), blocksRepair: true };
}

export function uncomparedBackupFinding(node: string, path: string): NodeFinding {
  const what = `${node} cannot read a backup that may have come further than the metadata: ${path}`;
  const next =
    'If keys are missing, repair that drive, and run `kontiki-objectstore backup`, which ' +
    'compares it again. If no key is missing, move that backup out of the store';
  return { ...finding('LaterBackup', { node, path }, what, next), blocksRepair: true };
}
