/**
 * The test runner loads this into every process that a test starts. It notes each
 * `MaxListenersExceededWarning` of this project's code in a file, because the standard error of a
 * server or a command mostly goes where no test looks.
 */
const { appendFileSync } = require('node:fs');

process.on('warning', ({ name, stack = '' }) => {
  const file = process.env.KONTIKI_TEST_WARNINGS;
  // Tests also run npm and other programs that are not ours.
  const isOurs = /[\\/](dist|build-test)[\\/]/.test(stack) && !/node_modules[\\/]npm/.test(stack);
  if (name !== 'MaxListenersExceededWarning' || !file || !isOurs) return;
  appendFileSync(file, `${process.argv.slice(1).join(' ')}\n${stack}\n`);
});
