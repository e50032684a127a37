import type { Mutant } from './mutant.js';

/**
 * Bugs whose consequence needs a rare coincidence, such as a power failure in the right moment.
 * The invariants that check the cause find them within a few seeds.
 */
export const CAUSE_MUTANTS: readonly Mutant[] = [
  {
    title: 'report the vote as stored before its fsync',
    consequence: 'two leaders in a term after a power failure',
    source: 'storage/meta/storage-root.ts',
    from: 'await this.#writeMetadata(metadata);',
    to: 'this.#writeMetadata(metadata).catch(() => {});',
  },
  {
    title: 'replace a file without a directory fsync',
    consequence: 'a vote is forgotten in a power failure',
    source: 'storage/atomic-file.ts',
    from: 'await fs.syncDirectory(directory);',
    to: '',
  },
  {
    title: 'reply to a snapshot request before the term is durable',
    consequence: 'a term that was announced is forgotten in a power failure',
    source: 'server/snapshot/receive/snapshot-installs.ts',
    from: 'this.#termDurable().then(() => response)',
    to: 'response',
  },
  {
    title: 'report a flush while its fsync runs',
    consequence: 'acknowledged entries lost in a power failure',
    source: 'storage/log/log-writer.ts',
    from: 'await files.writeDurably(records, sizeBytes);',
    to: 'await files.write(records, sizeBytes); this.#complete(batch); await files.datasync();',
  },
  {
    title: 'save a snapshot without fsync',
    consequence: 'the state is lost in a power failure after the log was purged',
    source: 'statemachine/simple-snapshot-storage.ts',
    from: 'await file.sync();',
    to: '',
  },
  {
    title: 'give a read the index before the commit index',
    consequence: 'a stale read at a follower',
    source: 'core/read-index.ts',
    from: 'Math.max(baseIndex, leader.startIndex)',
    to: 'Math.max(baseIndex - 1, leader.startIndex)',
  },
  {
    title: 'restore only the first result of a retry cache block',
    consequence: 'a retry after a restart is applied twice',
    source: 'server/retry-cache/retry-cache.ts',
    from: 'this.#records.write(clientId, callId, record, nowMs);',
    to: 'if (count === 0) this.#records.write(clientId, callId, record, nowMs);',
  },
  {
    title: 'resend the requests of a failed stream in reverse order',
    consequence: 'a write overtakes an earlier one of its client',
    source: 'client/sliding-window.ts',
    from: 'let seqNum = calls[0]?.seqNum ?? this.#nextSeqNum;',
    to: 'let seqNum = calls[0]?.seqNum ?? this.#nextSeqNum; calls.reverse();',
  },
  {
    title: 'count whoever answers at the address of a peer',
    consequence: 'an acknowledged write is lost when a host name leads to another member',
    source: 'rpc/ratis/server/addressee.ts',
    from: 'throw error;',
    to: '',
    also: [
      {
        source: 'server/replication/appender.ts',
        from: 'reply.replyId !== this.peerId',
        to: 'false',
      },
      {
        source: 'rpc/ratis/server/peer-stubs.ts',
        from: 'decoded.replyId !== route.to',
        to: 'false',
      },
      {
        source: 'rpc/ratis/server/install-snapshot-sender.ts',
        from: 'reply.replyId !== this.#addressee',
        to: 'false',
      },
    ],
  },
  {
    title: 'start a snapshot transfer beside a running one',
    consequence: 'the transfers cancel each other, and a follower never catches up',
    source: 'server/snapshot/send/install-state.ts',
    from: 'this.#stage = stage;',
    to: "this.#stage = stage === 'sending' ? 'idle' : stage;",
    also: [
      {
        source: 'server/snapshot/send/install-state.ts',
        from: "import { assert } from '../../../common/errors.js';",
        to: 'const assert = () => undefined;',
      },
    ],
  },
  {
    title: 'accept requests of another history',
    consequence: 'two installations with one group id mix their logs',
    source: 'server/identity/verdict.ts',
    from: 'if (own.isEstablished && sender.isEstablished) return Refusal.OTHER_HISTORY;',
    to: 'if (own.isEstablished && sender.isEstablished) return Refusal.NONE;',
  },
  {
    title: 'let a follower read join a read index request that is in flight',
    consequence: 'a stale read at a follower',
    source: 'server/read/remote-read-indices.ts',
    from: 'readBatch.waiting.push({ request, callback });',
    to: '(readBatch.call?.reads ?? readBatch.waiting).push({ request, callback });',
  },
];
