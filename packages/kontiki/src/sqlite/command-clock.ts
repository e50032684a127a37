import { UnsupportedSqlError } from '../typed/errors.js';
import { replaceDateFunctions } from './date-functions.js';
import type { Connection, Driver } from './driver.js';
import { CLOCK_ADVICE, differsText } from './sql-text.js';

/** The command whose statement is running. */
export interface ClockUser {
  /** Undefined under the rules of 0.4.0, which give SQL no time. */
  readonly nowMs: number | undefined;
  /** Whether SQLite may compute the result of this function again later. */
  isStored(name: string): boolean;
}

/** Gives SQL's date functions the time of the command, and in a query that of this machine. */
export class CommandClock {
  /** Why a function has thrown, since a driver may put an error of its own in place of that. */
  refusal: UnsupportedSqlError | undefined;
  #originals: Connection | undefined;

  /** `command` returns undefined during a query. */
  constructor(driver: Driver, connection: Connection, command: () => ClockUser | undefined) {
    const originals = (): Connection => {
      this.#originals ??= driver.open(':memory:');
      return this.#originals;
    };
    replaceDateFunctions(connection, originals, {
      now: (name) => this.#nowFor(name, command()),
      onTimeZone: (name) => {
        if (command() !== undefined)
          this.#refuse(differsText(`${name}() with a time zone`, 'store times in UTC'));
      },
    });
  }

  close(): void {
    this.#originals?.close();
  }

  #nowFor(name: string, command: ClockUser | undefined): number | undefined {
    if (command === undefined) return undefined;
    if (command.nowMs === undefined)
      this.#refuse(differsText(`${name}() with 'now'`, CLOCK_ADVICE));
    if (command.isStored(name)) {
      this.#refuse(
        `${name}() cannot read the time in a change of the schema, or while an index, a ` +
          `generated column or a CHECK calls that function: ${CLOCK_ADVICE}`,
      );
    }
    return command.nowMs;
  }

  #refuse(text: string): never {
    this.refusal = new UnsupportedSqlError(text);
    throw this.refusal;
  }
}
