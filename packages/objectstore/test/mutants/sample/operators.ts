/** Applies the usual mutation operators to a source file, and puts each mutant behind a switch. */
import ts from 'typescript';

const Kind = ts.SyntaxKind;
const BOUNDARIES = new Map([
  ['<', '<='],
  ['<=', '<'],
  ['>', '>='],
  ['>=', '>'],
]);
const SIGNS = new Map([
  ['+', '-'],
  ['-', '+'],
  ['+=', '-='],
  ['-=', '+='],
]);
const EXTREMES = new Map([
  ['Math.min', 'Math.max'],
  ['Math.max', 'Math.min'],
]);
/** The wording of log lines is no behaviour that tests should fix. */
const LOGGING = /^[\w.#?]*\blog(ger)?\??\.(trace|debug|info|warn|error)\(/;

interface Mutation {
  readonly change: string;
  /** The code that takes the place of `code`. It calls `probe.ts` with the mutant's number. */
  wrap(number: number, code: string): string;
}

const operatorOf = (node: ts.Node): string =>
  ts.isBinaryExpression(node) ? node.operatorToken.getText() : '';

const isText = (node: ts.Node): boolean =>
  ts.isStringLiteralLike(node) ||
  ts.isTemplateExpression(node) ||
  (ts.isBinaryExpression(node) && (isText(node.left) || isText(node.right)));

const replaced = (change: string, replacement: string): Mutation => ({
  change,
  wrap: (number, code) => `($probe.isActive(${number}) ? ${replacement} : ${code})`,
});

/** The values that a condition is forced to. An operand gets the one that takes it out. */
function forcedValues(node: ts.Node): boolean[] {
  const { parent } = node;
  if (node.kind === Kind.TrueKeyword) return [false];
  if (node.kind === Kind.FalseKeyword) return [true];
  if (ts.isParenthesizedExpression(parent) || !ts.isExpression(node)) return [];
  if (operatorOf(parent) === '&&') return [true];
  if (operatorOf(parent) === '||') return [false];
  const isCondition =
    (ts.isIfStatement(parent) && parent.expression === node) ||
    (ts.isConditionalExpression(parent) && parent.condition === node) ||
    (ts.isPrefixUnaryExpression(node) && node.operator === Kind.ExclamationToken) ||
    /^([<>]=?|[!=]==)$/.test(operatorOf(node));
  return isCondition ? [true, false] : [];
}

function* binaryMutations(
  node: ts.BinaryExpression,
  codeOf: (node: ts.Node) => string,
): Generator<Mutation> {
  const { left, right } = node;
  const operator = operatorOf(node);
  if (BOUNDARIES.has(operator)) {
    yield {
      change: `${operator} to ${BOUNDARIES.get(operator)}`,
      wrap: (number) =>
        `$probe.compare(${number}, ${codeOf(left)}, ${codeOf(right)}, (a, b) => a ${operator} b)`,
    };
  } else if (SIGNS.has(operator) && !isText(node)) {
    yield {
      change: `${operator} to ${SIGNS.get(operator)}`,
      wrap: (number) => `${codeOf(left)} ${operator} $probe.negate(${number}, ${codeOf(right)})`,
    };
  } else if (operator === '&&' || operator === '||') {
    const other = operator === '&&' ? '||' : '&&';
    yield replaced(`${operator} to ${other}`, `(${left.getText()}) ${other} (${right.getText()})`);
  }
}

/** Those that rewrite an operator come first, since they do not wrap the code of the others. */
function* mutationsOf(node: ts.Node, codeOf: (node: ts.Node) => string): Generator<Mutation> {
  if (ts.isBinaryExpression(node)) yield* binaryMutations(node, codeOf);
  for (const value of forcedValues(node)) {
    yield {
      change: `to ${value}`,
      wrap: (number, code) => `$probe.force(${number}, ${code}, ${value})`,
    };
  }
  const extreme = ts.isCallExpression(node) && EXTREMES.get(node.expression.getText());
  if (extreme) yield replaced(`to ${extreme}`, node.getText().replace(/^Math\.m../, extreme));
  if (ts.isExpressionStatement(node) && !node.getText().startsWith('super(')) {
    yield {
      change: 'removed',
      wrap: (number, code) => `{ if (!$probe.isActive(${number})) ${code} }`,
    };
  }
}

/** Returns the text with its switches. `register` takes a mutant's title and gives its number. */
export function withMutants(
  source: string,
  text: string,
  register: (title: string) => number,
): string {
  const file = ts.createSourceFile(source, text, ts.ScriptTarget.Latest, true);
  const codes = new Map<ts.Node, string>();
  const codeOf = (node: ts.Node): string => codes.get(node) ?? node.getText();
  const visit = (node: ts.Node): void => {
    if (ts.isTypeNode(node) || LOGGING.test(node.getText())) return;
    let code = '';
    let copied = node.getStart();
    node.forEachChild((child) => {
      visit(child);
      code += text.slice(copied, child.getStart()) + codeOf(child);
      copied = child.getEnd();
    });
    code += text.slice(copied, node.getEnd());
    const { line, character } = file.getLineAndCharacterOfPosition(node.getStart());
    const excerpt = node.getText().replace(/\s+/g, ' ').slice(0, 80);
    for (const { change, wrap } of mutationsOf(node, codeOf)) {
      code = wrap(register(`${source}:${line + 1}:${character + 1} [${change}] ${excerpt}`), code);
    }
    codes.set(node, code);
  };
  for (const statement of file.statements) visit(statement);
  return file.statements.map(codeOf).join('\n');
}
