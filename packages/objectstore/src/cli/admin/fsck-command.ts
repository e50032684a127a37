import type { Command } from 'commander';
import { badArgument, ExitCode } from 'kontiki/cli';
import type { FsckOptions, FsckReport } from '../../client/fsck/fsck.js';
import type { LostKey } from '../../client/fsck/lost-keys.js';
import type { RepairPlan } from '../../client/fsck/repair.js';
import type { ObjectStore } from '../../client/object-store.js';
import { S3_VOLUME } from '../../model/namespace.js';
import { SNAPSHOT_ROOT } from '../../model/snapshots.js';
import { counted } from '../../model/text.js';
import { type ClientFlags, clientCommand, withStore } from '../client-command.js';
import { ProgressLine, printJson, printLine, sizeText } from '../output.js';
import { redundancyLines, usesCoding } from './redundancy-text.js';

interface FsckFlags extends ClientFlags {
  readonly quick?: boolean;
  readonly resume?: string;
  readonly repair?: boolean;
  readonly yes?: boolean;
  readonly recordLosses?: boolean;
  readonly acceptReadErrors?: boolean;
}

export function addFsckCommand(program: Command): void {
  clientCommand(
    program,
    'fsck',
    'check every copy and piece of every block; exits with 1 on a problem',
  )
    .option('--quick', 'compare the indexes only, without reading the bytes')
    .option('--resume <file>', 'keep the progress in this file, and go on from it if it exists')
    .option('--repair', 'list the leaked space and the lost keys that --yes would delete')
    .option('--yes', 'with --repair, delete them')
    .option('--record-losses', 'with --repair, give up lost keys that a lock or a snapshot keeps')
    .option('--accept-read-errors', 'with --repair, also delete keys that only fail to be read')
    .action((flags: FsckFlags) => {
      if (flags.acceptReadErrors && !flags.repair) {
        throw badArgument('--accept-read-errors is a part of --repair: give both');
      }
      if (flags.recordLosses && !flags.repair) {
        throw badArgument('--record-losses is a part of --repair: give both');
      }
      if (flags.yes && !flags.repair) throw badArgument('--yes confirms --repair: give both');
      if (flags.resume !== undefined && flags.repair) {
        throw badArgument('a repair acts only on what it has just found: leave --resume out');
      }
      return withStore(flags, async (store, signal) => {
        using progress = new ProgressLine();
        const onProgress = (checked: number, total: number): void => {
          progress.show(`Checked ${checked} of ${total} containers`);
          if (checked === total) progress.end();
        };
        const options = { verify: !flags.quick, onProgress, signal };
        await (flags.repair ? repair : check)(store, options, flags);
      });
    });
}

async function check({ admin }: ObjectStore, options: FsckOptions, flags: FsckFlags) {
  const { resumeFsck } = await import('./fsck-resume.js');
  const report = await (flags.resume === undefined
    ? admin.fsck(options)
    : resumeFsck(admin.cluster, options, flags.resume));
  if (!report.isHealthy) process.exitCode = ExitCode.FAILURE;
  if (flags.json) return printJson<'fsck'>(report);
  const status = await admin.status({ signal: options.signal });
  const isCoded = status.storage !== undefined && usesCoding(status.storage);
  if (isCoded) for (const line of redundancyLines(status)) printLine(line);
  printFsck(report, flags.quick === true, isCoded);
}

const isEmpty = ({ leakedBlocks, lostKeys, paths }: RepairPlan): boolean =>
  leakedBlocks + lostKeys.length + paths.length === 0;

async function repair({ admin }: ObjectStore, options: FsckOptions, flags: FsckFlags) {
  const confirm = (plan: RepairPlan): boolean => {
    if (!flags.json) printPlan(plan);
    if (!flags.json && !flags.acceptReadErrors) printReadErrorAdvice(plan.lostKeys);
    if (!flags.json && flags.recordLosses && plan.lostKeys.length > 0) {
      printLine('Of the lost keys that must stay, it deletes what is left of their lost blocks.');
    }
    return flags.yes === true;
  };
  const { recordLosses: recordsLosses, acceptReadErrors: acceptsReadErrors } = flags;
  const report = await admin.repair({ ...options, confirm, recordsLosses, acceptsReadErrors });
  if (!report.isDone && !isEmpty(report)) process.exitCode = ExitCode.FAILURE;
  if (flags.json) printJson<'fsck --repair'>(report);
  else if (report.recordedBlocks) {
    const blocks = counted(report.recordedBlocks, 'block');
    printLine(
      `Repaired. The loss of ${blocks} is recorded, and \`fsck\` lists the keys that stay.`,
    );
  } else if (report.lockedKeys) printLocked(report.lockedKeys);
  else if (report.isDone && isEmpty(report)) printLine('Done.');
  else if (report.isDone) printLine('Repaired. Blocks are freed in the background.');
  else if (isEmpty(report)) printLine('If `status` advises a repair, repeat it with --yes.');
  else printLine('Nothing was changed. To repair the store, repeat the command with --yes.');
  if (flags.quick && !flags.json)
    printLine('With --quick, a repair may miss keys that are corrupt.');
}

