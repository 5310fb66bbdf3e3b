import { compareValues } from '@themisdb/base';
import { expect, test } from 'vitest';
import {
  columnStorage,
  implementationOf,
  sqlTypeOfColumn,
  typeModifier,
  types,
  type SqlType,
} from '../index.ts';
import { testContext } from '../testing/evaluate.ts';

const context = testContext();

test.each<[SqlType, number[], string, unknown]>([
  [types.numeric, [10, 2], '1.50', 1.5],
  [types.numeric, [15, 3], '-999999999999.999', -999999999999.999],
  [types.numeric, [30, 2], '1.50', '1.50'],
  [types.numeric, [], '1.500', '1.500'],
  [types._numeric, [4, 1], '{1.0,NULL}', [1, null]],
  [types.float4, [], '0.1', 0.1],
  [types.interval, [], '-1 years +2 days -00:00:03.000001', 'P-1Y2DT-3.000001S'],
  [types.interval, [], '00:00:00', 'PT0S'],
  [types.vector, [2], '[0.1,2]', [0.1, 2]],
])('a value survives its column (%#)', (type, args, text, stored) => {
  const { storeRoutine, loadRoutine } = columnStorage(type, typeModifier(type, args));
  const written = implementationOf(storeRoutine!)([type.input(text, context)], context);
  expect(written).toEqual(stored);
  expect(type.output(implementationOf(loadRoutine!)([written], context), context)).toBe(text);
});

test('any numeric compares correctly with the values of a narrow column', () => {
  const { comparable } = sqlTypeOfColumn({ type: 'decimal', precision: 10, scale: 2 });
  const texts = [
    '-Infinity',
    '1.1',
    '1.19999999999999999999',
    '1.2000',
    '1.20000000000000000001',
    '1e400',
    'NaN',
  ];
  const orders = texts.map((text) =>
    Math.sign(compareValues(comparable!(types.numeric.input(text, context)), 1.2)),
  );
  expect(orders).toEqual([-1, -1, -1, 0, 1, 1, 1]);
});

test('assignment refuses a string that is too long, except for its spaces', () => {
  expect(types.varchar.applyModifier!('ab  ', 7, false)).toBe('ab ');
  expect(() => types.varchar.applyModifier!('abcd', 7, false)).toThrow(
    'too long for type character varying(3)',
  );
});

test('a timestamp in the form of ISO 8601 is read as the general parser reads it', () => {
  const days = [
    '0001-01-01',
    '1999-12-31',
    '2021-02-28',
    '2021-02-29',
    '2024-02-29',
    '2021-04-31',
    '9999-12-31',
  ];
  const clocks = [
    'T00:00:00',
    ' 23:59:59.999999',
    'T12:30:45.1',
    ' 24:00:00',
    'T01:02:60',
    'T01:02:03.1234567',
  ];
  const inTokyo = { ...context, timeZone: 'Asia/Tokyo' };
  const outcome = (type: SqlType, text: string): unknown => {
    try {
      return type.input(text, inTokyo);
    } catch (error) {
      return (error as { code: string }).code;
    }
  };
  for (const type of [types.timestamp, types.timestamptz])
    for (const day of days)
      for (const clock of clocks)
        for (const zone of ['', 'Z', '+00', '+00:00', '+00:30']) {
          const text = day + clock + zone;
          // Only the general parser takes a leading space.
          expect(outcome(type, text), text).toBe(outcome(type, ` ${text}`));
        }
});
