/**
 * Takes the place of `@bufbuild/protobuf/codegenv2` in the bundle. Generated code parses its
 * descriptors as it loads, which costs more than loading the rest of the library. Here a descriptor
 * is parsed when it is first used.
 */
const targets = new WeakMap();

/** The bundler runs a module at its first `require`; an import would run it at once. */
const codegen = () => require('./descriptor-parser.mjs');

const resolved = (descriptor) => targets.get(descriptor)?.() ?? descriptor;

/** A read-only view of what `parse` returns. */
function lazy(parse) {
  let descriptor;
  const target = () => {
    descriptor ??= parse();
    return descriptor;
  };
  const view = new Proxy(
    {},
    {
      get: (_, key) => target()[key],
      has: (_, key) => key in target(),
      ownKeys: () => Reflect.ownKeys(target()),
      getOwnPropertyDescriptor: (_, key) => Reflect.getOwnPropertyDescriptor(target(), key),
    },
  );
  targets.set(view, target);
  return view;
}

const partOfFile =
  (name) =>
  (file, ...path) =>
    lazy(() => codegen()[name](resolved(file), ...path));

export const fileDesc = (text, imports) =>
  lazy(() => codegen().fileDesc(text, imports?.map(resolved)));
export const messageDesc = partOfFile('messageDesc');
export const enumDesc = partOfFile('enumDesc');
export const serviceDesc = partOfFile('serviceDesc');
