import { expect, test } from 'vitest';
import { openRepository } from './open-repository.ts';

test.each([
  ['gs://bucket', 'must be a folder or s3://'],
  ['s3://key:secret@bucket', 'without credentials'],
  ['s3://bucket/a/../b', 'must be a folder or s3://'],
  ['s3://bucket?endpont=https://a', 'only the parameters'],
  ['s3://bucket?endpoint=http://storage:9000', 'needs an https endpoint'],
  ['s3://bucket', 'needs AWS_ACCESS_KEY_ID'],
])('the target %s is refused', (target, why) => {
  expect(() => openRepository({ target }, { variables: {} })).toThrow(why);
});
