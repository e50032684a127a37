/** What this test shares with the chaos test of `kontiki`, whose build must come first. */
export { FaultyDisks } from '../../../kontiki/build-test/chaos/faulty-disk.js';
export {
  anySeed,
  minutes,
  print,
  runCommand,
  seedOption,
  testCommand,
  wholeNumber,
} from '../../../kontiki/build-test/command.js';
