// The expressions and items of FROM that the parser knows and the binder does not, under their names in SQL.

import { unsupported, type pg } from '@themisdb/sql';
import { locationOf, nodeAs, typeOfNode, type NodeType } from './tree.ts';

const forXml = 'Process XML in the application.';

const refusals: Partial<Record<NodeType, readonly [feature: string, wayOut: string]>> = {
  JsonObjectConstructor: ['JSON_OBJECT with keys and values', 'Use json_build_object().'],
  JsonArrayConstructor: ['JSON_ARRAY', 'Use json_build_array().'],
  JsonArrayQueryConstructor: ['JSON_ARRAY of a query', 'Use json_agg() in a subquery.'],
  JsonObjectAgg: ['JSON_OBJECTAGG', 'Use json_object_agg().'],
  JsonArrayAgg: ['JSON_ARRAYAGG', 'Use json_agg().'],
  JsonParseExpr: ['JSON()', 'Cast the text to json.'],
  JsonScalarExpr: ['JSON_SCALAR', 'Use to_json().'],
  JsonSerializeExpr: ['JSON_SERIALIZE', 'Cast the value to text.'],
  JsonTable: ['JSON_TABLE', 'Use jsonb_to_recordset() or jsonb_path_query() in FROM.'],
  MergeSupportFunc: ['merge_action()', 'Use INSERT … ON CONFLICT with RETURNING xmax = 0.'],
  RangeTableFunc: ['XMLTABLE', forXml],
  XmlExpr: ['XML', forXml],
  XmlSerialize: ['XMLSERIALIZE', forXml],
  CurrentOfExpr: ['WHERE CURRENT OF', 'Identify the row by its primary key.'],
  MultiAssignRef: ['an assignment to several columns in this place', 'Assign them one by one.'],
  NamedArgExpr: ['a named argument in this place', 'Pass the arguments by position.'],
};

export function unsupportedSyntax(node: pg.Node): Error {
  const query = nodeAs(node, 'JsonFuncExpr')?.op!.replace(/_OP$/, '');
  const [feature, wayOut] = query
    ? [query, 'Use jsonb_path_query_first() or jsonb_path_exists().']
    : (refusals[typeOfNode(node)] ?? [
        'this expression',
        'See the differences from PostgreSQL in the documentation.',
      ]);
  return unsupported(feature, wayOut, locationOf(node));
}
