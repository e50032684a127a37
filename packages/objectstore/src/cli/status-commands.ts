import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import { ExitCode } from 'kontiki/cli';
import type { FsckReport } from '../client/fsck.js';
import type { ObjectStore } from '../client/object-store.js';
import type { ClusterStatus } from '../client/status.js';
import { S3_VOLUME } from '../model/namespace.js';
import { counted } from '../model/text.js';
import type { GroupMembers } from '../rpc/group-api.js';
import { integer } from './arguments.js';
import { type ClientFlags, clientCommand, withStore } from './client-command.js';
import { printJson, printLine, printTable, sizeText } from './output.js';

type GateFlags = ClientFlags & { readonly wait?: number };

export function addStatusCommands(program: Command): void {
  clientCommand(
    program,
    'status',
    'show nodes, space and problems; exits with 1 on an error',
  ).action((flags: ClientFlags) =>
    withStore(flags, async (store, signal) => {
      const status = await store.admin.status({ signal });
      (flags.json ? printJson : printStatus)(status);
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
  clientCommand(program, 'fsck', 'check every replica of every block; exits with 1 on a problem')
    .option('--quick', 'compare the indexes only, without reading the bytes')
    .action((flags: ClientFlags & { readonly quick?: boolean }) =>
      withStore(flags, async (store, signal) => {
        const report = await store.admin.fsck({ verify: !flags.quick, signal });
        if (flags.json) printJson(report);
        else printFsck(report, flags.quick === true);
        if (!report.isHealthy) process.exitCode = ExitCode.FAILURE;
      }),
    );
}

async function safeToStop(
  store: ObjectStore,
  node: string | undefined,
  flags: GateFlags,
  signal: AbortSignal,
): Promise<void> {
  const deadlineMs = performance.now() + (flags.wait ?? 0) * 1000;
  for (let told = ''; ; await sleep(1000, undefined, { signal })) {
    const check = await store.admin.checkStop({ node, signal });
    const isLast = check.isSafe || performance.now() >= deadlineMs;
    if (flags.json && isLast) printJson(check);
    if (!flags.json && check.reasons.join() !== told) {
      for (const reason of check.reasons) printLine(`${isLast ? 'no' : 'not yet'}: ${reason}`);
    }
    told = check.reasons.join();
    if (!isLast) continue;
    if (!check.isSafe) process.exitCode = ExitCode.FAILURE;
    if (flags.json) return;
    if (check.isSafe) printLine(`${node ?? 'Any one node'} may be stopped or wiped now.`);
    else printLine(`Do not stop or wipe ${node ?? 'a node'} now. \`status\` says what to do.`);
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

function printStatus({ clusterId, om, scm, storage, findings }: ClusterStatus): void {
  printLine(`Cluster ${clusterId}`);
  if (om !== undefined) {
    printLine(`${om.buckets} buckets, ${om.keys} keys, ${sizeText(om.usedBytes)}`);
  }
  if (storage !== undefined) {
    const { containers, pipelines, replicas, repairs } = storage;
    printLine(
      `Replicas: ${replicas}. Pipelines: ${pipelines.length}. Containers: ${containers.total} ` +
        `(${containers.underReplicated} under-replicated, ${containers.missing} missing, ` +
        `${repairs.length} being copied)`,
    );
  }
  const all = [...(om?.members ?? []), ...(scm?.members ?? []), ...(storage?.nodes ?? [])];
  const rows = [...new Map(all.map(({ id, address }) => [id, address]))].map(([id, address]) => {
    const node = storage?.nodes.find((one) => one.id === id);
    const sum = (field: 'usedBytes' | 'freeBytes'): string =>
      node === undefined
        ? '-'
        : sizeText(node.disks.reduce((total, disk) => total + disk[field], 0));
    const service = node?.service === 'inService' ? '' : `, ${node?.service}`;
    const datanode = node === undefined ? '-' : node.health + service;
    const groups = [memberText(om, id), memberText(scm, id)];
    return [address, id.slice(0, 8), ...groups, datanode, sum('usedBytes'), sum('freeBytes')];
  });
  printLine();
  printTable([['NODE', 'ID', 'OM', 'SCM', 'DATANODE', 'USED', 'FREE'], ...rows.sort()]);
  printLine();
  for (const { severity, what, next } of findings) {
    printLine(`${severity}: ${what}`);
    printLine(`  next: ${next}`);
  }
  if (findings.length === 0) printLine('No problems found.');
}

function printFsck(report: FsckReport, isQuick: boolean): void {
  const { containers, blocks, bytes, replicas, pendingBlocks, counts, problems } = report;
  for (const { kind, containerId, localId, node, detail } of problems) {
    const block = localId === undefined ? '' : `, block ${localId}`;
    printLine(`${kind}: container ${containerId}${block}${node ? ` on ${node}` : ''}: ${detail}`);
  }
  for (const { volume, bucket, key, versionId } of report.lostKeys) {
    const version = versionId === 'null' ? '' : ` (version ${versionId})`;
    printLine(`lost key: ${volume === S3_VOLUME ? '' : `/${volume}/`}${bucket}/${key}${version}`);
  }
  printLine(
    `Checked ${blocks} blocks (${sizeText(bytes)}) in ${containers} containers; ` +
      `${pendingBlocks} more are being written or deleted.`,
  );
  if (report.isHealthy) {
    const each =
      replicas === 1 ? 'its one replica' : `${replicas} ${isQuick ? '' : 'intact '}replicas`;
    printLine(`Every block has ${each}, and no space has leaked.`);
    if (isQuick) printLine('No block was read. Without --quick their checksums are verified.');
    return;
  }
  const found = Object.entries(counts).filter(([, count]) => count > 0);
  printLine(`Problems: ${found.map(([kind, count]) => `${count} ${kind}`).join(', ')}.`);
  if (counts.lost > 0) {
    printLine(
      `${counted(report.lostKeyCount, 'key')} cannot be read. Start the nodes that are down, ` +
        'with their disks. If all run, upload these keys again, or delete them.',
    );
  }
  if (isQuick && counts.corrupt > 0) printLine('Run `fsck` without --quick to find the keys.');
  if (counts.underReplicated + counts.unreachable > 0) {
    printLine('Start the nodes that are down. Replicas are repaired while an intact one exists.');
  }
}
