import { messageOf } from '../common/errors.js';
import { RaftIOException, StateMachineException } from '../protocol/exceptions.js';
import type { StateMachineServer } from '../statemachine/types.js';
import { encodeRequest, MIGRATE, requestHead } from './messages.js';
import type { Program } from './program.js';
import { errorOfRefusal } from './thrown.js';

/**
 * A migration that fails once it is in the log stops every member, so the leader tries it out. That
 * proves something only for the very state that the migration will meet. So new commands wait here
 * while the leader logs two entries of its own: one without effect, after whose apply no command is
 * in flight, and the migration.
 */
export class MigrationGate {
  readonly #interruptions = new WeakSet<object>();
  #closed: Promise<unknown> | undefined;
  #ownMessage: Uint8Array | undefined;

  isOwn(message: Uint8Array): boolean {
    return message === this.#ownMessage;
  }

  /**
   * Whether `migrate` has rejected with this because a write failed. A schema may throw anything.
   */
  isInterruption(thrown: unknown): boolean {
    return this.#interruptions.has(Object(thrown));
  }

  /** Set while commands must wait. It never rejects. */
  get closed(): Promise<unknown> | undefined {
    return this.#closed;
  }

  /** Rejects with the StateVersionError of the trial, or with an interruption. */
  migrate(server: StateMachineServer, from: number, to: Program): Promise<void> {
    const migrated = this.#write(server, from, to).finally(() => {
      this.#closed = undefined;
    });
    this.#closed = Promise.allSettled([migrated]);
    return migrated;
  }

  async #write(
    server: StateMachineServer,
    from: number,
    { version, codec }: Program,
  ): Promise<void> {
    for (const one of [from, version]) {
      this.#ownMessage = encodeRequest(requestHead(one, MIGRATE), null, codec);
      await server.write(this.#ownMessage).catch((cause) => {
        if (cause instanceof StateMachineException) throw errorOfRefusal(cause);
        const error = new RaftIOException(`the migration was interrupted: ${messageOf(cause)}`, {
          cause,
        });
        this.#interruptions.add(error);
        throw error;
      });
    }
  }
}
