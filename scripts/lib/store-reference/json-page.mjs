/** Generates the page on `--json` from the types that the commands are allowed to print. */
import { join } from 'node:path';
import { typeProgram } from '../type-program.mjs';
import { anchorOf, code, head, page, table } from './markdown.mjs';
import { STORE_SOURCES } from './sources.mjs';

const INTRODUCTION = `With \`--json\`, a [command](commands.md) prints one JSON value a line on
standard output. Warnings and progress go to standard error, and the exit status is the same as
without the flag.

A released field keeps its name and its meaning. Later releases may add fields and values, so ignore
those that you do not know. Texts for people may change.

A field with \`?\` may be absent. A name that ends in \`Ms\` is a duration in milliseconds, or a
time in milliseconds since 1970. Sizes are in bytes, and a number with a plural name is a count.`;

/** Reads types as tables. An interface that a field has gets a table of its own, once. */
class Shapes {
  #ts;
  #checker;
  /** The interfaces that were met, by name. */
  named = new Map();

  constructor(ts, checker) {
    this.#ts = ts;
    this.#checker = checker;
  }

  /** Without the references to the rules, which are for contributors. */
  commentOf(symbol) {
    return this.#ts
      .displayPartsToString(symbol?.getDocumentationComment(this.#checker))
      .replace(/\s+/g, ' ')
      .replace(/ \((?:spec: )?(?:O|S3)-\d[^)]*\)/g, '');
  }

  /** The forms that a value can have: each as the rows of its fields. */
  formsOf(type) {
    return (type.isUnion() ? type.types : [type]).map((one) => this.rowsOf(one));
  }

  /** The fields of an object without a name follow it, as `outer.inner` or `outer[].inner`. */
  rowsOf(type, prefix = '') {
    return type.getProperties().flatMap((field) => {
      const { TypeFlags } = this.#ts;
      const whole = this.#checker.getTypeOfSymbol(field);
      const members = whole.isUnion() ? whole.types : [whole];
      const present = members.filter(({ flags }) => !(flags & TypeFlags.Undefined));
      if (present.length === 0) return [];
      const name = prefix + field.name;
      const inner = [];
      const text = this.#unionText(present, (object, step) => {
        inner.push(...this.rowsOf(object, `${name}${step}.`));
      });
      const mark = present.length < members.length ? '?' : '';
      return [[code(name + mark), text, this.commentOf(field)], ...inner];
    });
  }

  #nameOf(type) {
    if (!type.isClassOrInterface()) return undefined;
    const { name } = type.symbol;
    if ((this.named.get(name) ?? type) !== type) throw new Error(`two types are called ${name}`);
    this.named.set(name, type);
    return name;
  }

  /** The checker's order of a union depends on what it has seen before, so this sorts it. */
  #unionText(types, onObject) {
    const texts = new Set(types.map((one) => this.#textOf(one, onObject)));
    if (texts.has('`true`') && texts.delete('`false`')) texts.add('boolean').delete('`true`');
    return [...texts].sort().join(' or ');
  }

  #textOf(type, onObject, step = '') {
    const checker = this.#checker;
    const { TypeFlags } = this.#ts;
    const below = (inner, more) =>
      this.#unionText(inner.isUnion() ? inner.types : [inner], (object, further) =>
        onObject(object, step + more + further),
      );
    if (!(type.flags & (TypeFlags.Object | TypeFlags.Intersection))) {
      const text = checker.typeToString(type);
      if (type.flags & TypeFlags.TemplateLiteral) return code(`"${type.texts.join('N')}"`);
      return type.flags & (TypeFlags.Literal | TypeFlags.Null) ? code(text) : text;
    }
    if (checker.isTupleType(type)) {
      const items = checker.getTypeArguments(type).map((one, at) => below(one, `[${at}]`));
      return `\\[${items.join(', ')}\\]`;
    }
    if (checker.isArrayType(type))
      return `list of ${below(checker.getTypeArguments(type)[0], '[]')}`;
    const name = this.#nameOf(type);
    if (name !== undefined) return `[${name}](#${anchorOf(name)})`;
    const [index] = checker.getIndexInfosOfType(type);
    if (index !== undefined) return `object of ${below(index.type, '.*')}`;
    onObject(type, step);
    return 'object';
  }
}

/** The outputs of the commands, and the interfaces in them. */
export async function jsonShapesOf(root) {
  const file = join(root, STORE_SOURCES, 'cli/json-outputs.ts');
  const { ts, program } = await typeProgram(root, [file]);
  const checker = program.getTypeChecker();
  const shapes = new Shapes(ts, checker);
  const all = program
    .getSourceFile(file)
    .statements.find(({ name }) => name?.text === 'JsonOutputs');
  const outputs = checker
    .getTypeAtLocation(all)
    .getProperties()
    .map((entry) => {
      // GitHub and the site make different anchors of a flag or a slash.
      const heading = entry.name.replaceAll(' --', ' with ').replace(' /', ' of volumes');
      return {
        names: entry.name.split(', '),
        heading,
        anchor: anchorOf(heading),
        comment: shapes.commentOf(entry),
        forms: shapes.formsOf(checker.getTypeOfSymbol(entry)),
      };
    });
  const types = [];
  // The map grows while it is read, until no interface names a further one.
  for (const [name, type] of shapes.named) {
    types.push({ name, comment: shapes.commentOf(type.symbol), rows: shapes.rowsOf(type) });
  }
  return { outputs, types: types.sort((a, b) => a.name.localeCompare(b.name, 'en')) };
}

const fieldTable = (rows) => (rows.length === 0 ? [] : table(['field', 'type', 'meaning'], rows));

function outputSection({ heading, comment, forms }) {
  if (!comment) throw new Error(`the entry ${heading} of JsonOutputs has no comment`);
  const leadOf = (at) => (at === 0 ? 'A line has these fields:' : 'Or it has these:');
  const parts = forms.map((rows, at) => [forms.length === 1 ? [] : leadOf(at), fieldTable(rows)]);
  return [`### ${heading}`, comment, parts];
}

export function jsonPage({ outputs, types }) {
  const anchors = [
    ...outputs.map(({ anchor }) => anchor),
    ...types.map(({ name }) => anchorOf(name)),
  ];
  const twice = anchors.find((anchor, at) => anchors.indexOf(anchor) !== at);
  if (twice !== undefined) throw new Error(`json.md would have two headings for #${twice}`);
  return page(
    head('JSON output', 'the types of the outputs'),
    INTRODUCTION,
    '## Commands',
    outputs.map(outputSection),
    '## Types',
    types.map(({ name, comment, rows }) => [`### ${name}`, comment || [], fieldTable(rows)]),
  );
}
