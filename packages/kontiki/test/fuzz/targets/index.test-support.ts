import type { FuzzTarget } from '../target.test-support.js';
import { ENGINE_TARGETS } from './engine.test-support.js';
import { FILE_TARGETS } from './files.test-support.js';
import { FRAME_TARGETS } from './frames.test-support.js';
import { HTTP2_TARGETS } from './http2.test-support.js';
import { MESSAGE_TARGETS } from './messages.test-support.js';
import { SERVER_TARGETS } from './server.test-support.js';
import { TEXT_TARGETS } from './texts.test-support.js';
import { TRANSPORT_TARGETS } from './transports.test-support.js';

/** The object store is built after this package, so its targets are found at run time. */
const STORE = new URL(
  '../../../../objectstore/build-test/fuzz/targets.test-support.js',
  import.meta.url,
);
const store = (await import(STORE.href)) as { readonly TARGETS: readonly FuzzTarget[] };

export const TARGETS: readonly FuzzTarget[] = [
  ...MESSAGE_TARGETS,
  ...FRAME_TARGETS,
  ...HTTP2_TARGETS,
  ...TRANSPORT_TARGETS,
  ...store.TARGETS,
  ...FILE_TARGETS,
  ...TEXT_TARGETS,
  ...ENGINE_TARGETS,
  ...SERVER_TARGETS,
];
