import { KontikiError, toError } from '../common/errors.js';
import type { RaftProperties } from './raft-properties.js';

/** A setting whose text differs between two configurations; undefined means the default. */
export interface PropertyChange {
  readonly name: string;
  readonly newValue: string | undefined;
  readonly oldValue: string | undefined;
}

/** `name from "old" to "new"`. */
export function changeText({ name, newValue, oldValue }: PropertyChange): string {
  return `${name} from "${oldValue ?? '<default>'}" to "${newValue ?? '<default>'}"`;
}

/**
 * A setting could not be changed at run time; `change` says which one.
 *
 * What to do: restart with the new value, or correct it.
 */
export class ReconfigurationException extends KontikiError {
  readonly code = 'KONTIKI_RECONFIGURATION';
  readonly change: PropertyChange;

  constructor(change: PropertyChange, reason: string, options?: { cause?: unknown }) {
    super(`Failed to change property ${changeText(change)}: ${reason}`, options);
    this.change = change;
  }
}

/** Implemented by anything that accepts setting changes at run time. */
export interface Reconfigurable {
  readonly properties: RaftProperties;
  isPropertyReconfigurable(name: string): boolean;
  /**
   * Applies a new value (undefined for the default) and returns the effective one; returning
   * undefined unsets the setting. Throws when the change cannot be applied.
   */
  reconfigureProperty(name: string, newValue: string | undefined): string | undefined;
}

/** The result of a change, which was applied unless there is an error. */
export interface ChangeResult {
  readonly change: PropertyChange;
  readonly error: Error | undefined;
}

/** Lists the differences in raw text: the current settings first, then those only in `next`. */
export function computeChanges(current: RaftProperties, next: RaftProperties): PropertyChange[] {
  const changes: PropertyChange[] = [];
  for (const [name, oldValue] of current.rawEntries()) {
    const newValue = next.getRaw(name);
    if (newValue !== oldValue) changes.push({ name, newValue, oldValue });
  }
  for (const [name, newValue] of next.rawEntries()) {
    if (current.getExpanded(name) === undefined) {
      changes.push({ name, newValue, oldValue: undefined });
    }
  }
  return changes;
}

function applyChange(target: Reconfigurable, change: PropertyChange): void {
  const { name, newValue } = change;
  if (!target.isPropertyReconfigurable(name)) {
    throw new ReconfigurationException(change, 'Property is not reconfigurable.');
  }
  const effective = target.reconfigureProperty(name, newValue);
  if (effective === undefined) target.properties.unset(name);
  else target.properties.setRaw(name, effective);
}

/** Applies every difference to `target`, continuing after failures, and returns each result. */
export function reconfigure(target: Reconfigurable, next: RaftProperties): ChangeResult[] {
  return computeChanges(target.properties, next).map((change) => {
    try {
      applyChange(target, change);
      return { change, error: undefined };
    } catch (error) {
      return { change, error: toError(error) };
    }
  });
}
