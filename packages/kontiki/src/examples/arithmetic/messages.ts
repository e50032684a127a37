import { InvalidArgumentError } from '../../common/errors.js';
import { IllegalArgumentException } from '../../protocol/exceptions.js';
import {
  BINARY_OPERATORS,
  checkVariableName,
  type Expression,
  expressionText,
  operandCount,
  type Token,
  UNARY_OPERATORS,
  variable,
} from './expression.js';

/** The first byte of each token (spec: examples 4.1). */
const NULL = 0;
const VARIABLE = 1;
const NUMBER = 2;
const BINARY = 3;
const UNARY = 4;

const NUMBER_BYTES = 8;

/** `name = expression`; null as the expression removes the variable. */
export interface Assignment {
  readonly name: string;
  readonly expression: Expression;
}

function encodeToken(token: Token): Uint8Array {
  switch (token.kind) {
    case 'null':
      return Uint8Array.of(NULL);
    case 'variable': {
      const name = new TextEncoder().encode(token.name);
      return Uint8Array.of(VARIABLE, name.length, ...name);
    }
    case 'number': {
      const bytes = new Uint8Array(1 + NUMBER_BYTES);
      bytes[0] = NUMBER;
      new DataView(bytes.buffer).setFloat64(1, token.value);
      return bytes;
    }
    case 'binary':
      return Uint8Array.of(BINARY, BINARY_OPERATORS.indexOf(token.operator));
    case 'unary':
      return Uint8Array.of(UNARY, UNARY_OPERATORS.indexOf(token.operator));
  }
}

/** Encodes an expression for the wire. */
export function encodeExpression(expression: Expression): Uint8Array {
  return Buffer.concat(expression.map(encodeToken));
}

/** Encodes an assignment as a write request. */
export function encodeAssignment({ name, expression }: Assignment): Uint8Array {
  return encodeExpression([...variable(name), ...expression]);
}

/** `c = (a + b)` */
export function assignmentText({ name, expression }: Assignment): string {
  return `${name} = ${expressionText(expression)}`;
}

/** Reads tokens and expressions from bytes. */
class Reader {
  readonly #bytes: Uint8Array;
  #offset = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#offset === this.#bytes.length;
  }

  expression(): Expression {
    const tokens: Token[] = [];
    for (let missing = 1; missing > 0; missing--) {
      const token = this.token();
      tokens.push(token);
      missing += operandCount(token);
    }
    return tokens;
  }

  token(): Token {
    const at = this.#offset;
    const type = this.#byte();
    switch (type) {
      case NULL:
        return { kind: 'null' };
      case VARIABLE: {
        const name = new TextDecoder().decode(this.#take(this.#byte()));
        checkVariableName(name);
        return { kind: 'variable', name };
      }
      case NUMBER: {
        const { buffer, byteOffset } = this.#take(NUMBER_BYTES);
        return { kind: 'number', value: new DataView(buffer, byteOffset).getFloat64(0) };
      }
      case BINARY:
        return { kind: 'binary', operator: this.#operator(BINARY_OPERATORS) };
      case UNARY:
        return { kind: 'unary', operator: this.#operator(UNARY_OPERATORS) };
      default:
        throw new IllegalArgumentException(`no expression starts with ${type}, at byte ${at}`);
    }
  }

  #operator<T>(operators: readonly T[]): T {
    const at = this.#offset;
    const byte = this.#byte();
    const operator = operators[byte];
    if (operator === undefined) {
      throw new IllegalArgumentException(`there is no operator ${byte}, at byte ${at}`);
    }
    return operator;
  }

  #byte(): number {
    return this.#take(1)[0] ?? 0;
  }

  #take(count: number): Uint8Array {
    const end = this.#offset + count;
    if (end > this.#bytes.length) {
      throw new IllegalArgumentException(`the expression ends at byte ${this.#bytes.length}`);
    }
    const taken = this.#bytes.subarray(this.#offset, end);
    this.#offset = end;
    return taken;
  }
}

/**
 * Decodes an expression. Trailing bytes are ignored, as in Ratis, so that entries already in the
 * log stay valid. Throws IllegalArgumentException for invalid bytes.
 */
export function decodeExpression(bytes: Uint8Array): Expression {
  return new Reader(bytes).expression();
}

/** An assignment from the log; see `decodeExpression`. */
export function decodeAssignment(bytes: Uint8Array): Assignment {
  return readAssignment(new Reader(bytes));
}

/** Decodes an assignment without trailing bytes. Throws IllegalArgumentException otherwise. */
export function decodeWholeAssignment(bytes: Uint8Array): Assignment {
  const reader = new Reader(bytes);
  const assignment = readAssignment(reader);
  if (!reader.isAtEnd) throw new IllegalArgumentException('bytes follow the assignment');
  return assignment;
}

function readAssignment(reader: Reader): Assignment {
  const target = reader.token();
  if (target.kind !== 'variable') {
    throw new IllegalArgumentException('an assignment starts with a variable');
  }
  return { name: target.name, expression: reader.expression() };
}

/** A reply: the value, or null for none. */
export function encodeValue(value: number | undefined): Uint8Array {
  return encodeToken(value === undefined ? { kind: 'null' } : { kind: 'number', value });
}

/** The value in a reply; undefined for null. Throws InvalidArgumentError if it is not a value. */
export function decodeValue(bytes: Uint8Array | undefined): number | undefined {
  const [token] = bytes === undefined ? [] : decodeExpression(bytes);
  if (token?.kind === 'number') return token.value;
  if (token?.kind === 'null') return undefined;
  throw new InvalidArgumentError('the reply is not the value of an expression');
}
