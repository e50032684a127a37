import type { DataStreamSink, Logger } from 'kontiki';
import { MAX_BLOCK_BYTES } from '../../model/blocks.js';
import type { RunningChecksums } from '../../model/checksums.js';
import { decodeRequest, splitFrame } from '../../proto/datanode-request.js';
import { Command, commandName, type DatanodeRequest } from '../../proto/datanode-types.js';
import { nameOf } from '../../rpc/datanode/reads.js';
import type { Environment } from '../environment.js';
import type { Container } from '../storage/container.js';
import type { ContainerSet } from '../storage/container-set.js';
import type { OpenBlock } from '../storage/open-block.js';
import { checkIds, notOpen, refusal, writableContainer } from './admission.js';

/** Ozone's client ends a stream with a copy of its last PutBlock, which is cut off again. */
const MAX_TRAILER_BYTES = 1024 * 1024 + 4;

interface StreamTarget {
  readonly environment: Environment;
  readonly containers: ContainerSet;
  readonly container: Container;
  readonly localId: number;
  readonly block: OpenBlock;
  readonly stream: RunningChecksums;
}

/** Writes a data stream to a block's file. Only a PutBlock through Raft commits the bytes. */
export class BlockSink implements DataStreamSink {
  readonly #target: StreamTarget;

  constructor(target: StreamTarget) {
    this.#target = target;
  }

  write(data: Uint8Array, offset: number): Promise<void> {
    return this.writev([data], offset);
  }

  async writev(parts: readonly Uint8Array[], offset: number): Promise<void> {
    const { environment, containers, container, block, stream } = this.#target;
    const { id, disk, row } = container;
    const length = parts.reduce((sum, part) => sum + part.length, 0);
    if (offset + length > MAX_BLOCK_BYTES + MAX_TRAILER_BYTES) {
      throw refusal(`a block has at most ${MAX_BLOCK_BYTES} bytes`);
    }
    if (disk === undefined || disk.isExhausted) {
      throw notOpen(`the disk of container ${id} is full or has failed`);
    }
    // The PutBlock will be refused, unless it came before and this is its trailer.
    if (row.state !== 'open') return;
    disk.consume(length);
    environment.metrics.written.increment(length);
    try {
      await block.appendToStream(stream, parts);
    } catch (error) {
      containers.onWriteError(container, error);
      throw error;
    }
  }

  /** Nothing of a stream counts before its PutBlock, which fsyncs it. */
  sync(): void {}

  close(): void {}

  async cleanUp(): Promise<void> {
    const { container, localId, block, stream } = this.#target;
    const isCurrent = container.openBlocks.get(localId) === block;
    if (!isCurrent || !block.endStream(stream)) return;
    // A repair may have put the block there since. If not, the container's sweep removes the file.
    if (container.row.state !== 'open') return;
    await block.remove();
    if (block.heldEnd === 0 && block.logged === undefined) {
      container.openBlocks.delete(localId);
    }
  }
}

/** Raft warns of every failed stream, but one for a container that has just closed is routine. */
export function withRoutineRefusals(logger: Logger): Logger {
  return {
    isEnabled: (level) => logger.isEnabled(level),
    log(level, message, fields) {
      const isRoutine = level === 'warn' && /data stream .* container \d+ is closed$/.test(message);
      if (!isRoutine) logger.log(level, message, fields);
      else if (logger.isEnabled('debug')) logger.log('debug', message, fields);
    },
  };
}

/** Throws unless the message is a StreamInit. */
export function parseStreamHeader(message: Uint8Array): DatanodeRequest {
  const request = decodeRequest(splitFrame(message).header);
  if (request.command !== Command.StreamInit) {
    throw refusal(`the command ${commandName(request.command)} does not open a data stream`);
  }
  checkIds(request);
  return request;
}

/** Accepts a data stream for a block that has no bytes yet. */
export async function openBlockStream(
  environment: Environment,
  containers: ContainerSet,
  pipelineId: string,
  header: Uint8Array,
): Promise<BlockSink> {
  const request = parseStreamHeader(header);
  const { localId } = request;
  const container = writableContainer(containers, pipelineId, request);
  const isUsed = container.openBlocks.has(localId) || container.proposed.has(localId);
  if (isUsed || container.find(localId) !== undefined) {
    throw notOpen(`${nameOf(request)} was written or deleted before`);
  }
  const block = container.openBlock(localId);
  const stream = await block.openStream().catch((error) => {
    containers.onWriteError(container, error);
    throw error;
  });
  return new BlockSink({ environment, containers, container, localId, block, stream });
}
