import { withDatabase } from '@themisdb/database/testing';
import { expect, test } from 'vitest';
import { TestSql } from '../../testing/sql.ts';

const columns = '(tenant text, id int, v text, PRIMARY KEY (tenant, id))';

test('partitions and copies with the primary key keep the shard key', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestSql(open);
    await sql.rows(
      `CREATE TABLE p ${columns} PARTITION BY RANGE (id) WITH (shard_key = tenant)`,
      'CREATE TABLE part PARTITION OF p FOR VALUES FROM (0) TO (10)',
      'CREATE TABLE whole (LIKE part INCLUDING ALL)',
      'CREATE TABLE bare (LIKE part)',
    );
    const keys = ['part', 'whole', 'bare'].map(
      (name) => open.store.catalog().find('default', name)!.shardKey,
    );
    expect(keys).toEqual(['tenant', 'tenant', undefined]);
    expect((await sql.outcome('ALTER TABLE p ATTACH PARTITION bare DEFAULT')).sqlstate).toBe(
      '42P16',
    );
  }));

test('a database stays co-located while it has a table', () =>
  withDatabase({}, async ({ open }) => {
    await new TestSql(open).rows('CREATE DATABASE shop');
    await open.store.setColocated('shop', true);
    expect((await open.store.createCollection('shop', { name: 'c' })).colocatedIn).toBe('shop');
    await expect(open.store.setColocated('shop', false)).rejects.toThrow('has collections');
  }));
