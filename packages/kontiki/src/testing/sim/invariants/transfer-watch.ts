import { decodeInstallSnapshotRequest } from '../../../proto/convert/index.js';
import type { Departure } from '../network/sim-stream.js';
import { InvariantViolation } from './violation.js';

/** A leader sends nothing more of a snapshot once it has opened another stream to that follower. */
export class TransferWatch {
  /** The request id of each process's latest snapshot stream, by group and follower. */
  readonly #latest = new WeakMap<Departure['from'], Map<string, string | undefined>>();

  check({ from, path, isRequest, bytes }: Departure): InvariantViolation | undefined {
    if (!isRequest || !path.endsWith('/installSnapshot')) return undefined;
    const { groupId, replyId, body } = decodeInstallSnapshotRequest(bytes);
    const latest = this.#latest.get(from) ?? new Map<string, string | undefined>();
    this.#latest.set(from, latest);
    const follower = `${replyId} of ${groupId}`;
    const chunk = body?.kind === 'chunk' ? body : undefined;
    if (chunk === undefined || chunk.requestIndex === 0) latest.set(follower, chunk?.requestId);
    if (latest.get(follower) === chunk?.requestId) return undefined;
    return new InvariantViolation('one transfer', `${from.host} runs two transfers to ${follower}`);
  }
}
