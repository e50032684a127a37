import type { FuzzTarget } from '../target.test-support.js';
import { ENGINE_TARGETS } from './engine.test-support.js';
import { FILE_TARGETS } from './files.test-support.js';
import { FRAME_TARGETS } from './frames.test-support.js';
import { MESSAGE_TARGETS } from './messages.test-support.js';
import { SERVER_TARGETS } from './server.test-support.js';
import { TEXT_TARGETS } from './texts.test-support.js';

export const TARGETS: readonly FuzzTarget[] = [
  ...MESSAGE_TARGETS,
  ...FRAME_TARGETS,
  ...FILE_TARGETS,
  ...TEXT_TARGETS,
  ...ENGINE_TARGETS,
  ...SERVER_TARGETS,
];
