/**
 * Rewrites a bundle into forms that V8 runs faster before it has optimized them, which is a
 * server's first seconds, and much longer for code that runs once per batch. The rewrites rely
 * on the layout of esbuild's output, and move no code to another line, so the source map holds.
 */

/**
 * The library's modules on the path of a request. Users get their objects only behind real private
 * fields. The store has none here, because plain members gained it nothing.
 */
const INTERNAL = [
  /^(core|storage\/log|proto\/wire)\//,
  /^server\/(division|identity|read|replication|retry-cache|shared|snapshot|telemetry|write)\//,
  /^server\/apply\/(?!transaction-context\.)/,
  /^rpc\/ratis\/(?!client\/reply\.)/,
  /^rpc\/grpc\/(?!(transport|server|channel|client-stream|server-stream)\.)/,
  /^client\/(sliding-window|ordered-\w+|unordered-async|leader-tracker|retrying-call)\./,
  /^(common\/deque|runtime\/vfs\/descriptor)\./,
];

const MODULE_START = /^(?=\/\/ \S+\.[cm]?[jt]s$)/m;
const CLASS = /^var (\w+) = class (?:\w+ )?\{\n[\s\S]*?^\};$/gm;
const PRIVATE_DECLARATION = /^( {2}(?:static |async |get |set |\*)*)#(\w+)/gm;

/** The bundler appends a number to a name that two modules use. */
const isAmong = (names, name) => names.has(name) || names.has(name.replace(/\d+$/, ''));

/**
 * Turns `#name` into `$name`. A private member is looked up by a symbol from the class's scope, and
 * a private method needs a brand check as well; a named property needs neither. A class that takes
 * part in inheritance is left alone, because two private names may be equal there.
 */
function withPlainMembers(text, keptClasses) {
  return text.replace(CLASS, (body, name) => {
    const hasInnerClass = /^ .*\bclass\b.*\{$/m.test(body);
    if (isAmong(keptClasses, name) || hasInnerClass || /#\w+ in /.test(body)) return body;
    const members = new Set([...body.matchAll(PRIVATE_DECLARATION)].map((match) => match[2]));
    return body
      .replace(PRIVATE_DECLARATION, (_, start, member) => `${start}$${member}`)
      .replace(/\.#(\w+)/g, (use, member) => (members.has(member) ? `.$${member}` : use));
  });
}

/** The bundler makes a `var` of every `const` and class, which V8 then cannot treat as constant. */
function withConstants(text, variables) {
  return text.replace(/^var (\w+) =/gm, (declaration, name) =>
    isAmong(variables, name) ? declaration : `const ${name} =`,
  );
}

/**
 * Exports copies. Every use of an exported binding goes through the module's table of exports, and
 * the bundle exports all of its top-level names.
 */
function withExportedCopies(code, variables) {
  return code.replace(/^export \{\n([^}]*)\};$/m, (_, list) => {
    const lines = list.split('\n').map((line) => {
      const [, name, alias] = /^ {2}(\S+) as ([^\s,]+),?$/.exec(line) ?? [];
      if (name === undefined && line !== '') throw new Error(`unexpected export: ${line}`);
      if (name === undefined) return line;
      const isLive = isAmong(variables, name);
      return isLive ? `export { ${name} as ${alias} };` : `export const ${alias} = ${name};`;
    });
    return `\n${lines.join('\n')}`;
  });
}

/**
 * `sources` are the texts of the bundled modules. The classes that `entrySource` names keep their
 * private members.
 */
export function withFastBindings(code, sources, entrySource) {
  const namesIn = (text, pattern) => [...text.matchAll(pattern)].map(([, name]) => name);
  const variables = new Set(
    sources.flatMap((text) => namesIn(text, /^(?:export )?(?:let|var) (\w+)/gm)),
  );
  const keptClasses = new Set([
    ...namesIn(entrySource, /\b([A-Z]\w+)/g),
    ...namesIn(code, /\bextends (\w+)/g),
  ]);
  const modules = code.split(MODULE_START).map((text) => {
    const path = /^\/\/ src\/(\S+)/.exec(text)?.[1];
    if (path === undefined) return text;
    const isInternal = INTERNAL.some((pattern) => pattern.test(path));
    return withConstants(isInternal ? withPlainMembers(text, keptClasses) : text, variables);
  });
  return withExportedCopies(modules.join(''), variables);
}
