/** Reads the backups on a disk, which nothing else reads until they are needed (spec: O-136c). */
import type { VirtualFileSystem } from 'kontiki';
import { contentOf } from '../../common/files.js';
import { verifyBackup } from '../../db/backup-file.js';
import {
  brokenCheckpoint,
  isCheckpoint,
  readBackupHeader,
  readFileList,
} from '../../db/checkpoint.js';
import { crc32c } from '../../model/crc.js';

/** One pass over the backups of one disk. */
export class BackupScrub {
  readonly #fs: VirtualFileSystem;
  readonly #pause: (bytes: number) => Promise<void>;
  /** The tables that were found intact. The backups of a disk share most of theirs. */
  readonly #intact = new Set<string>();

  /** `pause` is awaited after each read, and rejects if the node stops. */
  constructor(fs: VirtualFileSystem, pause: (bytes: number) => Promise<void>) {
    this.#fs = fs;
    this.#pause = pause;
  }

  /** Rejects if a file of the backup is missing, cannot be read, or has other bytes. */
  async verify(path: string): Promise<void> {
    const fs = this.#fs;
    if (!(await isCheckpoint(fs, path))) return void (await verifyBackup(fs, path, this.#pause));
    await readBackupHeader(fs, path);
    for (const [database, files] of Object.entries(await readFileList(fs, path))) {
      for (const { name, sizeBytes, isTable, crc } of files) {
        const identity = `${database}/${name} ${sizeBytes} ${crc}`;
        if (this.#intact.has(identity)) continue;
        const found = await this.#read(`${path}/${database}/${name}`);
        // Release 0.4.0 lists no checksums.
        if (found.sizeBytes !== sizeBytes || found.crc !== (crc ?? found.crc)) {
          throw brokenCheckpoint(path, `its file ${database}/${name} fails its checksum`);
        }
        if (isTable) this.#intact.add(identity);
      }
    }
  }

  async #read(path: string): Promise<{ sizeBytes: number; crc: number }> {
    let [sizeBytes, crc] = [0, 0];
    for await (const part of contentOf(this.#fs, path)) {
      sizeBytes += part.length;
      crc = crc32c(part, crc);
      await this.#pause(part.length);
    }
    return { sizeBytes, crc };
  }
}
