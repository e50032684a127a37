/**
 * Lets another thread write the file of a block, although that thread may hang or die at any step
 * (spec: O-110).
 *
 * 1. The block is admitted as a data stream is, which creates its empty file. Beside it the draft
 *    is created, under a name that is never used again.
 * 2. The thread writes the draft, closes it, and sends its checksums.
 * 3. If the block still takes that stream, the draft is renamed over the empty file.
 * 4. The commit fsyncs the file and its name, as that of any stream.
 *
 * A thread that was given up can therefore write only to a file that no row will ever name. After
 * a crash, the sweep of the container removes the draft.
 */
import { type RaftGroupId, type RaftServer, StateMachineException } from 'kontiki';
import { isStoreError, messageOf, StoreError } from '../../model/errors.js';
import { CONTAINER_NOT_OPEN_CLASS, Command, createRequest } from '../../proto/datanode-types.js';
import type { Draft, Drafts } from '../../rpc/datanode/drafts.js';
import type { ShardWrites } from '../coding/shard-writes.js';
import { notOpen } from './admission.js';
import { type BlockSink, openBlockStream, openSink } from './block-stream.js';
import type { LocalWritesDependencies } from './local-writes.js';

type Written = Parameters<Draft['finish']>[0];

export class BlockDrafts implements Drafts {
  readonly #deps: LocalWritesDependencies;
  readonly #server: RaftServer;
  readonly #shards: ShardWrites;

  constructor(dependencies: LocalWritesDependencies, server: RaftServer, shards: ShardWrites) {
    this.#deps = dependencies;
    this.#server = server;
    this.#shards = shards;
  }

  openStream(groupId: RaftGroupId, header: Uint8Array): Promise<Draft> {
    const { environment, containers } = this.#deps;
    const open = (): Promise<BlockSink> => {
      if (this.#server.findDivision(groupId) === undefined) {
        throw new StoreError('Unavailable', `it does not run the pipeline ${groupId.uuid}`);
      }
      return openBlockStream(environment, containers, groupId.uuid, header);
    };
    return this.#open(open, async (sink, { chunks }) => {
      await sink.adoptDraft(chunks);
      const timeoutMs = this.#server.properties.get('kontiki.datastream.server.link.timeout');
      environment.runtime.timers.schedule(timeoutMs, () => this.#cleanUp(sink), true);
    });
  }

  openPiece(containerId: number, localId: number): Promise<Draft> {
    const { environment, containers } = this.#deps;
    const request = createRequest(Command.WriteChunk, containerId, localId);
    const open = (): Promise<BlockSink> =>
      openSink(environment, containers, this.#shards.admit(request), localId);
    return this.#open(open, (sink, { chunks, whole }) =>
      this.#shards.commitDraft({ ...request, chunks, whole }, () => sink.adoptDraft(chunks)),
    );
  }

  async #open(
    open: () => Promise<BlockSink>,
    finish: (sink: BlockSink, written: Written) => Promise<void>,
  ): Promise<Draft> {
    const { environment, containers } = this.#deps;
    const { signal, settings } = environment;
    let opened: BlockSink | undefined;
    try {
      signal.throwIfAborted();
      const sink = await open();
      opened = sink;
      const { container } = sink;
      const { disk } = container;
      if (disk === undefined) throw notOpen(`the disk of container ${container.id} has failed`);
      const path = await sink.createDraft();
      return {
        file: { path, diskPath: disk.path, isUncached: settings.uncachedWrites },
        account: (bytes) => {
          try {
            if (!sink.account(bytes)) throw notOpen(`container ${container.id} is closed`);
          } catch (error) {
            throw failureOf(error);
          }
        },
        finish: async (written) => {
          try {
            signal.throwIfAborted();
            await finish(sink, written);
          } catch (error) {
            this.#cleanUp(sink);
            throw failureOf(error);
          }
        },
        abandon: (error) => {
          // A disk that has failed and returned since is another object, and is not blamed.
          const isNews = error !== undefined && !signal.aborted && container.disk === disk;
          if (isNews) containers.onWriteError(container, error);
          this.#cleanUp(sink);
        },
      };
    } catch (error) {
      if (opened !== undefined) this.#cleanUp(opened);
      throw failureOf(error);
    }
  }

  #cleanUp(sink: BlockSink): void {
    const { signal, tasks } = this.#deps.environment;
    if (!signal.aborted) tasks.add('end a draft', sink.cleanUp());
  }
}

/** A writer goes on elsewhere after either reason. */
function failureOf(error: unknown): StoreError {
  if (isStoreError(error, 'ContainerClosed')) return error;
  if (error instanceof StateMachineException && error.causeClass === CONTAINER_NOT_OPEN_CLASS) {
    return new StoreError('ContainerClosed', error.causeMessage);
  }
  return new StoreError('Unavailable', `this node's datanode cannot write: ${messageOf(error)}`);
}
