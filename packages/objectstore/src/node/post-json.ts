import { request as http } from 'node:http';
import type { PostJson } from '../om/index.js';

const TIMEOUT_MS = 10_000;

/** It follows no redirect, so events go only where an administrator has sent them. */
export const postJson: PostJson = async ({ url, authorization, body }, signal) => {
  const send = /^https:/i.test(url) ? (await import('node:https')).request : http;
  const headers = { 'content-type': 'application/json', ...(authorization && { authorization }) };
  await new Promise<void>((resolve, reject) => {
    const request = send(url, { method: 'POST', headers, signal }, (response) => {
      const { statusCode = 0 } = response.on('error', reject).resume();
      if (statusCode >= 200 && statusCode < 300) resolve();
      else reject(new Error(`it answers with the status ${statusCode}`));
    });
    const timer = setTimeout(
      () => request.destroy(new Error(`no answer within ${TIMEOUT_MS} ms`)),
      TIMEOUT_MS,
    );
    request.on('error', reject).on('close', () => clearTimeout(timer));
    request.end(body);
  });
};
