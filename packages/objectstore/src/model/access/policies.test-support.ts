/** Short ways to write the policies of tests. */
export const ARN = 'arn:aws:s3:::';

/** Without changes, a statement allows reading the objects of the bucket `b`. */
export function keyPolicy(...changes: object[]): string {
  const Statement = changes.map((change) => ({
    Effect: 'Allow',
    Action: 's3:GetObject',
    Resource: `${ARN}b/*`,
    ...change,
  }));
  return JSON.stringify({ Version: '2012-10-17', Statement });
}

/** Like `keyPolicy`, and by default for anyone. */
export function bucketPolicy(...changes: object[]): string {
  return keyPolicy(...changes.map((change) => ({ Principal: '*', ...change })));
}

export const variable = (name: string): string => `\${${name}}`;
