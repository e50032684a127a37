/** Each of these takes out one rule that fences a gateway thread (O-110, O-111). */
import type { Exception } from './exceptions.js';
import type { Row } from './fixes.js';

export const DRAFT_ROWS: readonly Row[] = [
  [
    'guarantee, fenced drafts: a thread finishes a draft that it has not closed',
    'node/gateway/draft-writer.ts',
    'this.rest()',
    'undefined',
  ],
  [
    'guarantee, fenced drafts: a thread creates a draft that may have been removed',
    'node/gateway/draft-writer.ts',
    "this.#fs.open(path, 'r+')",
    "this.#fs.open(path, 'w+')",
  ],
  [
    'guarantee, fenced drafts: the name of a draft is used again',
    'datanode/storage/open-block.ts',
    'runtime.random.bytes(8)',
    'new Uint8Array(8)',
  ],
  [
    'draft: the datanode keeps the handle of the empty file that it has replaced',
    'datanode/storage/open-block.ts',
    'this.#environment.files.replace',
    'this.#environment.fs.rename',
  ],
  [
    'draft: it replaces a block that no longer takes its stream',
    'datanode/storage/open-block.ts',
    'stream === this.#stream',
    'true',
  ],
  [
    'draft: it gets its name in a closed container',
    'datanode/write/block-stream.ts',
    "container.row.state === 'open' && container.isReplica",
    'true',
  ],
  [
    "draft: its writer's error says nothing about the disk",
    'datanode/write/drafts.ts',
    'containers.onWriteError(container, error)',
    'undefined',
  ],
  [
    'thread: one that was given up is still heard',
    'node/gateway/thread-link.ts',
    "this.#channel.close(new StoreError('Closed', 'the gateway thread has ended'))",
    'undefined',
  ],
  [
    'thread: its drafts outlast it',
    'node/gateway/thread-link.ts',
    'this.#datanode.close()',
    'undefined',
  ],
  [
    'thread: a draft that is opened after its end stays',
    'node/gateway/datanode-host.ts',
    'this.close()',
    'undefined',
  ],
];

const DRAFTS = 'datanode/write/drafts.io.test.ts';
const LINK = 'node/gateway/thread-link.test.ts';

export const DRAFT_EXCEPTIONS: readonly Exception[] = [
  {
    mutant: 'guard datanode/storage/deletion.ts sweep: !container.isWritingDraft',
    reason: 'The rename of a draft that was swept fails, and its writer takes another path.',
    test: [DRAFTS, 'outlasts a sweep'],
  },
  {
    mutant: 'rule draft: it replaces',
    reason: 'It takes a second writer of one block, whose chunk arrives while a draft is written.',
    test: [DRAFTS, 'never replaces'],
  },
  {
    mutant: 'rule draft: the datanode keeps',
    reason: 'Simulated nodes keep so few files open that this handle is gone before the commit.',
    test: [DRAFTS, 'outlasts a sweep'],
  },
  {
    mutant: 'rule draft: it gets its name',
    reason: 'It takes a repair of the block between the last write of a draft and its rename.',
    test: [DRAFTS, 'keeps its name'],
  },
  {
    mutant: "rule draft: its writer's error",
    reason: "The datanode's own operations meet a failed disk a moment later.",
    test: [DRAFTS, 'fails the disk'],
  },
  {
    mutant: 'rule thread: one that was given up',
    reason: 'What it still asks for passes the same checks as the request of any client.',
    test: [LINK, 'is not heard'],
  },
  ...['its drafts', 'a draft that is opened'].map(
    (title): Exception => ({
      mutant: `rule thread: ${title}`,
      reason: 'It only frees space early, since the sweep of a closed container removes drafts.',
      test: [LINK, 'loses its drafts'],
    }),
  ),
];
