/**
 * Keeps the files of a LevelDB database as they are at one moment, by hard links (spec: O-136).
 *
 * The links stay until the next checkpoint. So that one knows which tables are new, and can verify
 * those that were compacted since: LevelDB gives what it has read from them valid checksums.
 */
import { codeOf, namesIn } from '../../../common/files.js';
import { type StoreFileSystem, tryLink } from '../../../rpc/file-system.js';
import { corruption } from '../../records.js';
import type { CheckpointFile } from '../types.js';
import { checkFile, checkTable, forEachFile } from './files.js';
import { inspectLogs } from './inspect.js';
import { logsOf, type Manifest, readManifest } from './manifest.js';

const isTable = (name: string): boolean => name.endsWith('.ldb');

export class CheckpointLinks {
  readonly #fs: StoreFileSystem;
  readonly #source: string;
  readonly #folder: string;
  /** By the name of each table that is yet to be verified: whether the database still has it. */
  readonly #unverified = new Map<string, boolean>();

  constructor(fs: StoreFileSystem, source: string, folder: string) {
    this.#fs = fs;
    this.#source = source;
    this.#folder = folder;
  }

  /** Between two batches. `others` are files of ours. None are returned without hard links. */
  async renew(others: readonly string[]): Promise<CheckpointFile[]> {
    await this.#fs.mkdir(this.#folder, { recursive: true });
    for (let manifest = await readManifest(this.#fs, this.#source); ; ) {
      try {
        return await this.#link(manifest, others);
      } catch (error) {
        // A compaction records its end before it removes a file.
        const later = await readManifest(this.#fs, this.#source);
        const isMissing = codeOf((error as Error).cause) === 'ENOENT';
        if (!isMissing || later.file.length === manifest.file.length) throw error;
        manifest = later;
      }
    }
  }

  /** False if no table was left. A corrupt one stays, and fails each later checkpoint too. */
  async verifyNext(): Promise<boolean> {
    const [[name, isCurrent] = []] = this.#unverified;
    if (name === undefined) return false;
    await checkTable(this.#fs, this.#folder, name);
    if (!isCurrent) await this.#fs.unlink(`${this.#folder}/${name}`);
    this.#unverified.delete(name);
    return true;
  }

  async #link(manifest: Manifest, others: readonly string[]): Promise<CheckpointFile[]> {
    const [fs, source, folder] = [this.#fs, this.#source, this.#folder];
    const link = (name: string) =>
      checkFile(source, name, (path) => fs.link(path, `${folder}/${name}`));
    const linked = new Set(await namesIn(fs, folder));
    for (const name of linked) {
      if (!isTable(name) && name !== 'witness') await fs.unlink(`${folder}/${name}`);
    }
    if (!(await tryLink(fs, `${source}/CURRENT`, `${folder}/CURRENT`))) return [];
    // After the loss of its last edit, LevelDB would overwrite the tables which that one adds.
    const file = await fs.open(`${source}/${manifest.name}`, 'r+');
    await file.datasync().finally(() => file.close());

    const logs = await logsOf(fs, source, manifest);
    await forEachFile([manifest.name, ...logs, ...others], link);
    await forEachFile(manifest.tables, async ({ name }) => {
      if (linked.delete(name)) return;
      await link(name);
      this.#unverified.set(name, true);
    });
    for (const name of [...linked].filter(isTable)) this.#unverified.set(name, false);
    const { tornLog } = await inspectLogs(fs, folder, manifest);
    if (tornLog !== undefined) throw corruption(source, `its file ${tornLog} fails a checksum`);

    const files = manifest.tables.map(({ name, sizeBytes }) => ({
      name,
      sizeBytes,
      isTable: true,
    }));
    for (const name of ['CURRENT', ...logs, ...others]) {
      files.push({
        name,
        sizeBytes: (await fs.stat(`${folder}/${name}`)).sizeBytes,
        isTable: false,
      });
    }
    return [...files, { name: manifest.name, sizeBytes: manifest.file.length, isTable: false }];
  }
}
