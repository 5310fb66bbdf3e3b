// testdata/edits-in-place.sql checks that no copy of a variable sees its later changes.
import { withDatabase } from '@themisdb/database/testing';
import { expect, onTestFinished, test, vi } from 'vitest';
import { TestConnection } from '../testing/sql-connection.ts';
import { RoutineExecution } from './execution.ts';
import { VariableDrafts } from './variable-drafts.ts';

const rounds = 2000;

test('a loop of changes copies its variable once, and seldom measures it', () =>
  withDatabase({ shards: 1 }, async ({ open }) => {
    const sql = new TestConnection(open);
    const edit = vi.spyOn(VariableDrafts.prototype, 'edit');
    const sizeOf = vi.spyOn(RoutineExecution.prototype, 'sizeOf');
    onTestFinished(() => void vi.restoreAllMocks());
    await sql.must('CREATE EXTENSION IF NOT EXISTS hstore');
    for (const [declaration, change] of [
      ["int[] := '{}'", 'v[i] := coalesce(v[i - 1], 0) + cardinality(v)'],
      ["numeric(9,2)[] := '{}'", 'v[i] := coalesce(v[i - 1], 0) + 0.5'],
      [`int[] := array_fill(0, '{2,${rounds}}')`, 'v[2][i] := v[1][i] + 1'],
      ["text[] := '{}'", 'v := v || i::text'],
      ["int[] := '{}'", 'v := array_cat(v, ARRAY[i, i])'],
      ["int[] := '{}'", 'v := array_prepend(i, v)'],
      ["int[] := '{}'", 'v := ARRAY[i, cardinality(v)] || v'],
      ["jsonb := '[]'", "v := v || jsonb_build_object('n', jsonb_array_length(v))"],
      ["jsonb := '{}'", "v := v || jsonb_build_object('k' || i, v ? 'k1')"],
      ["jsonb := '[]'", 'v := to_jsonb(i) || v'],
      ["jsonb := '{}'", "v := jsonb_build_object('k' || i, i) || v"],
      ["hstore := ''", "v := hstore('k' || i, 'x') || v"],
      ["jsonb := '{}'", "v := jsonb_set(v, ARRAY['k' || i], to_jsonb(i))"],
      ["jsonb := '{}'", "v['list'][i] := to_jsonb(i)"],
      ["hstore := ''", "v['k' || i] := v->'k1'"],
    ]) {
      vi.clearAllMocks();
      await sql.must(
        `DO $$ DECLARE v ${declaration}; BEGIN FOR i IN 1..${rounds} LOOP ${change}; END LOOP; END $$`,
      );
      const results = edit.mock.results.slice(1).map(({ value }) => value as unknown);
      expect([results.length, new Set(results).size], change).toEqual([rounds - 1, 1]);
      const measured = sizeOf.mock.calls.filter(([value]) => value === results[0]);
      expect(measured.length, change).toBeLessThan(rounds / 2);
    }
  }));

test('a variable that grows in place is charged for it', () =>
  withDatabase({ shards: 1, queryLimits: { memoryBytesTotalMax: 2 ** 22 } }, async ({ open }) => {
    const sql = new TestConnection(open);
    for (const change of ["a[i] := repeat('x', 999)", "a[200 * i] := ''", "j[0][999 * i] := '1'"])
      expect(
        await sql.query(
          `DO $$ DECLARE a text[] := '{a}'; j jsonb; BEGIN FOR i IN 1..9999 LOOP ${change}; END LOOP; END $$`,
        ),
      ).toBe('ERROR 53200');
  }));
