/** The main thread's side of one gateway thread's use of the local datanode. */
import { RaftGroupId, StateMachineException } from 'kontiki';
import { loanOf } from 'kontiki/internal';
import { messageOf, StoreError, toErrorRecord } from '../../model/errors.js';
import { decodeRequest } from '../../proto/datanode-request.js';
import { asBuffer } from '../../proto/wire.js';
import type { Handlers } from '../../rpc/channel.js';
import type { ArgsOf, ResultOf } from '../../rpc/control/service.js';
import type { Draft } from '../../rpc/datanode/drafts.js';
import type { DatanodeRole } from '../../rpc/role.js';
import { borrow } from './lent-frames.js';
import type { DatanodeApi, JoinedWrites, OpenDraft, Outcome } from './protocol.js';

export type LocalDatanode = Pick<DatanodeRole, 'reads' | 'writes' | 'drafts'>;

const MAX_KNOWN_GROUPS = 256;
const NO_BYTES = new Uint8Array(0);

const unavailable = (why: string): StoreError => new StoreError('Unavailable', why);

function requestsIn({ attached, ends }: JoinedWrites): Buffer[] {
  const all = asBuffer(attached);
  return ends.map((end, n) => all.subarray(n === 0 ? 0 : ends[n - 1], end));
}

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
    writePieces: async (args) => {
      const pieces = requestsIn(args).map(decodeRequest);
      for (const [n, piece] of pieces.entries()) piece.dataCrc = args.dataCrcs[n];
      const failures = await this.#datanode().reads.writePieces(pieces);
      return { failures: failures.map((failure) => (failure ? toErrorRecord(failure) : null)) };
    },
    leaderOf: async ({ group }) => ({
      id: await this.#datanode().writes.leaderOf(RaftGroupId.parse(group)),
    }),
    submit: (args) => this.#submit(args),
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

  /** The requests reach the log in one batch, so little is lost by one reply for all of them. */
  async #submit(args: ArgsOf<DatanodeApi, 'submit'>): Promise<ResultOf<DatanodeApi, 'submit'>> {
    const loan = borrow(args, this.#giveBack);
    const { writes } = this.#datanode();
    const groupId = this.#idOf(args.group);
    const results = await Promise.allSettled(
      requestsIn(args).map((request, n) => writes.submit(groupId, request, args.dataCrcs[n])),
    );
    // After a failure a write may still read the buffer, which is then left to the collector.
    if (results.every(({ status }) => status === 'fulfilled')) loan?.release();
    const responses: Uint8Array[] = [];
    let end = 0;
    const outcomes = results.map((result): Outcome => {
      if (result.status === 'rejected') return messageOf(result.reason);
      if (result.value === undefined) return null;
      const { exception, message = NO_BYTES } = result.value;
      if (exception instanceof StateMachineException) {
        return [exception.causeClass, exception.causeMessage];
      }
      if (exception) return exception.message;
      responses.push(message);
      end += message.length;
      return end;
    });
    return { attached: Buffer.concat(responses, end), outcomes };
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
