import type { StateMachineServer } from '../statemachine/types.js';
import { DatabaseFullError } from '../typed/errors.js';
import { mibText } from './disk-space.js';

type MemberSpace = ReturnType<NonNullable<StateMachineServer['spaceOfPeers']>>[number];

/** Each command asks, and the members report only once a second. */
const REFRESH_MS = 20;
/** A member that is far behind counts only so many large entries. */
const RESERVATIONS_MAX = 1000;

/** On the leader: the space that the disks of all members have for the next entry. */
export class GroupSpace {
  readonly #server: StateMachineServer;
  readonly #own: () => Omit<MemberSpace, 'id'>;
  /** Without what is reserved. The fullest comes first. */
  #members: MemberSpace[] = [];
  #refreshAtMs = Number.NEGATIVE_INFINITY;
  /** The large entries that some member had not applied when it measured its disk. */
  #reservations: { readonly afterIndex: number; readonly bytes: number }[] = [];

  constructor(server: StateMachineServer, own: () => Omit<MemberSpace, 'id'>) {
    this.#server = server;
    this.#own = own;
  }

  /** The members that have reached their reserve. */
  get shortIds(): string[] {
    return this.#current().flatMap(({ id, isShort }) => (isShort ? id : []));
  }

  /** The least that any member can spare. */
  get roomBytes(): number {
    return this.#current()[0]?.roomBytes ?? 0;
  }

  /** Whether `roomBytes` may rise with the next reports. */
  get awaitsReports(): boolean {
    this.#current();
    return this.#reservations.length > 0;
  }

  /** The entry that follows the command at `afterIndex` needs so much. */
  reserve(afterIndex: number, bytes: number): void {
    this.#reservations = [...this.#reservations.slice(1 - RESERVATIONS_MAX), { afterIndex, bytes }];
    this.refresh();
  }

  refresh(): void {
    const server = this.#server;
    const members = [{ id: server.id, ...this.#own() }, ...(server.spaceOfPeers?.() ?? [])];
    const unreportedBy = ({ roomIndex }: MemberSpace) =>
      this.#reservations.filter(({ afterIndex }) => roomIndex <= afterIndex);
    this.#members = members.map((member) => {
      const reservedBytes = unreportedBy(member).reduce((sum, { bytes }) => sum + bytes, 0);
      return { ...member, roomBytes: Math.max(0, member.roomBytes - reservedBytes) };
    });
    this.#members.sort((one, other) => one.roomBytes - other.roomBytes);
    this.#reservations = unreportedBy(
      members.reduce((one, other) => (one.roomIndex < other.roomIndex ? one : other)),
    );
    this.#refreshAtMs = server.runtime.clock.nowMs() + REFRESH_MS;
  }

  /** The error for `what`, which needs more than `roomBytes`. */
  refusal(what: string, advice: string): DatabaseFullError {
    const [{ id = this.#server.id, roomBytes = 0 } = {}] = this.#members;
    return new DatabaseFullError(
      `${what} needs more than the ${mibText(roomBytes)} that the disk of ${id} can spare: ` +
        advice,
    );
  }

  #current(): MemberSpace[] {
    if (this.#server.runtime.clock.nowMs() >= this.#refreshAtMs) this.refresh();
    return this.#members;
  }
}
