/**
 * The parts of `node:http2` that are used. The module is loaded with the first connection or
 * listener.
 */
import type * as Http2 from 'node:http2';
import { requirePackage } from '../../runtime/native-module.js';

/** Error codes and frame flags of RFC 9113, by the names that Node gives them. */
export const constants = {
  NGHTTP2_NO_ERROR: 0x0,
  NGHTTP2_INTERNAL_ERROR: 0x2,
  NGHTTP2_REFUSED_STREAM: 0x7,
  NGHTTP2_CANCEL: 0x8,
  NGHTTP2_ENHANCE_YOUR_CALM: 0xb,
  NGHTTP2_INADEQUATE_SECURITY: 0xc,
  NGHTTP2_FLAG_END_STREAM: 0x1,
} as const;

export function nodeHttp2(): typeof Http2 {
  return requirePackage('node:http2') as typeof Http2;
}
