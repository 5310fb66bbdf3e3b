import { afterEach, expect, test, vi } from 'vitest';

afterEach(() => void vi.restoreAllMocks().unstubAllGlobals());

/** Loads the modules, which need the address of a page. */
async function load() {
  vi.stubGlobal('location', { origin: 'http://localhost' });
  const { clientOf } = await import('../../server/client.ts');
  const modules = { ...(await import('./running.ts')), ...(await import('./export.ts')) };
  return { client: clientOf('shop'), ...modules };
}

/** Runs a query whose last row is cut off, and exports the result. */
async function exportCut(writesExecuted: number) {
  const { client, Runner, rowsMax, exportRows } = await load();
  const pages = () => [Array<unknown>(rowsMax).fill({ a: 1 }), [{ a: 2, late: 3 }]];
  const query = vi
    .spyOn(client, 'query')
    .mockReturnValue({ pages, stats: { writesExecuted } } as never);
  const asked = { namespace: 'shop', text: 'FOR d IN orders RETURN @a', params: { a: 1 } };
  const result = await new Runner().run(asked, { isProfiled: false });
  expect(result.isCut).toBe(true);
  query.mockClear();
  const { file, rows } = await exportRows(result, 'csv');
  return { asked, calls: query.mock.calls, added: rows - rowsMax, text: await file.text() };
}

test('an export repeats the query of a truncated result, and has the attributes of all rows', async () => {
  const { asked, calls, added, text } = await exportCut(0);
  expect(calls).toEqual([[asked.text, asked.params]]);
  expect(added).toBe(1);
  expect([text.slice(0, 12), text.slice(-5)]).toEqual(['a,late\r\n1,\r\n', '2,3\r\n']);
});

test('an export never repeats a write', async () => {
  expect(await exportCut(1)).toMatchObject({ calls: [], added: 0 });
});

test('CSV has the columns of SQL in their order, and JSON strings with their quotes', async () => {
  const { exportRows } = await load();
  const columns = [
    { name: 'j', type: 'jsonb' },
    { name: '2024', type: 'text' },
  ];
  const rows = [{ j: '1', 2024: '1' }];
  const { file } = await exportRows({ state: 'done', startedAt: 0, ms: 0, columns, rows }, 'csv');
  expect(await file.text()).toBe('j,2024\r\n"""1""",1\r\n');
});

test('no text becomes a formula, unless the user asks for that', async () => {
  const { exportRows } = await load();
  const rows = [{ '=a': '@x', b: "'+1", c: -1, d: '-1.50' }];
  const result = { state: 'done', startedAt: 0, ms: 0, rows } as const;
  const { file, guarded } = await exportRows(result, 'csv');
  expect([await file.text(), guarded]).toEqual(["'=a,b,c,d\r\n'@x,''+1,-1,-1.50\r\n", 3]);
  const plain = await exportRows(result, 'csv', false);
  expect(await plain.file.text()).toBe("=a,b,c,d\r\n@x,'+1,-1,-1.50\r\n");
});
