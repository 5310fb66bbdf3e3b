import { expect, test } from 'vitest';
import { alignColumns } from './columns.ts';

test('columns are aligned by display width, not by string length', () => {
  const rows = [
    ['name', 'role'],
    ['山田太郎', 'admin'],
    ['Zoe\u0308', 'viewer'],
  ];
  expect(alignColumns(rows)).toBe(
    '  name      role\n  山田太郎  admin\n  Zoe\u0308       viewer\n',
  );
});
