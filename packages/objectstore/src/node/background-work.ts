/** The work that needs several roles. Most of it is only for the leader of the OM or the SCM. */
import type { Finding } from '../model/findings.js';
import { DEFAULT_OM_SETTINGS } from '../om/index.js';
import type { DatanodeRole, ServiceRole } from '../rpc/role.js';
import { Auditor } from './health/auditor.js';
import { leads } from './health/leadership.js';
import { BackupRounds } from './recovery/backup-rounds.js';
import type { Resources } from './resources.js';
import type { RoleEnvironment } from './roles.js';
import { type LevelWatch, watchLevel } from './startup/level-watch.js';

export interface BackgroundWork {
  readonly levels: LevelWatch;
  readonly findings: readonly Finding[];
}

export function startBackgroundWork(
  environment: RoleEnvironment,
  { om, scm, datanode }: { om?: ServiceRole; scm?: ServiceRole; datanode?: DatanodeRole },
  resources: Resources,
): BackgroundWork {
  const { options, client, runtime, logger, scheduler, record } = environment;
  const shared = { client, runtime, logger };
  const directory = om === undefined ? environment.directory : undefined;
  const levels = resources.add('level watch', watchLevel({ ...shared, directory, datanode }));
  const parts: Pick<BackgroundWork, 'findings'>[] = [];
  if (scm !== undefined) {
    const task = scheduler.task('inventory');
    const auditor = new Auditor({ ...shared, task, isLeader: () => leads(scm) });
    parts.push(resources.add('auditor', auditor));
  }
  const intervalMs = options.om?.settings?.backupIntervalMs ?? DEFAULT_OM_SETTINGS.backupIntervalMs;
  if (om !== undefined && intervalMs) {
    const latest = async () => await datanode?.backups.latest();
    const [{ address }, task] = [record, scheduler.task('backup')];
    const rounds = { ...shared, task, address, intervalMs, latest, isLeader: () => leads(om) };
    parts.push(resources.add('backups', new BackupRounds(rounds)));
  }
  return {
    levels,
    get findings() {
      return parts.flatMap(({ findings }) => findings);
    },
  };
}
