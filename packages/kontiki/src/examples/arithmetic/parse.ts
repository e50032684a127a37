import { InvalidArgumentError } from '../../common/errors.js';
import {
  BINARY_OPERATORS,
  binary,
  type Expression,
  numberExpression,
  UNARY_OPERATORS,
  unary,
  variable,
} from './expression.js';

const NUMBER = String.raw`\d+|\d*\.\d+`;
const OPERAND = String.raw`(${NUMBER}|[a-zA-Z]\w*)`;
const IS_NUMBER = new RegExp(`^(?:${NUMBER})$`);
const IS_OPERAND = new RegExp(`^${OPERAND}$`);
const IS_BINARY = new RegExp(String.raw`^${OPERAND}\s*([*+/-])\s*${OPERAND}$`);
const IS_UNARY = new RegExp(`^([√~-])${OPERAND}$`);

function operand(text: string | undefined): Expression {
  return IS_NUMBER.test(text ?? '') ? numberExpression(Number(text)) : variable(text ?? '');
}

function pick<T extends string>(operators: readonly T[], symbol: string | undefined): T {
  return operators.find((one) => one === symbol) as T;
}

/**
 * Parses user input: a number, a variable, two of them joined by an operator, or one prefixed by
 * `√`, `~` or `-`. Throws InvalidArgumentError for anything else, and IllegalArgumentException if a
 * name is too long.
 */
export function parseExpression(text: string): Expression {
  if (IS_OPERAND.test(text)) return operand(text);
  const between = IS_BINARY.exec(text);
  if (between !== null) {
    const [, left, symbol, right] = between;
    return binary(operand(left), pick(BINARY_OPERATORS, symbol), operand(right));
  }
  const before = IS_UNARY.exec(text);
  if (before !== null) return unary(pick(UNARY_OPERATORS, before[1]), operand(before[2]));
  throw new InvalidArgumentError(`Invalid expression ${text} Try something like: 'a+b' or '2'`);
}
