/** Chooses what a read-only stream sends (spec: wire-netty B14). */

import { exceptionCaseOf } from '../../proto/convert/index.js';
import { isDataStream } from '../../proto/wire/index.js';
import {
  IllegalStateException,
  ServerNotReadyException,
  UnsupportedOperationException,
} from '../../protocol/exceptions.js';
import { DUMMY_CONTENT, type RaftClientRequest } from '../../protocol/requests.js';
import type { DataStreamSource } from '../../statemachine/stream-api.js';
import type { GroupStreams } from './group-streams.js';
import type { ReadSender } from './read-sender.js';
import { decodeFetch } from './stream-fetcher.js';
import type { DataStreamResolver, StreamGroup } from './types.js';

/** Throws when the group takes no streams, or none yet. */
export function streamsOf(group: StreamGroup): GroupStreams {
  if (group.dataStreams !== undefined) return group.dataStreams;
  if (group.stateMachine.streamApi !== undefined) {
    throw new ServerNotReadyException(`${group.groupId} is not running`);
  }
  throw new UnsupportedOperationException(`the state machine of ${group.groupId} has no streamApi`);
}

function transfer(
  sender: ReadSender,
  streams: GroupStreams,
  open: () => DataStreamSource,
): Promise<void> {
  return streams.track(sender.transfer({ open, run: streams.run, signal: streams.signal }));
}

/** Serves a client's read. Rejects with what the client is to be told. */
export async function serveQuery(
  sender: ReadSender,
  request: RaftClientRequest,
  groupOf: () => StreamGroup,
  resolver: DataStreamResolver | undefined,
): Promise<void> {
  const resolved = resolver?.(request);
  if (resolved !== undefined) {
    await sender.transfer({
      open: () => resolved,
      run: async (_, call) => call(),
      signal: undefined,
    });
    return sender.finish();
  }
  const group = groupOf();
  const streams = streamsOf(group);
  const query = streams.api.query?.bind(streams.api);
  if (query === undefined) {
    throw new UnsupportedOperationException('the state machine has no streamApi.query');
  }
  const check = await group.submitClientRequest({ ...request, message: DUMMY_CONTENT });
  const { exception } = check;
  if (exception === undefined) await transfer(sender, streams, () => query(request));
  else if (exceptionCaseOf(exception) === 0) throw exception;
  return sender.finish({ ...check, success: exception === undefined, message: undefined });
}

/** Serves a member that missed a stream. */
export async function serveFetch(
  sender: ReadSender,
  message: Uint8Array,
  group: StreamGroup,
): Promise<void> {
  const streams = streamsOf(group);
  const read = streams.api.read?.bind(streams.api);
  if (read === undefined) {
    throw new UnsupportedOperationException('the state machine has no streamApi.read');
  }
  const { identity, entry } = decodeFetch(message);
  // Terms and indices mean nothing between two installations that share a group id.
  if (identity !== '' && group.identity !== undefined && identity !== group.identity) {
    throw new IllegalStateException(`it belongs to another installation of ${group.groupId}`);
  }
  if (!isDataStream(entry) || !streams.holds(entry)) {
    throw new IllegalStateException(`it has no data stream for entry ${entry.index}`);
  }
  await transfer(sender, streams, () => read(entry));
  // Had the entry been replaced meanwhile, the data could be that of its replacement.
  if (!streams.holds(entry)) throw new IllegalStateException(`entry ${entry.index} was truncated`);
  return sender.finish();
}
