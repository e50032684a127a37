import { deepEqual, equal } from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setImmediate as tick } from 'node:timers/promises';
import { nodeRuntime } from 'kontiki';
import type { Draft } from '../../rpc/datanode/drafts.js';
import type { LocalDatanode } from './datanode-host.js';
import type { ThreadEvents } from './platform.js';
import { ThreadLink, type ThreadLinkOptions } from './thread-link.js';

/** A link to a thread that the test plays, and to a datanode that opens drafts when it is told. */
function startLink() {
  const opening: (() => void)[] = [];
  const abandoned: number[] = [];
  const openPiece = (_containerId: number, localId: number): Promise<Draft> =>
    new Promise((resolve) => {
      const draft: Draft = {
        file: { path: `/disk/${localId}`, diskPath: '/disk', isUncached: false },
        account: () => undefined,
        finish: async () => undefined,
        abandon: () => void abandoned.push(localId),
      };
      opening.push(() => resolve(draft));
    });
  let events: ThreadEvents | undefined;
  const link = new ThreadLink({
    platform: {
      start(given) {
        events = given;
        return { post: () => undefined, kill: () => undefined };
      },
    },
    runtime: nodeRuntime(),
    setup: { row: 1 },
    handlers: {},
    datanode: () => ({ drafts: { openPiece } }) as LocalDatanode,
    onEnd: () => undefined,
    onExit: () => undefined,
  } as ThreadLinkOptions);
  const askForDraft = (localId: number): void => {
    const call = [localId, 'openPiece', -1, { containerId: 1, localId }];
    events!.onMessage({ text: JSON.stringify([call]), attachments: [] });
  };
  return { link, opening, abandoned, askForDraft };
}

describe('a gateway thread that was given up (O-111)', () => {
  it('is not heard, although it still runs', () => {
    const { link, opening, askForDraft } = startLink();
    askForDraft(1);
    link.end(new Error('it hangs'));
    askForDraft(2);
    equal(opening.length, 1);
  });

  it('loses its drafts, also one that the datanode is still opening', async () => {
    const { link, opening, abandoned, askForDraft } = startLink();
    askForDraft(1);
    askForDraft(2);
    opening[0]!();
    await tick();
    link.end(new Error('it hangs'));
    deepEqual(abandoned, [1]);
    opening[1]!();
    await tick();
    deepEqual(abandoned, [1, 2]);
  });
});
