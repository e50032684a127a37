import type { VirtualFile } from 'kontiki';
import { codeOf } from '../../common/files.js';
import { lengthOf } from '../../model/checksums.js';
import { isStoreError, messageOf, StoreError } from '../../model/errors.js';
import { encodeRequest } from '../../proto/datanode-request.js';
import { Command, createRequest } from '../../proto/datanode-types.js';
import type { Channel } from '../../rpc/channel.js';
import type { Draft } from '../../rpc/datanode/drafts.js';
import type { StoreFileSystem } from '../../rpc/file-system.js';
import type { DatanodeApi, FileFailure, OpenDraft } from './protocol.js';

export type DatanodeChannel = Pick<Channel<unknown, DatanodeApi>, 'call' | 'notify'>;

/** A gateway thread's side of a `Draft`. One call at a time; after a failure it is abandoned. */
export class DraftWriter {
  readonly #draft: OpenDraft;
  readonly #channel: DatanodeChannel;
  readonly #fs: Pick<StoreFileSystem, 'open'>;
  #file: Promise<VirtualFile> | undefined;
  #length = 0;
  #isOver = false;

  constructor(draft: OpenDraft, channel: DatanodeChannel, fs: Pick<StoreFileSystem, 'open'>) {
    this.#draft = draft;
    this.#channel = channel;
    this.#fs = fs;
  }

  get length(): number {
    return this.#length;
  }

  append(parts: readonly Uint8Array[]): Promise<void> {
    const { id, path, isUncached } = this.#draft;
    const bytes = parts.reduce((sum, part) => sum + part.length, 0);
    const write = async (): Promise<void> => {
      // It must not create the file, which the datanode may have removed with its container.
      this.#file ??= this.#fs.open(path, 'r+');
      const file = await this.#file;
      if (isUncached && file.writeUncached) await file.writeUncached(parts, this.#length);
      else await file.writev(parts, this.#length);
    };
    return this.#step(async () => {
      // The parts are in use until the write has ended, whatever the datanode replies.
      const steps = [write(), this.#channel.call('account', { id, bytes })];
      for (const step of await Promise.allSettled(steps)) {
        if (step.status === 'rejected') throw step.reason;
      }
      this.#length += bytes;
    });
  }

  /** Closes the file until the next `append`. */
  rest(): Promise<void> {
    return this.#step(() => this.#closeFile());
  }

  async finish({ chunks, whole }: Parameters<Draft['finish']>[0]): Promise<void> {
    await this.rest();
    // A WriteChunk lists its chunks only together with `whole`.
    const command = whole === undefined ? Command.PutBlock : Command.WriteChunk;
    const attached = encodeRequest({ ...createRequest(command, 0), chunks, whole });
    await this.#step(() => {
      // The datanode commits these checksums without a look at the file.
      if (lengthOf(chunks) !== this.#length) {
        throw new StoreError('Internal', `the checksums of ${this.#draft.path} cover other bytes`);
      }
      return this.#channel.call('finish', { id: this.#draft.id, attached });
    });
    this.#isOver = true;
  }

  abandon(): void {
    this.#end(undefined);
  }

  async #step(work: () => Promise<void>): Promise<void> {
    if (this.#isOver) throw new StoreError('Unavailable', `${this.#draft.path} was given up`);
    try {
      await work();
    } catch (error) {
      const isOfFile = !isStoreError(error);
      const message = messageOf(error);
      this.#end(isOfFile ? { message, code: String(codeOf(error) ?? '') } : undefined);
      if (!isOfFile) throw error;
      const text = `cannot write to ${this.#draft.diskPath}: ${message}`;
      throw new StoreError('Unavailable', text, { cause: error });
    }
  }

  #end(failure: FileFailure | undefined): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#channel.notify('abandon', { id: this.#draft.id, failure });
    // The file is being removed, so a failure to close it loses nothing.
    this.#closeFile().catch(() => undefined);
  }

  async #closeFile(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await (await file)?.close();
  }
}
