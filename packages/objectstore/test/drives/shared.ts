/** The bed of drives is among the tests of `kontiki`, whose build must come first. */
export { DriveBed, whyNoDrives } from '../../../kontiki/build-test/drives/bed.js';
export type { DriveCounts } from '../../../kontiki/build-test/drives/device-files.js';
export type { Drive } from '../../../kontiki/build-test/drives/drive.js';
