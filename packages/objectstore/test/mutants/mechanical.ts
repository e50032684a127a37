/** Finds each fsync, directory sync and index flush, and each guard before a deletion. */
import ts from 'typescript';
import { type Mutant, readSource, simulatedSources } from './mutant.js';

const SYNCS =
  /^(sync|datasync|syncDirectory|syncAncestors|syncLater|syncFiles|flush|secure|writeThrough)$/;
const DELETIONS =
  /^(unlink|removeTree|removeBlockFiles|remove|purge|deleteContainer|forgetDeletions)$/;
/** The decisions of the SCM that do nothing but permit a deletion. */
const PERMITS = /^(chooseSurvivors|chooseExcess|obstacleToDeletion)$/;

function calleeOf(node: ts.Node): string {
  if (!ts.isCallExpression(node)) return '';
  const { expression } = node;
  return (ts.isPropertyAccessExpression(expression) ? expression.name : expression).getText();
}

function* descendants(node: ts.Node): Generator<ts.Node> {
  yield node;
  for (const child of node.getChildren()) yield* descendants(child);
}

/** To clean up its own temporary file is no deletion, nor to remove a record or a row. */
const deletes = (node: ts.Node): boolean =>
  [...descendants(node)].some(
    (one) =>
      DELETIONS.test(calleeOf(one)) &&
      !/^(this\.#records\.|remove\()/.test(one.getText()) &&
      !/(\.new`|unfinished)\)$/.test(one.getText()),
  );

function leaves(statement: ts.Statement): boolean {
  const last = ts.isBlock(statement) ? statement.statements.at(-1) : statement;
  return (
    last !== undefined &&
    (ts.isReturnStatement(last) || ts.isBreakOrContinueStatement(last) || ts.isThrowStatement(last))
  );
}

function functionOf(node: ts.Node): string {
  const owner = ts.findAncestor(
    node,
    (one) => ts.isFunctionDeclaration(one) || ts.isMethodDeclaration(one),
  );
  return (owner as ts.FunctionDeclaration | undefined)?.name?.getText() ?? '';
}

/** The value of the condition that lets the deletion happen, if the statement guards one. */
function unguarded(guard: ts.IfStatement, source: string): string | undefined {
  if (deletes(guard.thenStatement)) return 'true';
  if (!leaves(guard.thenStatement) || !ts.isBlock(guard.parent)) return undefined;
  const isPermit = source.startsWith('scm/') && PERMITS.test(functionOf(guard));
  const later = guard.parent.statements.filter(({ pos }) => pos > guard.pos);
  return isPermit || later.some(deletes) ? 'false' : undefined;
}

/** The parts of a guard's condition of which each prevents the deletion by itself. */
function reasonsIn(condition: ts.Expression, unguardedValue: string): ts.Expression[] {
  const { BarBarToken, AmpersandAmpersandToken } = ts.SyntaxKind;
  const operator = unguardedValue === 'false' ? BarBarToken : AmpersandAmpersandToken;
  if (!ts.isBinaryExpression(condition) || condition.operatorToken.kind !== operator) {
    return [condition];
  }
  return [condition.left, condition.right].flatMap((side) => reasonsIn(side, unguardedValue));
}

function* mutantsOf(source: string): Generator<Mutant> {
  const file = ts.createSourceFile(source, readSource(source), ts.ScriptTarget.Latest, true);
  const mutant = (kind: string, node: ts.Node, replacement: string): Mutant => {
    const [start, end] = [node.getStart(), node.getEnd()];
    const { line } = file.getLineAndCharacterOfPosition(start);
    const text = node.getText().replace(/\s+/g, ' ').slice(0, 70);
    const title = `${kind} ${source}:${line + 1} ${functionOf(node)}: ${text}`;
    return { title, source, start, end, replacement };
  };
  for (const node of descendants(file)) {
    const callee = calleeOf(node);
    // What a channel flushes are messages.
    const isOfChannel =
      callee === 'flush' && /^(node\/gateway\/|db\/host\/|rpc\/channel)/.test(source);
    if (SYNCS.test(callee) && !isOfChannel && !node.getText().startsWith('this.#sync')) {
      const unsynced = node.getText().replace('writeThrough', 'writev');
      yield mutant('sync', node, callee === 'writeThrough' ? unsynced : 'Promise.resolve()');
    }
    const value = ts.isIfStatement(node) ? unguarded(node, source) : undefined;
    if (value === undefined) continue;
    for (const reason of reasonsIn((node as ts.IfStatement).expression, value)) {
      yield mutant('guard', reason, value);
    }
  }
}

export function mechanicalMutants(): Mutant[] {
  return simulatedSources().flatMap((source) => [...mutantsOf(source)]);
}
