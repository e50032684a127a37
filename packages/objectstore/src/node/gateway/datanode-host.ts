/** The main thread's side of one gateway thread's use of the local datanode. */
import { RaftGroupId } from 'kontiki';
import { loanOf } from 'kontiki/internal';
import { StoreError, toErrorRecord } from '../../model/errors.js';
import { decodeRequest } from '../../proto/datanode-request.js';
import type { Handlers } from '../../rpc/channel.js';
import type { Draft } from '../../rpc/datanode/drafts.js';
import type { DatanodeRole } from '../../rpc/role.js';
import { borrow } from './lent-frames.js';
import type { DatanodeApi, OpenDraft } from './protocol.js';

export type LocalDatanode = Pick<DatanodeRole, 'reads' | 'writes' | 'drafts'>;

const MAX_KNOWN_GROUPS = 256;

const unavailable = (why: string): StoreError => new StoreError('Unavailable', why);

export class DatanodeHost {
  readonly #current: () => LocalDatanode | undefined;
  readonly #giveBack: (loanId: number) => void;
  readonly #groupIds = new Map<string, RaftGroupId>();
  readonly #drafts = new Map<number, Draft>();
  #lastId = 0;
  #isClosed = false;

  constructor(current: () => LocalDatanode | undefined, giveBack: (loanId: number) => void) {
    this.#current = current;
    this.#giveBack = giveBack;
  }

  readonly handlers: Handlers<DatanodeApi> = {
    place: (range) => this.#datanode().reads.place(range),
    read: async (range) => {
      const lent = await this.#datanode().reads.read(range);
      const attached = new Uint8Array(lent);
      loanOf(lent)?.release();
      return { attached };
    },
    noteRead: ({ bytes }) => this.#current()?.reads.noteRead(bytes),
    writePieces: async ({ attached, ends, dataCrcs }) => {
      const pieces = ends.map((end, n) => decodeRequest(attached.subarray(ends[n - 1] ?? 0, end)));
      for (const [n, piece] of pieces.entries()) piece.dataCrc = dataCrcs[n];
      const failures = await this.#datanode().reads.writePieces(pieces);
      return { failures: failures.map((failure) => (failure ? toErrorRecord(failure) : null)) };
    },
    leaderOf: async ({ group }) => ({
      id: await this.#datanode().writes.leaderOf(RaftGroupId.parse(group)),
    }),
    submit: async (frame) => {
      const loan = borrow(frame, this.#giveBack);
      const { group, attached, dataCrc } = frame;
      const reply = await this.#datanode().writes.submit(this.#idOf(group), attached, dataCrc);
      loan?.release();
      if (reply === undefined) return undefined;
      // The writer repeats the request through its Raft client, which gets the exception itself.
      if (reply.exception) throw unavailable(reply.exception.message);
      return {
        attached: reply.message ?? new Uint8Array(0),
        logIndex: reply.logIndex,
        commitIndexes: reply.commitInfos.map(({ commitIndex }) => commitIndex),
      };
    },
    openStream: async ({ group, attached }) =>
      this.#keep(await this.#datanode().drafts.openStream(RaftGroupId.parse(group), attached)),
    openPiece: async ({ containerId, localId }) =>
      this.#keep(await this.#datanode().drafts.openPiece(containerId, localId)),
    account: ({ id, bytes }) => this.#find(id).account(bytes),
    finish: ({ id, attached }) => {
      const draft = this.#find(id);
      const written = decodeRequest(attached);
      this.#drafts.delete(id);
      return draft.finish(written);
    },
    abandon: ({ id, failure }) => {
      const error = failure && Object.assign(new Error(failure.message), { code: failure.code });
      this.#drafts.get(id)?.abandon(error);
      this.#drafts.delete(id);
    },
  };

  /** The thread is given up. Whatever it still writes goes to files without a name. */
  close(): void {
    this.#isClosed = true;
    for (const draft of this.#drafts.values()) draft.abandon();
    this.#drafts.clear();
  }

  #datanode(): LocalDatanode {
    const datanode = this.#current();
    if (datanode === undefined) throw unavailable("this node's datanode does not run");
    return datanode;
  }

  #idOf(group: string): RaftGroupId {
    const known = this.#groupIds.get(group);
    if (known !== undefined) return known;
    if (this.#groupIds.size === MAX_KNOWN_GROUPS) this.#groupIds.clear();
    const id = RaftGroupId.parse(group);
    this.#groupIds.set(group, id);
    return id;
  }

  #keep(draft: Draft): OpenDraft {
    this.#drafts.set(++this.#lastId, draft);
    if (this.#isClosed) this.close();
    return { ...draft.file, id: this.#lastId };
  }

  #find(id: number): Draft {
    const draft = this.#drafts.get(id);
    if (draft === undefined) throw unavailable('the draft of the block was given up');
    return draft;
  }
}
