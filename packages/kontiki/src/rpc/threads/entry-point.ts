/**
 * A thread inherits Node's options, and under `--input-type` Node refuses a file as entry point. It
 * does accept one that a data URL imports, which keeps all other options, such as loaders.
 */
export function entryPoint(file: URL): URL {
  const options = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ');
  if (!/--input[-_]type/.test(options)) return file;
  const source = `import ${JSON.stringify(file.href)};`;
  return new URL(`data:text/javascript,${encodeURIComponent(source)}`);
}
