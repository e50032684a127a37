import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import { ExitCode } from 'kontiki/cli';
import type { ObjectStore } from '../../client/object-store.js';
import { siteText } from '../../client/status/site-findings.js';
import type { ClusterStatus } from '../../client/status/status.js';
import { hasCode } from '../../model/findings.js';
import { counted, durationText } from '../../model/text.js';
import type { GroupMembers } from '../../rpc/api/group-api.js';
import type { DiskReport } from '../../rpc/api/heartbeat-api.js';
import { integer } from '../arguments.js';
import { type ClientFlags, clientCommand, withStore } from '../client-command.js';
import { printJson, printLine, printTable, sizeText } from '../output.js';
import { findingLines } from './findings-text.js';
import { placementLines } from './placement-text.js';
import { redundancyLines, usesCoding } from './redundancy-text.js';
import { stopCheckLines } from './stop-check-text.js';

type GateFlags = ClientFlags & { readonly wait?: number };

export function addStatusCommands(program: Command): void {
  clientCommand(
    program,
    'status',
    'show nodes, space and problems; exits with 1 on an error',
  ).action((flags: ClientFlags) =>
    withStore(flags, async (store, signal) => {
      const status = await store.admin.status({ signal });
      if (flags.json) printJson<'status'>(status);
      else printStatus(status);
      const hasError = status.findings.some(({ severity }) => severity === 'error');
      if (hasError) process.exitCode = ExitCode.FAILURE;
    }),
  );
  clientCommand(program, 'safe-to-stop', 'exits with 0 if a node may be stopped or wiped now')
    .argument('[node]', 'its address, or the start of its id; default: any one node')
    .option('--wait <seconds>', 'wait this long for it to become safe', integer(0, 7 * 86_400))
    .action((node: string | undefined, flags: GateFlags) =>
      withStore(flags, (store, signal) => safeToStop(store, node, flags, signal)),
    );
}

async function safeToStop(
  store: ObjectStore,
  node: string | undefined,
  flags: GateFlags,
  signal: AbortSignal,
): Promise<void> {
  const deadlineMs = performance.now() + (flags.wait ?? 0) * 1000;
  for (let printed = ''; ; await sleep(1000, undefined, { signal })) {
    const check = await store.admin.checkStop({ node, signal });
    const isLast = check.isSafe || performance.now() >= deadlineMs;
    if (flags.json) {
      if (isLast) printJson<'safe-to-stop'>(check);
    } else {
      const hasNews = check.reasons.join() !== printed;
      for (const line of stopCheckLines(check, { node, isLast, hasNews })) printLine(line);
    }
    printed = check.reasons.join();
    if (!isLast) continue;
    if (!check.isSafe) process.exitCode = ExitCode.FAILURE;
    return;
  }
}

function memberText(group: GroupMembers | undefined, id: string): string {
  if (group === undefined) return '?';
  if (group.leaderId === id) return 'leader';
  if (!group.members.some((member) => member.id === id)) return '-';
  const { isVoter = true, health = 'healthy' } = group.states?.find((one) => one.id === id) ?? {};
  return (isVoter ? 'member' : 'listener') + (health === 'healthy' ? '' : `, ${health}`);
}

/** The lag in log entries of the OM or the SCM, the clock, and the release. */
function healthCells({ om, scm, nodes }: ClusterStatus, id: string): string[] {
  const lags = [om, scm].flatMap((group) => group?.states?.find((one) => one.id === id)?.lag ?? []);
  const node = nodes?.find((one) => one.id === id);
  const seconds = Math.round((node?.clockOffsetMs ?? Number.NaN) / 100) / 10;
  const clock = Number.isNaN(seconds) ? '-' : `${seconds < 0 ? '' : '+'}${seconds.toFixed(1)} s`;
  const release = node === undefined ? '-' : (node.release ?? 'earlier');
  return [lags.length === 0 ? '-' : `${Math.max(...lags)}`, clock, release];
}

function printStatus(status: ClusterStatus): void {
  const { clusterId, om, scm, storage, backupMs, findings } = status;
  printLine(`Cluster ${clusterId}`);
  if (om !== undefined) {
    const content = `${counted(om.buckets, 'bucket')}, ${counted(om.keys, 'key')}`;
    printLine(`${content}, ${sizeText(om.usedBytes)}`);
    const uploads = counted(om.multipartUploads, 'unfinished multipart upload');
    const expiry = om.abandonedUploadMs
      ? `Abandoned ones end after ${durationText(om.abandonedUploadMs)}`
      : 'To end abandoned ones after a day, start with --set om.abandonedUploadMs=86400000';
    if (om.multipartUploads > 0) printLine(`${uploads}. ${expiry}`);
  }
  if (storage !== undefined) {
    const { containers, pipelines, replicas, repairs } = storage;
    const [title, lacking, mending] = usesCoding(storage)
      ? ['Replicas of data that is not coded', 'degraded', 'being rebuilt']
      : ['Replicas', 'under-replicated', 'being copied'];
    printLine(
      `${title}: ${replicas}. Pipelines: ${pipelines.length}. Containers: ${containers.total} ` +
        `(${containers.underReplicated} ${lacking}, ${containers.missing} missing, ` +
        `${repairs.length} ${mending})`,
    );
    if (usesCoding(storage)) for (const line of redundancyLines(status)) printLine(line);
  }
  for (const { name, backlog, dropped } of status.webhooks ?? []) {
    printLine(`Webhook ${name}: backlog ${backlog}, dropped ${dropped}`);
  }
  const isUnexamined = findings.some((one) => hasCode(one, 'NodeBusy', 'NodeUnreachable'));
  const none = status.nodes?.length === 0 || isUnexamined ? 'unknown' : 'none yet';
  printLine(`Last backup on the disks: ${backupMs ? new Date(backupMs).toISOString() : none}`);
  if (status.site !== undefined) printLine(siteText(status.site));
  for (const line of placementLines(status)) printLine(line);
  const zoneOf = (id: string): string | undefined =>
    [...(storage?.nodes ?? []), ...(status.nodes ?? [])].find((one) => one.id === id)?.zone;
  const all = [...(om?.members ?? []), ...(scm?.members ?? []), ...(storage?.nodes ?? [])];
  const hasZones = all.some(({ id }) => zoneOf(id) !== undefined);
  const rows = [...new Map(all.map(({ id, address }) => [id, address]))].map(([id, address]) => {
    const node = storage?.nodes.find((one) => one.id === id);
    const sum = (bytesOf: (disk: DiskReport) => number): string =>
      node === undefined ? '-' : sizeText(node.disks.reduce((all, disk) => all + bytesOf(disk), 0));
    const service = node?.service === 'inService' ? '' : `, ${node?.service}`;
    const pause = node?.maintenanceUntilMs === undefined ? '' : ', in maintenance';
    const datanode = node === undefined ? '-' : node.health + service + pause;
    const groups = [memberText(om, id), memberText(scm, id)];
    const space = [
      sum((disk) => disk.usedBytes),
      sum((disk) => (disk.isEmptying ? 0 : disk.freeBytes)),
    ];
    const more = [...healthCells(status, id), ...(hasZones ? [zoneOf(id) ?? '-'] : [])];
    return [address, id.slice(0, 8), ...groups, datanode, ...space, ...more];
  });
  printLine();
  const titles = ['NODE', 'ID', 'OM', 'SCM', 'DATANODE', 'USED', 'FREE', 'LAG', 'CLOCK', 'RELEASE'];
  printTable([hasZones ? [...titles, 'ZONE'] : titles, ...rows.sort()]);
  printLine();
  for (const line of findingLines(findings)) printLine(line);
}
