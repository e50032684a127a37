import type { Message } from '@bufbuild/protobuf';
import { KontikiError } from '../../common/errors.js';
import { type Command, type Condition, type Operation, Relation } from './gen/store_pb.js';

/**
 * The log contains a write that only a newer version of the recipes' store understands. This server
 * stops, because skipping the write would make it diverge from the others.
 *
 * What to do: run the same version as the other servers.
 */
export class StoreVersionError extends KontikiError {
  readonly code = 'KONTIKI_STORE_VERSION';
}

const RELATIONS: ReadonlySet<number> = new Set(Object.values(Relation));

function hasUnknownFields({ $unknown }: Message): boolean {
  return $unknown !== undefined;
}

function isNewCondition(condition: Condition): boolean {
  const { operand, relation } = condition;
  return hasUnknownFields(condition) || operand.case === undefined || !RELATIONS.has(relation);
}

function isNewOperation({ operation }: Operation): boolean {
  // A leader replaces a claim before it logs the command.
  if (operation.case === undefined || operation.case === 'claim') return true;
  return hasUnknownFields(operation.value);
}

/** Whether a command contains anything that this version does not know. */
export function isOfNewerVersion(message: Command): boolean {
  const { command } = message;
  if (hasUnknownFields(message) || command.case === undefined) return true;
  if (command.case === 'grantLease') return hasUnknownFields(command.value);
  if (command.case !== 'transaction') return false;
  const { conditions, operations, otherwise } = command.value;
  return (
    hasUnknownFields(command.value) ||
    conditions.some(isNewCondition) ||
    operations.some(isNewOperation) ||
    otherwise.some(isNewOperation)
  );
}
