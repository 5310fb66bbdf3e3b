import { expect, test } from 'vitest';
import { utcContext } from '../budget.ts';
import { sqlstateOf } from '../index.ts';
import { geography } from './shapes.ts';

function stateOf(text: string): string {
  try {
    geography.input(text, utcContext);
    return 'accepted';
  } catch (error) {
    return sqlstateOf(error);
  }
}

test.each([
  ['POINT(1)', '22P02'],
  ['POINT(1-2)', '22P02'],
  ['POINT(1 2x)', '22P02'],
  ['POINT(1 2.3.4)', '22P02'],
  ['POINT(1 2)(3 4)', '22P02'],
  ['LINESTRING(0 0, 1 1,)', '22P02'],
  ['POLYGON(0 0, 1 0, 1 1, 0 0)', '22P02'],
  ['POLYGON((0 0, 1 0, 1 1, 0 0)', '22P02'],
  ['POINT(1 2 3)', '22023'],
  ['POINT(1 1e999)', '22023'],
  ['{"type": "Point", "coordinates": [1, 1.0e999]}', '22023'],
  ['{"type": "Point", "coordinates": [1]}', '22023'],
])('%s is refused with %s', (text, state) => expect(stateOf(text)).toBe(state));