function printLocked(count: number): void {
  printLine(`Repaired, but object lock or snapshots keep ${counted(count, 'lost key')}.`);
  printLine(
    'Unless a disk with their data may yet return, repeat the repair with --record-losses. ' +
      'That keeps the keys, deletes what is left of their lost blocks, and ends the error.',
  );
}

function printPlan(plan: RepairPlan): void {
  const { lostKeys, paths, leakedBlocks, leakedBytes } = plan;
  printLost(lostKeys);
  for (const { node, path } of paths) printLine(`not accounted for on ${node}: ${path}`);
  const blocks = `${counted(leakedBlocks, 'block')} that no key names (${sizeText(leakedBytes)})`;
  const parts = lostKeys.filter(({ part }) => part !== undefined).length;
  const lostParts = parts > 0 ? `, ${counted(parts, 'lost part')} of unfinished uploads` : '';
  const keys = `${counted(lostKeys.length - parts, 'lost key')}${lostParts}`;
  const all = `${keys}, ${counted(paths.length, 'path')} and ${blocks}`;
  printLine(isEmpty(plan) ? 'There is nothing to delete.' : `A repair permanently deletes ${all}.`);
  printSnapshotAdvice(lostKeys);
}

function printSnapshotAdvice(lostKeys: readonly LostKey[]): void {
  if (!lostKeys.some(({ key }) => key.startsWith(SNAPSHOT_ROOT))) return;
  printLine(
    'A repair leaves the lost keys of a snapshot, and a restore would bring them back ' +
      'unreadable. With --record-losses they no longer count as a problem.',
  );
}

function printReadErrorAdvice(lostKeys: readonly LostKey[]): void {
  if (lostKeys.every(({ readError }) => readError === undefined)) return;
  printLine(
    'The unreadable keys may be intact. Correct the owner and the permissions of their files, or ' +
      'check the drives and their cables. A repair deletes them only with --accept-read-errors.',
  );
}

function printLost(lostKeys: readonly LostKey[]): void {
  for (const key of lostKeys) {
    const name = `${key.part ? 'part' : 'key'}: ${nameOf(key)}`;
    printLine(key.readError ? `unreadable ${name}: ${key.readError}` : `lost ${name}`);
  }
}

function nameOf({ volume, bucket, key, versionId, part }: LostKey): string {
  let version = versionId === 'null' ? '' : ` (version ${versionId})`;
  if (part) version = ` (part ${part.partNumber} of the unfinished upload ${part.uploadId})`;
  return `${volume === S3_VOLUME ? '' : `/${volume}/`}${bucket}/${key}${version}`;
}

function printFsck(report: FsckReport, isQuick: boolean, isCoded: boolean): void {
  const { containers, blocks, bytes, replicas, pendingBlocks, counts, problems } = report;
  for (const { kind, containerId, localId, node, detail } of problems) {
    const block = localId === undefined ? '' : `, block ${localId}`;
    printLine(`${kind}: container ${containerId}${block}${node ? ` on ${node}` : ''}: ${detail}`);
  }
  printLost(report.lostKeys);
  for (const key of report.recordedLosses ?? []) printLine(`recorded as lost: ${nameOf(key)}`);
  printLine(
    `Checked ${blocks} blocks (${sizeText(bytes)}) in ${containers} containers; ` +
      `${pendingBlocks} more are being written, or wait for their deletion.`,
  );
  if (report.isHealthy) {
    const copies =
      replicas === 1 ? 'its one replica' : `${replicas} ${isQuick ? '' : 'intact '}replicas`;
    const each = isCoded ? `all its pieces${isQuick ? '' : ' intact'}, or ${copies}` : copies;
    printLine(`Every block has ${each}, and no block has leaked.`);
    if (isQuick) printLine('No block was read. Without --quick their checksums are verified.');
    return;
  }
  const found = Object.entries(counts).filter(([, count]) => count > 0);
  printLine(`Problems: ${found.map(([kind, count]) => `${count} ${kind}`).join(', ')}.`);
  if (counts.lost > 0) {
    printLine(
      `${counted(report.lostKeyCount, 'key')} cannot be read. Bring back the nodes and disks ` +
        'that `status` names, and write off the disks that are lost, which may bring earlier ' +
        'copies back. If none is away, upload these keys again, or run `fsck --repair`.',
    );
    printReadErrorAdvice(report.lostKeys);
    printSnapshotAdvice(report.lostKeys);
    if (report.lostKeys.some(({ part }) => part !== undefined)) {
      printLine(
        'Send a lost part again before its upload is completed, or the object is lost too.',
      );
    }
  }
  if (counts.leaked > 0) printLine('`fsck --repair` frees the blocks that no key names.');
  if (isQuick && counts.corrupt > 0) printLine('Run `fsck` without --quick to find the keys.');
  if (counts.underReplicated + counts.unreachable > 0) {
    const repair = isCoded
      ? 'Pieces and replicas are rebuilt while their block can be read'
      : 'Replicas are repaired while an intact one exists';
    printLine(`${repair}. \`status\` names the nodes and disks that are down, if any.`);
  }
}
