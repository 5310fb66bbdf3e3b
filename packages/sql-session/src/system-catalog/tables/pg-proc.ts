import { types } from '@themisdb/sql';
import { codeRows, userRoutineRows } from '../stored-code.ts';
import { indexed, unionOf, type RowSource } from './system-row.ts';
import {
  defaultOperatorClass,
  methodOids,
  operatorClasses,
  operatorClassOid,
} from './operator-classes.ts';
import { builtInAclOf } from './access-rows.ts';
import { listedRoutines } from './listed-routines.ts';
import { ownerOid, fixedSchemaOid } from '../names/oids.ts';
import { tableMethods } from '../models.ts';

// The rows of the system tables about functions, operators and access methods.

const schemaOid = fixedSchemaOid('pg_catalog');

export const routineRows: Readonly<Record<string, RowSource>> = {
  ...codeRows,
  pg_proc: unionOf(userRoutineRows, (catalog) =>
    listedRoutines()
      .filter(({ isOperator }) => !isOperator)
      .map(({ oid, name, parameters, result, definition }) => {
        const {
          kind = 'scalar',
          isStrict = true,
          volatility = 'immutable',
          isVariadic = false,
        } = definition ?? {};
        return {
          oid,
          proname: name,
          pronamespace: schemaOid,
          proowner: ownerOid,
          proacl: builtInAclOf(name, catalog),
          prolang: 12,
          procost: 1,
          prorows: kind === 'set' ? 1000 : 0,
          provariadic: isVariadic ? parameters.at(-1) : 0,
          prokind: kind === 'aggregate' ? 'a' : 'f',
          proisstrict: isStrict,
          proretset: kind === 'set',
          provolatile: volatility[0],
          proparallel: 's',
          pronargs: parameters.length,
          prorettype: result,
          proargtypes: parameters,
          prosrc: name,
        };
      }),
  ),
  pg_operator: () =>
    listedRoutines()
      .filter(({ isOperator }) => isOperator)
      .map(({ oid, name, parameters, result }) => ({
        oid,
        oprname: name,
        oprnamespace: schemaOid,
        oprowner: ownerOid,
        oprkind: parameters.length === 1 ? 'l' : 'b',
        oprcanmerge: name === '=',
        oprcanhash: name === '=',
        oprleft: parameters.at(-2),
        oprright: parameters.at(-1),
        oprresult: result,
      })),
  pg_language: () =>
    Object.entries({ internal: 12, c: 13, sql: 14, plpgsql: 13_565 }).map(([lanname, oid]) => ({
      oid,
      lanname,
      lanowner: ownerOid,
      lanispl: lanname === 'plpgsql',
      lanpltrusted: lanname.endsWith('sql'),
    })),
  pg_am: () =>
    Object.entries(methodOids).map(([amname, oid]) => ({
      oid,
      amname,
      amtype: tableMethods.includes(amname) ? 't' : 'i',
    })),
  pg_opclass: indexed(({ relations }) => {
    // Those of enums, arrays and the other methods are listed while an index has them.
    const used = relations.all.flatMap((table) =>
      table.indexes.flatMap(({ keys, method }) =>
        keys.map(({ column, operatorClass }) => {
          const type = table.columns.find(({ name }) => name === column)?.type ?? types.text;
          return {
            name: operatorClass ?? defaultOperatorClass(type, method),
            method,
            type,
            isDefault: operatorClass === undefined,
          };
        }),
      ),
    );
    const all = new Map(
      [...used, ...operatorClasses()].map((each) => [
        operatorClassOid(each.name, each.method),
        each,
      ]),
    );
    return [...all].map(([oid, { name, method, type, isDefault }]) => ({
      oid,
      opcmethod: methodOids[method],
      opcname: name,
      opcnamespace: schemaOid,
      opcowner: ownerOid,
      opcintype: type.oid,
      opcdefault: isDefault,
    }));
  }),
};
