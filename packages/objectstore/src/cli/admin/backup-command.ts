import { open, rename, rm } from 'node:fs/promises';
import type { Command } from 'commander';
import { badArgument, CliError, ExitCode, lineOf } from 'kontiki/cli';
import { dirname, resolve } from 'kontiki/internal';
import type { ObjectStore } from '../../client/object-store.js';
import { verifyBackup } from '../../db/backup-file.js';
import { machineFileSystem } from '../../rpc/file-system.js';
import { type ClientFlags, clientCommand, withStore } from '../client-command.js';
import { ProgressLine, printJson, printLine, sizeText } from '../output.js';

export function addBackupCommand(program: Command): void {
  clientCommand(program, 'backup', 'copy the metadata of a running store, without its blocks')
    .argument('[file]', "a new file; default: the datanodes' own disks")
    .action((file: string | undefined, flags: ClientFlags) =>
      withStore(flags, (store, signal) =>
        file === undefined ? toDisks(store, flags, signal) : toFile(store, file, flags, signal),
      ),
    );
}

async function toDisks({ admin }: ObjectStore, flags: ClientFlags, signal: AbortSignal) {
  const report = await admin.backUpToDisks({ signal });
  const { metadata, index, failures } = report;
  if (failures.length > 0 || metadata.length === 0) process.exitCode = ExitCode.FAILURE;
  if (flags.json) return printJson<'backup'>(report);
  for (const { node, message } of failures) printLine(`error: ${node}: ${message}`);
  printLine(`The OM and the SCM are on the disks of ${metadata.join(', ') || 'no node'}.`);
  printLine(`Datanodes that have stored their block index: ${index.length}.`);
}

/** The file gets its name only when it is whole, durable and verified. */
async function toFile(store: ObjectStore, file: string, flags: ClientFlags, signal: AbortSignal) {
  const fs = machineFileSystem();
  const path = resolve(file);
  if (await fs.exists(path)) throw badArgument(`${path} exists: name a new file`);
  const unfinished = `${path}.${process.pid}.unfinished`;
  // It has the secrets of the access keys.
  const handle = await open(unfinished, 'wx', 0o600).catch((cause) => {
    throw new CliError(`cannot create ${path}: ${lineOf(cause)}`, ExitCode.FAILURE, { cause });
  });
  using progress = new ProgressLine();
  try {
    let bytes = 0;
    for await (const part of store.admin.backup({ signal })) {
      await handle.writeFile(part);
      bytes += part.length;
      progress.show(`Written ${sizeText(bytes)}`);
    }
    await handle.sync();
    const { cluster, createdMs } = await verifyBackup(fs, unfinished);
    await rename(unfinished, path);
    await fs.syncDirectory(dirname(path));
    progress.end();
    if (flags.json) printJson<'backup FILE'>({ path, bytes, clusterId: cluster.id, createdMs });
    else printLine(`${path} (${sizeText(bytes)}) is verified. It holds the secrets of all keys.`);
  } finally {
    await handle.close();
    await rm(unfinished, { force: true });
  }
}
