import { type Condition, type Item, Relation } from './gen/store_pb.js';

function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    const difference = (a[i] ?? 0) - (b[i] ?? 0);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/** Compares the item's property with the operand: negative, 0 or positive; NaN if it is missing. */
function compare({ operand }: Condition, item: Item | undefined): number {
  switch (operand.case) {
    case 'createdRevision':
      return (item?.createdRevision ?? 0) - operand.value;
    case 'revision':
      return (item?.revision ?? 0) - operand.value;
    case 'version':
      return (item?.version ?? 0) - operand.value;
    case 'value':
      return item === undefined ? Number.NaN : compareBytes(item.value, operand.value);
    default:
      return Number.NaN;
  }
}

/** Whether the condition holds for the item; `item` is undefined if it does not exist. */
export function holds(condition: Condition, item: Item | undefined): boolean {
  const order = compare(condition, item);
  switch (condition.relation) {
    case Relation.EQUAL:
      return order === 0;
    case Relation.NOT_EQUAL:
      return order < 0 || order > 0;
    case Relation.LESS:
      return order < 0;
    case Relation.GREATER:
      return order > 0;
    default:
      return false;
  }
}
