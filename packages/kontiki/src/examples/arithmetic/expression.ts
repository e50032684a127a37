import { IllegalArgumentException, IllegalStateException } from '../../protocol/exceptions.js';
import { javaNumberText } from './java-number-text.js';

/** The binary operators; the index of each is its byte on the wire. */
export const BINARY_OPERATORS = ['+', '-', '*', '/'] as const;
export type BinaryOperator = (typeof BINARY_OPERATORS)[number];

/** The unary operators, encoded the same way. `~` and `-` both negate; `^2` is postfix. */
export const UNARY_OPERATORS = ['~', '√', '^2', '-'] as const;
export type UnaryOperator = (typeof UNARY_OPERATORS)[number];

/** One token of an expression. */
export type Token =
  | { readonly kind: 'null' }
  | { readonly kind: 'variable'; readonly name: string }
  | { readonly kind: 'number'; readonly value: number }
  | { readonly kind: 'binary'; readonly operator: BinaryOperator }
  | { readonly kind: 'unary'; readonly operator: UnaryOperator };

/**
 * An expression in prefix order, as on the wire. As a flat list, it can be deeply nested without
 * overflowing the stack.
 */
export type Expression = readonly Token[];

const NAME = /^[a-zA-Z]\w*$/;
const NAME_BYTES_MAX = 32;

/** Throws IllegalArgumentException unless `name` can be the name of a variable. */
export function checkVariableName(name: string): void {
  if (!NAME.test(name)) {
    throw new IllegalArgumentException(
      `The variable name "${name}" does not match the pattern "[a-zA-Z]\\w*"`,
    );
  }
  if (name.length > NAME_BYTES_MAX) {
    throw new IllegalArgumentException(
      `The variable name "${name}" is longer than the limit = ${NAME_BYTES_MAX}`,
    );
  }
}

/** The expression that removes a variable when it is assigned. */
export const NULL_EXPRESSION: Expression = [{ kind: 'null' }];

/** A variable reference. Throws IllegalArgumentException for an invalid name. */
export function variable(name: string): Expression {
  checkVariableName(name);
  return [{ kind: 'variable', name }];
}

export function numberExpression(value: number): Expression {
  return [{ kind: 'number', value }];
}

export function binary(left: Expression, operator: BinaryOperator, right: Expression): Expression {
  return [{ kind: 'binary', operator }, ...left, ...right];
}

export function unary(operator: UnaryOperator, operand: Expression): Expression {
  return [{ kind: 'unary', operator }, ...operand];
}

/** How many operands follow. */
export function operandCount(token: Token): 0 | 1 | 2 {
  if (token.kind === 'binary') return 2;
  return token.kind === 'unary' ? 1 : 0;
}

/** Folds an expression from its end: each operator receives the results of its operands. */
function fold<T>(expression: Expression, step: (token: Token, operands: readonly T[]) => T): T {
  const stack: T[] = [];
  for (let i = expression.length - 1; i >= 0; i--) {
    const token = expression[i] as Token;
    const operands = Array.from({ length: operandCount(token) }, () => stack.pop() as T);
    stack.push(step(token, operands));
  }
  return stack[0] as T;
}

function calculate(token: Token, [a, b]: readonly number[]): number {
  const left = a ?? Number.NaN;
  const right = b ?? Number.NaN;
  if (token.kind === 'binary') {
    if (token.operator === '+') return left + right;
    if (token.operator === '-') return left - right;
    return token.operator === '*' ? left * right : left / right;
  }
  if (token.kind === 'unary') {
    if (token.operator === '√') return Math.sqrt(left);
    return token.operator === '^2' ? left * left : -left;
  }
  return token.kind === 'number' ? token.value : Number.NaN;
}

/**
 * Evaluates an expression; undefined for null. Division follows IEEE 754. Throws
 * IllegalStateException if a variable is not defined or an operand is null.
 */
export function evaluate(
  expression: Expression,
  variables: ReadonlyMap<string, number>,
): number | undefined {
  const values = expression.map((token): Token => {
    if (token.kind === 'null' && expression.length > 1) {
      throw new IllegalStateException('null is no operand');
    }
    if (token.kind !== 'variable') return token;
    const value = variables.get(token.name);
    if (value === undefined) throw new IllegalStateException(`Undefined variable "${token.name}"`);
    return { kind: 'number', value };
  });
  return values[0]?.kind === 'null' ? undefined : fold(values, calculate);
}

/** The expression as text, in the format of the Ratis example. */
export function expressionText(expression: Expression): string {
  return fold<string>(expression, (token, [left = '', right = '']) => {
    if (token.kind === 'binary') return `(${left} ${token.operator} ${right})`;
    if (token.kind === 'unary') {
      return token.operator === '^2' ? `${left}^2` : `${token.operator}${left}`;
    }
    if (token.kind === 'variable') return token.name;
    return token.kind === 'number' ? javaNumberText(token.value) : 'null';
  });
}
