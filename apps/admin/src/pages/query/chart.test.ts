import { expect, test } from 'vitest';
import { chartOptionsOf } from './chart.ts';

test('names become bars, times and running numbers lines', () => {
  expect(chartOptionsOf([{ city: 'Wien', flights: 3, delay: 1.5 }])).toMatchObject({
    axis: 'city',
    series: ['flights'],
    isLine: false,
  });
  expect(chartOptionsOf([{ late: 3, hour: 5 }])).toMatchObject({
    axis: 'hour',
    series: ['late'],
    isLine: true,
  });
});

test('without numbers, or without rows that are objects, there is nothing to draw', () => {
  expect(chartOptionsOf([{ city: 'Wien', list: [1] }])).toBeUndefined();
  expect(chartOptionsOf([1, 2])).toBeUndefined();
  expect(chartOptionsOf([])).toBeUndefined();
});
